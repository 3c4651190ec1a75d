#include "region_experiments.hpp"

#include <iostream>

namespace ouro::replication_model::regions {

const Experiments& all_experiments() {
  static const Experiments all = [] {
    Experiments joined;
    for (const auto model :
         {change_experiments, mark_experiments, quorum_experiments, boot_experiments,
          relay_experiments, repair_experiments, metadata_experiments, former_experiments})
      for (Experiment& experiment : model()) joined.push_back(std::move(experiment));
    return joined;
  }();
  return all;
}

bool run(const Experiment& experiment, Effort effort, bool traced) {
  // The search for a counterexample has a fixed seed, so that its success is not left to chance.
  constexpr Effort counterexample{.walks = 100'000};
  const bool must_fail = !experiment.expected.empty();
  const Outcome outcome = experiment.run(must_fail ? counterexample : effort);
  const bool expected =
      must_fail ? outcome.violation.contains(experiment.expected) : outcome.violation.empty();
  std::cout << (expected ? "ok     " : "FAILED ") << experiment.name << ": "
            << (outcome.violation.empty() ? "no violation" : outcome.violation) << " ("
            << outcome.explored << ' ' << outcome.unit << ")\n";
  if (traced || !expected) {
    int number = 0;
    for (const std::string& step : outcome.trace)
      std::cout << "  " << ++number << ". " << step << '\n';
  }
  std::cout << std::flush;
  return expected;
}

}  // namespace ouro::replication_model::regions
