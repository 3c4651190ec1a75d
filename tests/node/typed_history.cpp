#include "tests/node/typed_history.hpp"

#include "base/check.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <sstream>

namespace ouro::node {
namespace {

constexpr const char* parts_written = "only parts that were written are returned";
constexpr const char* rejected_absent = "a rejected write has no effect";
constexpr const char* parts_stay = "an acknowledged part stays";
constexpr const char* parts_follow_removal = "a part written after a removal stays";
constexpr const char* parts_unexpired = "an unexpired part stays";
constexpr const char* parts_expired = "an expired part is gone";
constexpr const char* parts_removed = "a majority read returns no removed part";
constexpr const char* parts_finally_removed = "converged replicas keep no removed part";
constexpr const char* retry_counts_once = "a retry counts once";
constexpr const char* patch_atomic = "a patch is atomic";
constexpr const char* fields_inherit = "a new field has the expiry of the latest PUT or renewal";
constexpr const char* fields_renewed = "a renewed field stays";
constexpr const char* fields_backed_up = "a backup keeps a permanent field permanent";
constexpr const char* renewal_loses = "a renewal does not undo a concurrent write";

/// A node uses its own clock within the tolerance and half of a probe's round trip.
constexpr Duration expiry_slack = std::chrono::seconds(2);

/// How often each write counts in `sum`; nothing if `writes` increments cannot have that sum.
std::optional<std::vector<unsigned>> counts_in_sum(const std::string& sum, std::size_t writes) {
  std::uint64_t rest = 0;
  if (!sum.empty()) {
    const auto [end, error] = std::from_chars(sum.data(), sum.data() + sum.size(), rest);
    if (error != std::errc() || end != sum.data() + sum.size()) return std::nullopt;
  }
  std::vector<unsigned> counts;
  for (; counts.size() < writes; rest /= 4) counts.push_back(static_cast<unsigned>(rest % 4));
  if (rest != 0) return std::nullopt;
  return counts;
}

/// What the attempts of one write imply.
struct WriteEffect {
  using Ack = TypedHistory::Ack;

  WriteEffect(const TypedHistory::Write& of, bool clocks_right) : write(&of) {
    for (const TypedHistory::Attempt& attempt : of.attempts) {
      if (attempt.ack == Ack::rejected) continue;
      // Two majorities intersect, so this retry has found the idempotency record.
      if (majority != nullptr && attempt.meets(*majority) && clocks_right) continue;
      if (applied_max++ == 0) from = attempt.began;
      until = std::max(until, attempt.ack == Ack::unknown ? Instant::max() : attempt.ended);
      acknowledged = acknowledged || attempt.ack >= Ack::minority;
      if (majority == nullptr && attempt.ack >= Ack::majority) majority = &attempt;
    }
  }

  bool stores(const std::string& part) const {
    return applied_max > 0 && write->stores.contains(part);
  }
  bool removes(const std::string& part) const {
    return applied_max > 0 && (write->removes_all || write->removes.contains(part)) &&
           !write->stores.contains(part);
  }
  bool renews() const { return applied_max > 0 && write->renews; }
  /// Of a document: it is a PUT or a renewal.
  bool sets_expiry() const {
    return renews() || (applied_max > 0 && write->removes_all && !write->stores.empty());
  }
  /// The only attempt that had an effect, if a majority acknowledged it; otherwise null.
  const TypedHistory::Attempt* sole() const { return applied_max == 1 ? majority : nullptr; }

  const TypedHistory::Write* write;
  unsigned applied_max = 0;                               ///< Attempts that can have had an effect.
  Instant from = Instant::max(), until = Instant::min();  ///< When they can have had it.
  bool acknowledged = false;
  const TypedHistory::Attempt* majority = nullptr;  ///< The first that a majority acknowledged.
};

/// The checks of one read.
class TypedReadVerifier {
 public:
  using Ack = TypedHistory::Ack;
  using Attempt = TypedHistory::Attempt;
  using Parts = TypedHistory::Parts;
  using Read = TypedHistory::Read;
  using Type = cluster::BucketType;

  TypedReadVerifier(const TypedHistory& history, const Read& read, CheckLog& log)
      : history_(history), read_(read), log_(log), shown_(parts_of(read)) {
    effects_.reserve(history.writes.size());
    for (const TypedHistory::Write& write : history.writes)
      effects_.emplace_back(write, read.clocks_right);
    if (read.converged || read.attempt.ack == Ack::strict)
      for (const Read& earlier : history.strict_reads)
        if (earlier.attempt.ended <= read.attempt.began &&
            (read.converged || earlier.attempt.scope.counts_like(read.attempt.scope)))
          shown_before_.push_back(parts_of(earlier));
  }

