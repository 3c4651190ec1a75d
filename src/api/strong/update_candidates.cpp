#include "api/strong/update_candidates.hpp"

#include "base/hash.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::api {

void UpdateCandidates::add(std::vector<kv::QueryMatch> matches) {
  for (kv::QueryMatch& match : matches) {
    const std::uint64_t id = hash64(match.key, hash64(match.etag));
    open_.push_back({std::move(match.key), id});
  }
}

strong::Reserve UpdateCandidates::proposal(std::size_t count) const {
  strong::Reserve request{.count = static_cast<std::uint32_t>(count)};
  for (const Candidate& candidate : open_) request.candidates.push_back(candidate.id);
  return request;
}

void UpdateCandidates::accept(const strong::Reserved& reserved, std::size_t count) {
  for (std::uint32_t place = 0; count > 0 && !open_.empty(); ++place) {
    Candidate& candidate = open_.front();
    candidate.reserved = std::ranges::count(reserved.places, place) > 0;
    if (candidate.reserved) --count;
    std::deque<Candidate>& into = candidate.reserved ? ready_ : skipped_;
    into.push_back(std::move(candidate));
    open_.pop_front();
  }
}

std::vector<std::uint64_t> UpdateCandidates::unused() const {
  std::vector<std::uint64_t> ids;
  for (const Candidate& candidate : ready_)
    if (candidate.reserved) ids.push_back(candidate.id);
  return ids;
}

void UpdateCandidates::admit(std::deque<Candidate>& from) {
  std::ranges::move(from, std::back_inserter(ready_));
  from.clear();
}

}  // namespace ouro::api
