// From a client's list to pages that R replicas agree on.
#pragma once

#include "kv/coordinator.hpp"
#include "kv/model/batcher.hpp"
#include "kv/scan/arc_reader.hpp"
#include "kv/scan/list_cursor.hpp"
#include "kv/scan/list_items.hpp"
#include "kv/scan/lister.hpp"
#include "kv/scan/name_reader.hpp"
#include "kv/scan/querier.hpp"
#include "kv/scan/set_rows.hpp"
#include "kv/scan/surveyor.hpp"
#include "runtime/semaphore.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

class QueryRound;

/// The lists of one event loop. Keeps nothing between two pages.
///
/// Within one partition the keys lie in order. All others lie by token, and each node knows the
/// order of its names; where one does not yet, or is away, a page that shall be in the order of the
/// keys visits all of them and keeps the first.
class ListPath final : public Lister, public Querier {
 public:
  ListPath(ArcReader::Parts parts, Coordinator& coordinator, Batcher& batcher, Surveyor& surveyor)
      : parts_(parts),
        coordinator_(coordinator),
        batcher_(batcher),
        surveyor_(surveyor),
        names_(parts.with, parts.source),
        lists_(at_once * long_list, waiting_max) {}

  Task<Outcome<Listing>> list(List request) override;
  Task<Outcome<QueryPage>> query(IndexQuery request) override;

 private:
  static constexpr std::size_t at_once = 8;     // bounds the memory of pages
  static constexpr std::size_t long_list = 16;  // takes the place of so many short ones
  static constexpr std::size_t waiting_max = 1024;

  struct Run;
  struct Walk;
  struct QueryRun;

  template <class Page, class Request>
  Task<Outcome<Page>> with_retries(Request whole);
  Task<Outcome<Listing>> list_once(const List& request, ReplicaSurvey& survey);
  Task<ReplicaSurvey> survey_replicas(const List& request, const cluster::View& view,
                                      std::optional<ring::Token> partition);
  Task<Outcome<Listing>> read_page(Run& run, bool in_one_partition);
  Task<Outcome<Listing>> in_partition(Run& run);
  Task<std::optional<Outcome<Listing>>> by_name(Run& run);
  Task<std::optional<Failure>> take_names(Run& run, ToldNames& told, std::vector<ListItem>& items);
  Task<std::optional<Failure>> fetch_doubtful(Run& run, const std::vector<Listed*>& items);
  Task<Outcome<Listing>> by_key(Run& run);
  Task<Outcome<Listing>> by_token(Run& run, Walk walk, std::vector<ListItem> items);
  Task<std::optional<Failure>> step(Run& run, Walk& walk, std::vector<ListItem>& items,
                                    std::size_t keys);
  Task<Outcome<Listing>> finish(Run& run, std::vector<ListItem> items, Listing listing,
                                std::string rest);
  Task<std::optional<Failure>> fetch_values(Run& run, std::vector<Listed>& items);
  struct Fetched;
  Task<std::optional<Failure>> fetch_all(Run& run, const std::vector<Listed*>& items,
                                         std::size_t room);
  Task<void> fetch(Run& run, Listed& item, Fetched& all);
  Task<Outcome<Listed>> get_key(const List& request, std::string key);
  Task<Outcome<Listed>> scan_key(Run& run, std::string key);
  Task<Outcome<std::vector<PageValue>>> read_key(Run& run, std::string_view key, bool records);

  Task<Outcome<QueryPage>> list_once(const IndexQuery& request, ReplicaSurvey& survey);
  Task<std::optional<Failure>> read_rounds(QueryRun& query, NameOrder order);
  Task<Outcome<ToldNames>> read_round(QueryRun& query, NameOrder order);
  Task<Outcome<bool>> summarize_round(QueryRun& query, NameOrder order);
  Task<std::optional<Failure>> judge_round(QueryRun& query, NameOrder order);
  Task<std::optional<Failure>> examine_individually(Run& run, QueryRound& round,
                                                    std::vector<std::string_view>& keys);
  Task<Status> examine_records(Run& run, QueryRound& round, std::string_view key,
                               const std::vector<PageValue>& records);
  Task<void> examine_key(Run& run, QueryRound& round, std::string_view key,
                         std::optional<Failure>& failure);

  Task<std::optional<Failure>> take_typed(Run& run, MergedArc& arc, bool backwards,
                                          std::vector<ListItem>& items);
  Task<std::optional<Failure>> take_set_names(Run& run, ToldNames& names,
                                              std::vector<ListItem>& items);
  Task<std::optional<Failure>> take_sets(Run& run, const SetRows& layout, SetCandidates& found,
                                         bool backwards, std::vector<ListItem>& items);
  Task<void> probe_set(Run& run, std::string prefix, SetCandidate& set,
                       std::optional<Failure>& failure);

  ArcReader::Parts parts_;
  Coordinator& coordinator_;  // of single keys
  Batcher& batcher_;
  Surveyor& surveyor_;
  NameReader names_;
  LoopSemaphore lists_;
};

}  // namespace ouro::kv