  void run() {
    if (history_.type == Type::counter && !verify_sum()) return;
    for (const auto& [part, value] : shown_) verify_shown(part, value);
    for (const WriteEffect& effect : effects_) {
      if (history_.type == Type::document) verify_atomic(effect);
      for (const auto& [part, value] : effect.write->stores) {
        if (read_.only && *read_.only != part) continue;
        if (effect.applied_max > 0) verify_present(effect, part);
        verify_absent(part, value);
      }
    }
  }

 private:
  static bool has(const Parts& parts, const std::string& part, const std::string& value) {
    const auto found = parts.find(part);
    return found != parts.end() && found->second == value;
  }

  Parts parts_of(const Read& read) const {
    if (history_.type != Type::counter) return read.parts;
    Parts parts;
    const auto counts = counts_in_sum(read.sum, history_.writes.size());
    for (std::size_t index = 0; counts && index < counts->size(); ++index)
      if ((*counts)[index] > 0) parts.merge(TypedHistory::increment(index));
    return parts;
  }

  /// False if the sum does not identify increments.
  bool verify_sum() {
    const auto counts = counts_in_sum(read_.sum, effects_.size());
    if (!counts) {
      expect(parts_written, false, "the sum is not one of the increments");
      return false;
    }
    for (std::size_t index = 0; index < effects_.size(); ++index) {
      const WriteEffect& effect = effects_[index];
      const unsigned count = (*counts)[index];
      if (count == 0 || (count == 1 && effect.write->attempts.size() == 1)) continue;
      expect(retry_counts_once, count <= (read_.clocks_right ? 1 : effect.applied_max),
             "#" + std::to_string(index) + " counts " + std::to_string(count) + " times");
    }
    return true;
  }

  void verify_shown(const std::string& part, const std::string& value) {
    const auto wrote = [&](const WriteEffect& e) { return has(e.write->stores, part, value); };
    expect(parts_written, std::ranges::any_of(effects_, wrote), part + " was never sent");
  }

  /// A field that no other write names is removed only with all fields of its write.
  void verify_atomic(const WriteEffect& effect) {
    if (effect.write->stores.size() < 2 || !shows_any(shown_, effect)) return;
    for (const auto& field : effect.write->stores) {
      const std::string& part = field.first;
      const auto names_it = [&](const WriteEffect& other) {
        return &other != &effect && (other.stores(part) || other.write->removes.contains(part));
      };
      if (std::ranges::none_of(effects_, names_it))
        expect(patch_atomic, shown_.contains(part), part + " is missing from its patch");
    }
  }

  static bool shows_any(const Parts& parts, const WriteEffect& effect) {
    return std::ranges::any_of(effect.write->stores, [&](const auto& part) {
      return has(parts, part.first, part.second);
    });
  }

  /// Whether the read must have received the write. A member does not identify its add.
  bool is_received(const WriteEffect& effect) const {
    if (read_.converged && effect.acknowledged) return true;
    if (effect.majority != nullptr && effect.majority->meets(read_.attempt) &&
        effect.majority->ended <= read_.attempt.began)
      return true;
    if (history_.type == Type::set) return false;
    if (history_.type == Type::document && shows_any(shown_, effect)) return true;
    return std::ranges::any_of(shown_before_,
                               [&](const Parts& parts) { return shows_any(parts, effect); });
  }

  /// Whether `later` has read, and therefore replaced, everything that `earlier` stored.
  static bool precedes(const WriteEffect& earlier, const WriteEffect& later) {
    return earlier.sole() != nullptr && later.sole() != nullptr && earlier.until <= later.from &&
           later.sole()->meets(*earlier.sole());
  }

  /// A write can inherit the expiry of any part that is live when it arrives.
  bool may_have_expired(const WriteEffect& effect, Instant by) const {
    if (history_.ttl == Duration::zero()) return false;
    return !read_.clocks_right || std::ranges::any_of(effects_, [&](const WriteEffect& creator) {
      return creator.applied_max > 0 && creator.until > effect.from - history_.ttl - expiry_slack &&
             creator.from + history_.ttl < by + expiry_slack;
    });
  }

