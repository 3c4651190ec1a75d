// How are the store's statistics called, and what do they say?
#pragma once

#include "kv/flow/statistics.hpp"

namespace ouro::kv {

/// Calls visit(name, help, labels..., member) for each member of Statistics, where `member` is a
/// pointer to a Counter, a Histogram or a By of them, and `labels` name the labels of the Bys.
/// Names are without prefix, unit and "_total"; a histogram whose name ends in "_seconds" has
/// nanoseconds.
template <class Visit>
void for_each_statistic(Visit&& visit) {
  using S = Statistics;
  visit("operations", "Operations of clients, by how they ended.", &S::operations, "op", "outcome");
  visit("operation_duration_seconds", "Where the time of operations goes.", &S::latency, "op",
        "stage");
  visit("indeterminate", "Operations that may have happened or not.", &S::indeterminate, "op");
  visit("siblings_per_read", "Values that reads found under one key.", &S::siblings_per_read);
  visit("siblings_created", "Writes that left a key with several values.", &S::siblings_created);
  visit("lww_discarded", "Concurrent values that gave way to a later one.", &S::lww_discarded);
  visit("expired_values", "Values dropped at the end of their time.", &S::expired);
  visit("replaced_unseen", "Values that writes without a context replaced.", &S::replaced_unseen);
  visit("cut_values", "Values dropped because a key had more than a record holds.",
        &S::cut_by_merge);
  visit("retries_found", "Writes that had been carried out before.", &S::retries_found);
  visit("forwarded_writes", "Writes that another node coordinated.", &S::forwarded);

  visit("digest_mismatches", "Reads whose replicas did not agree.", &S::digest_mismatches);
  visit("read_repairs", "Replicas that were sent what a read found.", &S::read_repairs, "reason");
  visit("hedged_reads", "Reads that asked one more replica, for one was slow.", &S::hedges);

  visit("sloppy_writes", "Writes that counted a node which is no primary.", &S::sloppy_writes);
  visit("hints_stored", "Writes kept for nodes that were away.", &S::hints_stored);
  visit("hints_delivered", "Hints that their target took.", &S::hints_delivered);
  visit("hints_dropped", "Hints given up, left to anti-entropy.", &S::hints_dropped, "reason");

  visit("anti_entropy_exchanges", "Comparisons of an arc with another owner.", &S::exchanges);
  visit("anti_entropy_failures", "Comparisons that were broken off.", &S::exchanges_failed);
  visit("anti_entropy_differing_keys", "Keys found to differ.", &S::differing_keys);
  visit("anti_entropy_repaired_keys", "Keys mended.", &S::repaired_keys);
  visit("hand_overs_damaged",
        "Arcs whose former owner could not read what this node lacked: a write that only it had is "
        "lost.",
        &S::hand_overs_damaged);
  visit("dots_trimmed", "Rows of the dot log that all owners had seen.", &S::dots_trimmed);

  visit("scanned_keys", "Keys that scans looked at.", &S::scanned_keys);
  visit("feed_events", "Changes sent to those who watch.", &S::feed_events);

  visit("refusals", "Work turned away for overload.", &S::refusals, "reason");
  visit("stale_epochs", "Operations begun anew, for the cluster had changed.", &S::stale_epochs);
  visit("event_loop_lag_seconds", "How late event loops come to their work.", &S::loop_lag);
}

}  // namespace ouro::kv
