// What is told to those who follow the cluster live?
//
// Pure.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "api/monitoring/events/facts.hpp"

#include <string>
#include <vector>

namespace ouro::api {

/// The merge patch (RFC 7396) that makes `after` of `before`; nothing if only numbers that change
/// all the time have changed, which samples tell, and `with_numbers` is false.
std::string overview_patch(const std::string& before, const std::string& after, bool with_numbers);

/// {"t","nodes":{"n1":[…]}}: a row of numbers for each node that answered, as
/// the snapshot's "columns" name them.
std::string sample_json(WallTime at, const std::vector<NodeDocument>& vitals);
/// {"at","kind","node","text"}
std::string fact_json(const Fact& fact);

/// The overview with "columns": what the rows of samples have.
std::string snapshot_json(const std::string& overview);

}  // namespace ouro::api
