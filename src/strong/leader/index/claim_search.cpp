#include "strong/leader/index/claim_search.hpp"

#include "kv/model/storage_key.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/index_rows.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t searched_claims_max = 16'384;  // in one call
constexpr Duration claim_search_timeout = std::chrono::seconds(3);

Result<FoundClaims> scan_claims(const Rows& rows, const FindClaimsCall& request) {
  FoundClaims found;
  std::size_t searched = 0;
  const auto visit = [&](std::string_view claim, const SharedBytes& owner) {
    if (searched++ == searched_claims_max || found.claims.size() == txn_claims_max) {
      found.next = claim;
      return ScanStep::stop;
    }
    if (is_wildcard_of(request.wildcard, owner.view())) found.claims.emplace_back(claim);
    return ScanStep::next;
  };
  const std::string prefix = request.wildcard.substr(0, index_row_prefix_size);
  const Status scanned =
      scan_rows(rows, {std::max(prefix, request.from), kv::prefix_end(prefix)}, nullptr, visit);
  if (!scanned) return scanned.error();
  return found;
}

/// Its pending callback keeps it alive.
struct ClaimSearch {
  Splits splits;                                                // when it began
  std::vector<std::pair<std::uint32_t, FindClaimsCall>> calls;  // still to make, and their shards
  std::vector<std::string> claims;
  std::move_only_function<void(Outcome<std::vector<std::string>>)> done;
};

void continue_claim_search(TermContext& term, const std::shared_ptr<ClaimSearch>& search) {
  if (search->calls.empty()) return search->done(std::move(search->claims));
  auto answered = [&term, search](ShardResponse response) {
    const Outcome<FoundClaims> found = expect_response<FoundClaims>(std::move(response));
    if (!found) return search->done(found.error());
    search->claims.insert(search->claims.end(), found->claims.begin(), found->claims.end());
    search->calls.back().second.from = found->next;
    if (found->next.empty()) search->calls.pop_back();
    const std::size_t rows = found->next.empty() ? 1 : searched_claims_max;
    term.effects.pace(rows * claim_row_size,
                      [&term, search] { continue_claim_search(term, search); });
  };
  const auto& [shard, request] = search->calls.back();
  term.effects.send(shard, encode_shard_request(request, search->splits),
                    term.host.now() + claim_search_timeout, std::move(answered));
}

}  // namespace

void find_claims(TermContext& term, CallHandle call, FindClaimsCall request) {
  auto scan = [wanted = std::move(request)](const Rows& rows) { return scan_claims(rows, wanted); };
  auto respond = [&term, call](Result<FoundClaims> found) {
    if (!found) return term.calls.respond(call, storage_failure(found.error()));
    if (auto moved = term.ownership.check(call)) return term.calls.respond(call, *moved);
    term.calls.respond_read(call, 0, *std::move(found));
  };
  term.journal.after_apply([&term, scan, respond] { term.effects.offload(scan, respond); });
}

void expand_wildcards(TermContext& term, std::vector<std::string> claims,
                      std::move_only_function<void(Outcome<std::vector<std::string>>)> done) {
  const auto search =
      std::make_shared<ClaimSearch>(ClaimSearch{term.layout.splits, {}, {}, std::move(done)});
  for (std::string& claim : claims) {
    if (!is_wildcard_claim(claim)) {
      search->claims.push_back(std::move(claim));
      continue;
    }
    for (const std::uint32_t shard : term.layout.all())
      search->calls.emplace_back(shard, FindClaimsCall{claim});
  }
  continue_claim_search(term, search);
}

}  // namespace ouro::strong
