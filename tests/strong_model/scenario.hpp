// What one search covers: its requests, its bounds, and the rule that it does without.
#pragma once

#include "state.hpp"

#include <vector>

// One rule at a time can be switched off.
// clang-format off
enum Rule {
  all_rules, earlier_terms, overlay, keep_refused_entry, pending_is_unknown, read_index,
  await_commit, reads_wait, writes_wait, hold_reads, hold_absent, hold_exclusive, ascending,
  whole_request, logged_prepare, answer_repeat, same_term, one_entry, logged_decision,
  no_late_abort, name_revision, own_revision, await_acks, ack_commit, ack_read_index,
  resume_delivery, inquiry, ask_running, run_until_logged, inquiry_read_index, attempt_term,
  reader_holds, release_checks, release_names_hold, release_read_index, release_commit,
  hold_timeout, cut_sees_pending, hold_receipt, failure_receipt, doubt_stays, fence_at_decision,
  event_position, lease_asked, lease_while_held, lease_after_holds, lease_read_index, lease_commit,
  reads_wait_at_home, last_hold, inquiry_not_by_term
};
// clang-format on

struct Scenario {
  const char* name;
  std::vector<Request> requests;
  int changes, copies, timeouts;
  bool ordered = false;  // Without queues any request may go that no hold blocks.
  Rows unheld = 0;       // Of locks and leases. A guard on one is a fence; 0 is the first token.
  Rows leased = 0;
};
