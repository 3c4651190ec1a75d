// Do replicas say the same of the next keys of a bucket?
#pragma once

#include "kv/scan/name_page.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace ouro::kv {

/// A key that some replica told of.
struct ToldName {
  NamedKey key;
  /// All replicas that were asked have the same of it, and `key.live` is that. Else the key must be
  /// read by itself: a replica may not have got it, or not have heard yet that it is gone.
  bool agreed = false;
};

struct ToldNames {
  std::vector<ToldName> names;          ///< Ascending.
  std::string end;                      ///< As in NamePage: what all of them have told.
  bool may_have_missed = false;         ///< Some arc is Completeness::unknown.
  std::vector<std::string> oversized;   ///< NamePage::oversized of all replicas, each key once.
  bool too_many_oversized = false;      ///< A replica did not return all of its own.
  std::vector<ArcSummary> summaries{};  ///< Those on which all replicas agree.
  std::vector<ring::Arc> differing{};   ///< The arcs of the others.
  bool needs_verdicts = false;          ///< As in NamePage, of any replica.
  Duration waited{};                    ///< As in NamePage.
};

/// Pages of the same stretch of names. `needed`: by arc, how many of them are to tell of its keys,
/// of which one in full. `backwards`: the pages end at their front.
ToldNames merge_names(std::vector<NamePage> pages, const std::vector<std::uint8_t>& needed,
                      bool backwards = false);

}  // namespace ouro::kv