  /// Until when the expiry that `setter` or a later PUT or renewal gave the document lasts.
  /// Instant::min() if a delete can have let a patch create the document again.
  Instant expiry_after(const WriteEffect& setter) const {
    Instant expiry = Instant::max();
    for (const WriteEffect& other : effects_) {
      if (other.applied_max == 0 || (&other != &setter && precedes(other, setter))) continue;
      if (other.write->removes_all && !other.sets_expiry()) return Instant::min();
      if (other.sets_expiry() && !other.write->permanent)
        expiry = std::min(expiry, other.from + history_.ttl - expiry_slack);
    }
    return expiry;
  }

  struct Lifetime {
    Instant until = Instant::min();
    const char* promise = nullptr;
  };

  /// How long a PUT or a renewal makes the field that `effect` stored last.
  Lifetime lifetime_of(const WriteEffect& effect, const std::string& part) const {
    Lifetime longest;
    if (history_.type != Type::document || history_.ttl == Duration::zero() || !read_.clocks_right)
      return longest;
    for (const WriteEffect& setter : effects_) {
      if (!setter.sets_expiry() || setter.sole() == nullptr) continue;
      const bool inherits = &setter == &effect || precedes(setter, effect);
      const bool renewed = setter.renews() && precedes(effect, setter) && is_received(setter) &&
                           !may_have_expired(effect, setter.until);
      // Another write of the field could take its place with an older expiry.
      const auto is_rival = [&](const WriteEffect& other) {
        return &other != &effect && &other != &setter && other.stores(part) &&
               !precedes(other, effect) && !precedes(setter, other);
      };
      if ((!inherits && !renewed) || std::ranges::any_of(effects_, is_rival)) continue;
      if (const Instant until = expiry_after(setter); until > longest.until)
        longest = {until, inherits ? fields_inherit : fields_renewed};
    }
    return longest;
  }

  void verify_present(const WriteEffect& effect, const std::string& part) {
    if (!is_received(effect)) return;
    const Lifetime lifetime = lifetime_of(effect, part);
    const bool outlives_ttl = may_have_expired(effect, read_.attempt.ended);
    if (outlives_ttl && lifetime.until <= read_.attempt.ended) return;
    // A concurrent write of the same part can take this one's place, and then be removed.
    Instant since = effect.from;
    for (const WriteEffect& rival : effects_) {
      const bool replaced = history_.type == Type::set
                                ? rival.applied_max == 1 && rival.until <= effect.from
                                : precedes(rival, effect);
      if (rival.stores(part) && !replaced) since = std::min(since, rival.from);
    }
    const char* promise = history_.ttl == Duration::zero() ? parts_stay : parts_unexpired;
    for (const WriteEffect& removal : effects_) {
      if (!removal.removes(part)) continue;
      if (removal.until > since) return;
      promise = parts_follow_removal;
    }
    expect(outlives_ttl ? lifetime.promise : promise, shown_.contains(part), part + " is missing");
    if (read_.permanent && lifetime.until == Instant::max())
      expect(fields_backed_up, read_.permanent->contains(part), part + " expires");
  }

  bool all_finished() const {
    return std::ranges::all_of(effects_, [this](const WriteEffect& effect) {
      return effect.applied_max == 0 ||
             (effect.sole() != nullptr && effect.until <= read_.attempt.began &&
              effect.sole()->scope.intersects(read_.attempt.scope));
    });
  }

  bool has_expired(const WriteEffect& effect) const {
    if (history_.ttl == Duration::zero() || !read_.clocks_right) return false;
    Instant dated = effect.until;
    for (const WriteEffect& other : effects_) {
      const bool renews_it = other.renews() && other.until >= effect.from;
      const bool inherited = &other == &effect || (other.sets_expiry() && !effect.sets_expiry() &&
                                                   other.from <= effect.until);
      if (other.write->permanent && (renews_it || inherited)) return false;
      if (renews_it) dated = std::max(dated, other.until);
    }
    return dated < read_.attempt.began - history_.ttl - expiry_slack;
  }

  /// Whether a renewal can have copied a field that `change` replaced.
  bool overlaps_renewal(const WriteEffect& change) const {
    return std::ranges::any_of(effects_, [&](const WriteEffect& other) {
      return other.renews() && &other != &change && !precedes(other, change) &&
             !precedes(change, other);
    });
  }

