#include "stream_rules.hpp"

namespace ouro::replication_model::streams {
namespace {

using enum Flaw;
using regions::covers;

/// R6, with `learned` as the dots that enter the clock.
void merge_key(Replica& replica, const Frame& frame, Bits learned, Flaw flaw) {
  const Bits record = flaw == merge_ignores_record ? 0 : replica.record(frame.key);
  Bits& live = replica.live[frame.key];
  Bits& rest = replica.rest[frame.key];
  const Bits cover = replica.seen | rest | record;
  live = (live & frame.live) | (live & ~frame.context) | (frame.live & ~cover);
  rest = (rest | frame.context) & ~record;
  replica.logged |= learned & ~replica.seen;
  replica.adopt(learned);
}

/// The frame that the receiver merges for the next key of a full or filtered round.
Frame streamed_frame(const Round& round, const Replica& receiver, Flaw flaw) {
  const int key = round.key;
  const Frame stored{key, round.snapshot.live[key], round.snapshot.rest[key]};
  const Bits common = round.common(flaw);
  const bool omitted = round.kind == RoundKind::filtered && covers(common, stored.live) &&
                       (stored.context == 0 || flaw == omit_despite_rest);
  if (!omitted) return stored;
  if (flaw == omitted_is_absent) return {key};
  return {key, receiver.live[key] & common & ~*round.dead};
}

}  // namespace

Frame Replica::frame(int key, Flaw flaw) const {
  return {key, live[key], (flaw == context_omits_record ? seen : applied(key)) | rest[key]};
}

void Replica::merge(const Frame& frame, Flaw flaw) {
  merge_key(*this, frame, frame.live | frame.names, flaw);
}

void Replica::merge_streamed(Frame frame, Bits clock, Flaw flaw) {
  const Bits leftovers = flaw == leftovers_unseen ? 0 : live[frame.key] & ~record(frame.key);
  const Bits withheld = flaw == streamed_dots_seen ? 0 : clock;
  frame.context |= clock;
  merge_key(*this, frame, (frame.live | leftovers) & ~withheld, flaw);
  rest[frame.key] &= ~clock;
}

void Replica::record_range(Bits clock, Flaw flaw) {
  if (next > 0) {
    const Bits earlier = stream[next - 1];
    if (flaw == join_unequal ? covers(clock, earlier) : covers(seen, clock ^ earlier))
      clock = earlier;
  }
  stream[next] = clock;
  if (++next < keys) return;
  if (flaw != adopt_last_clock)
    for (const Bits range : stream) clock &= range;
  restart_stream();
  adopt(clock);
}

void Replica::restart_stream() {
  for (int key = 0; key < keys; ++key) older[key] |= std::exchange(stream[key], 0);
  next = 0;
}

void Replica::adopt(Bits dots) {
  seen |= dots;
  for (int key = 0; key < keys; ++key) {
    rest[key] &= ~seen;
    older[key] &= ~seen;
  }
}

Bits Round::range_clock(Flaw flaw) const {
  const bool with_record = is_delta() ? flaw == delta_claims_record : flaw != source_record_ignored;
  return with_record ? snapshot.applied(key) : snapshot.seen;
}

Bits Round::common(Flaw flaw) const { return receiver_clock & range_clock(flaw); }

void Round::reconcile(const Replica& receiver, Flaw flaw) {
  dead = flaw == omitted_is_unchanged ? 0 : receiver.live[key] & common(flaw) & ~snapshot.live[key];
}

bool Round::admissible(const Replica& receiver, Flaw flaw) const {
  if (kind == RoundKind::keyed_delta) return true;
  if (key != receiver.next) return false;
  if (kind == RoundKind::full) return true;
  const bool covered = covers(receiver.seen, common(flaw));
  if (kind == RoundKind::ranged_delta) return covered || flaw == delta_unchecked;
  return flaw == filter_unchecked || (covered && (!discarded || flaw == filter_checks_coverage));
}

void Round::apply(Replica& receiver, Bits key_dots, Flaw flaw) {
  const Bits clock = range_clock(flaw);
  const Bits missing = snapshot.seen & ~receiver_clock;
  const Bits names = missing & snapshot.logged & key_dots;
  if (!is_delta()) {
    receiver.merge_streamed(streamed_frame(*this, receiver, flaw), clock, flaw);
  } else if (names != 0 || snapshot.rest[key] != 0) {
    const Bits record = flaw == delta_omits_record ? 0 : snapshot.record(key) & ~snapshot.seen;
    const Bits context = (snapshot.seen & ~missing) | names | snapshot.rest[key] | record;
    const Frame frame{key, snapshot.live[key], context, names};
    if (kind == RoundKind::keyed_delta) {
      receiver.merge(frame, flaw);
    } else {
      receiver.merge_streamed(frame, clock, flaw);
    }
  }
  if (kind != RoundKind::keyed_delta) receiver.record_range(clock, flaw);
  ++key;
  dead.reset();
}

}  // namespace ouro::replication_model::streams
