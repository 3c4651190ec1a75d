#include "stream_experiments.hpp"

#include "stream_walk.hpp"

namespace ouro::replication_model::streams {
namespace {

auto walks(Flaw flaw) {
  return [=](regions::Effort effort) {
    effort.walks *= 20;  // These walks are cheap.
    return regions::walk_randomly(
        effort, [&](Random& random, regions::Story& story) { walk(flaw, random, story); });
  };
}

}  // namespace

const regions::Experiments& all_experiments() {
  using enum Flaw;
  static const regions::Experiments all{
      {"stream-rules", "", walks(none)},
      {"range-dots-enter-clock", "fragments", walks(streamed_dots_seen)},
      {"range-skips-leftovers", "in no clock", walks(leftovers_unseen)},
      {"range-trusts-leftover-rests", "owners differ", walks(leftover_rests_unmarked)},
      {"range-omits-source-record", "does not complete", walks(source_record_ignored)},
      {"range-recorded-later", "in no clock", walks(record_in_later_batch)},
      {"range-ignored-in-merge", "replaced value", walks(merge_ignores_record)},
      {"range-ignored-in-context", "replaced value", walks(context_omits_record)},
      {"range-adopts-last-clock", "replaced value", walks(adopt_last_clock)},
      {"range-joins-unequal", "in no clock", walks(join_unequal)},
      {"filter-omitted-is-absent", "value is lost", walks(omitted_is_absent)},
      {"filter-omitted-is-unchanged", "replaced value", walks(omitted_is_unchanged)},
      {"filter-omits-rests", "replaced value", walks(omit_despite_rest)},
      {"filter-unchecked", "value is lost", walks(filter_unchecked)},
      {"filter-checks-only-coverage", "replaced value", walks(filter_checks_coverage)},
      {"delta-incomplete-log", "value is lost", walks(delta_incomplete_log)},
      {"delta-claims-record", "value is lost", walks(delta_claims_record)},
      {"delta-omits-record", "replaced value", walks(delta_omits_record)},
      {"delta-unchecked", "value is lost", walks(delta_unchecked)},
      {"delta-in-rebuild", "in no clock", walks(delta_in_rebuild)},
      {"pull-move-ignores-record", "pull lacks", walks(move_ignores_record)},
      {"pull-handover-ignores-record", "pull lacks", walks(handover_ignores_record)},
      {"pull-rebuild-ignores-record", "pull lacks", walks(rebuild_ignores_record)},
      {"record-not-spread", "owner lacks", walks(record_not_spread)},
      {"agree-ignores-records", "value is lost", walks(close_ignores_records)},
      {"agree-ignores-ranges", "value is lost", walks(close_ignores_ranges)},
      {"agree-on-stored-rests", "never close", walks(close_stored_rests)},
  };
  return all;
}

}  // namespace ouro::replication_model::streams