  /// The guarantee by which the read cannot return what `effect` stored in `part`; null if none.
  const char* promise_of_absence(const WriteEffect& effect, const std::string& part) const {
    if (effect.applied_max == 0) return rejected_absent;
    if (has_expired(effect)) return parts_expired;
    // Removing one attempt removes all.
    const bool records_suppress = read_.converged && read_.clocks_right;
    const Attempt* const earlier = records_suppress ? effect.majority : effect.sole();
    if (earlier == nullptr) return nullptr;
    for (const WriteEffect& other : effects_) {
      const Attempt* const later = other.sole();
      if (later == nullptr || later->began < earlier->ended || later->ended > read_.attempt.began)
        continue;
      const bool overwrites =
          history_.type == Type::document && &other != &effect && other.stores(part);
      if ((!overwrites && !other.removes(part)) || !later->meets(*earlier)) continue;
      if (read_.converged && overlaps_renewal(other)) return renewal_loses;
      if (read_.converged) return parts_finally_removed;
      if (!later->meets(read_.attempt)) continue;
      const bool strict = std::min({earlier->ack, later->ack, read_.attempt.ack}) == Ack::strict;
      if (strict || (read_.attempt.ack >= Ack::majority && all_finished())) return parts_removed;
    }
    return nullptr;
  }

  /// A member must be absent only if that holds for each of its adds.
  void verify_absent(const std::string& part, const std::string& value) {
    const char* promise = nullptr;
    for (const WriteEffect& effect : effects_) {
      if (!has(effect.write->stores, part, value)) continue;
      const char* const own = promise_of_absence(effect, part);
      if (own == nullptr) return;
      if (promise == nullptr || effect.applied_max > 0) promise = own;
    }
    check(promise != nullptr);
    expect(promise, !has(shown_, part, value), part + " " + value + " is returned");
  }

  static void print(std::ostream& text, const Attempt& attempt) {
    constexpr std::array names{"unknown", "rejected", "minority", "majority", "strict"};
    text << " [through " << attempt.node << attempt.scope.text() << ", "
         << simulated_time(attempt.began) << " to " << simulated_time(attempt.ended) << ", "
         << names.at(static_cast<std::size_t>(attempt.ack)) << "]";
  }

  static void print(std::ostream& text, const Parts& parts) {
    for (const auto& [part, value] : parts)
      text << " +" << part << (value.empty() ? "" : "=") << value;
  }

  void print(std::ostream& text, const Read& read) const {
    text << (read.converged ? "\nfinal read" : "\nread");
    if (read.only) text << " of " << *read.only;
    print(text, read.attempt);
    text << " " << read.sum;
    print(text, parts_of(read));
  }

  void expect(const char* promise, bool holds, const std::string& problem) {
    const std::string type(cluster::name(history_.type));
    log_.count(type + ": " + promise);
    if (holds) return;
    std::ostringstream text;
    text << "key " << history_.key << " with a TTL of " << history_.ttl / std::chrono::seconds(1)
         << " s" << (read_.clocks_right ? "" : " and wrong clocks") << ": " << problem;
    for (std::size_t index = 0; index < history_.writes.size(); ++index) {
      const TypedHistory::Write& write = history_.writes[index];
      text << "\n#" << index << (write.removes_all ? " -all" : "") << (write.renews ? " renew" : "")
           << (write.permanent ? " permanent" : "");
      for (const std::string& part : write.removes) text << " -" << part;
      print(text, write.stores);
      for (const Attempt& attempt : write.attempts) print(text, attempt);
    }
    for (const Read& earlier : history_.strict_reads) print(text, earlier);
    print(text, read_);
    log_.report(type + ": " + promise, text.str());
  }

  const TypedHistory& history_;
  const Read& read_;
  CheckLog& log_;
  Parts shown_;
  std::vector<Parts> shown_before_;  // by the strict reads that bind this one
  std::vector<WriteEffect> effects_;
};

}  // namespace

TypedHistory::Parts TypedHistory::increment(std::size_t index) {
  check(index < counter_writes_max);
  return {{std::to_string(std::uint64_t{1} << (2 * index)), ""}};
}

void TypedHistory::verify(const Read& read, CheckLog& log) const {
  TypedReadVerifier(*this, read, log).run();
}

std::vector<std::string> TypedHistory::checks() {
  std::vector<std::string> names{std::string("counter: ") + retry_counts_once,
                                 std::string("document: ") + patch_atomic};
  for (const char* const promise :
       {fields_inherit, fields_renewed, fields_backed_up, renewal_loses})
    names.push_back(std::string("document: ") + promise);
  for (const char* const type : {"document: ", "counter: ", "set: "})
    for (const char* const promise :
         {parts_written, rejected_absent, parts_stay, parts_follow_removal, parts_unexpired,
          parts_expired, parts_removed, parts_finally_removed})
      names.push_back(std::string(type) + promise);
  return names;
}

}  // namespace ouro::node
