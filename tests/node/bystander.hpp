// Buckets that no fault aims at. They must keep their data, their history and their availability.
#pragma once

#include "tests/consistency/campaign.hpp"
#include "tests/node/check_log.hpp"
#include "tests/node/sim_transport.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace ouro::node {

/// The clients of an eventual bucket with history, a watched strong bucket and a table with a
/// stream. Borrows the cluster and the log. Call start() and then finish(); both block.
class Bystander {
 public:
  Bystander(SimCluster& cluster, std::uint64_t seed, CheckLog& log);

  /// Creates the buckets. The clients then work whenever the simulation runs.
  void start();
  /// Once the faults have ended: stops the clients, and reads all data and each history from its
  /// beginning.
  void finish();

 private:
  Task<consistency::RestResponse> call(consistency::RestRequest request);
  Task<void> create_notes();
  Task<void> probe();
  Task<void> read_note(std::string key);
  Task<void> verify_notes();

  SimTransport transport_;
  SeededRandom random_;
  CheckLog& log_;
  consistency::Campaign watched_;
  consistency::Campaign tables_;
  std::map<std::string, std::string> notes_;  // acknowledged; each key is written once
  std::string first_cursor_;                  // of the notes
  std::vector<SimTransport::Running> clients_;
  bool stopping_ = false;
};

/// Letters, which hardly compress.
std::string random_letters(Random& random, std::size_t size);

}  // namespace ouro::node
