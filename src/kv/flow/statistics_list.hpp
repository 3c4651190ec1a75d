// How are the store's statistics called, and what do they say?
#pragma once

#include "kv/flow/statistics.hpp"

namespace ouro::kv {

/// A part of for_each_statistic().
template <class Visit>
void for_each_write_statistic(Visit& visit) {
  using S = Statistics;
  visit("siblings_created", "Writes that left a key with siblings.", &S::siblings_created);
  visit("lww_discarded", "Concurrent values discarded by last-writer-wins.", &S::lww_discarded);
  visit("expired_values", "Values removed because their TTL expired.", &S::expired);
  visit("replaced_unseen", "Values replaced by writes without a context.", &S::replaced_unseen);
  visit("cut_values", "Siblings discarded because a key exceeded the capacity of a record.",
        &S::cut_by_merge);
  visit("retries_found", "Retried writes that were recognized as already applied.",
        &S::retries_found);
  visit("late_writes", "Attempts that this coordinator rejected because of their age.",
        &S::late_writes);
  visit("repeated_writes", "Writes repeated because their coordinator had missed an earlier value.",
        &S::repeated_writes);
  visit("forwarded_writes", "Writes forwarded to another coordinator.", &S::forwarded);
  visit("replicated_writes", "Writes sent to other replicas, counted once for each replica.",
        &S::frames_sent);
  visit("replication_messages", "Messages that carried those writes.", &S::frame_messages);
  visit("region_writes_sent", "Writes sent to other regions, counted once for each attempt.",
        &S::frames_relayed);
  visit("region_writes_deferred",
        "Writes left to anti-entropy because another region was unreachable or its queue was full.",
        &S::frames_not_relayed);
  visit("write_loop_hops", "Writes passed from one event loop to the loop that owns their key.",
        &S::loop_hops);
}

/// Calls visit(name, help, labels..., member) for each member of Statistics, where `member` is a
/// pointer to a Counter, a Histogram or a By of them, and `labels` name the labels of the Bys.
/// Names are without prefix, unit and "_total"; a histogram whose name ends in "_seconds" has
/// nanoseconds.
template <class Visit>
void for_each_statistic(Visit&& visit) {
  using S = Statistics;
  visit("operations", "Client operations, by outcome.", &S::operations, "op", "outcome");
  visit("operation_duration_seconds", "Operation latency, by stage.", &S::latency, "op", "stage");
  visit("indeterminate", "Operations whose outcome is unknown.", &S::indeterminate, "op");
  visit("siblings_per_read", "Number of sibling values found per read.", &S::siblings_per_read);
  for_each_write_statistic(visit);

  visit("digest_mismatches", "Reads for which replicas returned different digests.",
        &S::digest_mismatches);
  visit("read_repairs", "Read repairs sent to replicas.", &S::read_repairs, "reason");
  visit("hedged_reads", "Reads sent to an additional replica because one was slow.", &S::hedges);

  visit("sloppy_writes", "Writes whose quorum included a fallback node.", &S::sloppy_writes);
  visit("hints_stored", "Hints stored for unavailable replicas.", &S::hints_stored);
  visit("hints_delivered", "Hints delivered to their target.", &S::hints_delivered);
  visit("hints_dropped", "Hints dropped; anti-entropy repairs the affected keys.",
        &S::hints_dropped, "reason");

  visit("anti_entropy_exchanges", "Anti-entropy exchanges of an arc with another replica.",
        &S::exchanges);
  visit("anti_entropy_failures", "Anti-entropy exchanges that failed.", &S::exchanges_failed);
  visit("anti_entropy_differing_keys", "Keys that anti-entropy found to differ between replicas.",
        &S::differing_keys);
  visit("anti_entropy_repaired_keys", "Keys repaired by anti-entropy.", &S::repaired_keys);
  visit("hand_overs_damaged",
        "Arc handoffs in which the previous owner could not read data that this node lacked; "
        "writes stored only there are lost.",
        &S::hand_overs_damaged);
  visit("dots_trimmed", "Dot log entries removed after all replicas had seen them.",
        &S::dots_trimmed);

  visit("scanned_keys", "Keys examined by scans.", &S::scanned_keys);
  visit("feed_events", "Change events sent to watchers.", &S::feed_events);
  visit("refusals", "Requests rejected because of overload.", &S::refusals, "reason");
  visit("stale_epochs", "Operations restarted because the cluster epoch changed.",
        &S::stale_epochs);
  visit("event_loop_lag_seconds", "Scheduling delay of the event loops.", &S::loop_lag);
  visit("loop_queue_wait_seconds", "Waits of queued steps for their turn on an event loop.",
        &S::loop_queue_wait);
}

}  // namespace ouro::kv
