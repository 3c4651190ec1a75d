#include "api/monitoring/overview/redundancy_advice.hpp"

#include "api/monitoring/overview/advice_words.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

namespace ouro::api {

Advice redundancy_advice(const cluster::Exposure& exposure) {
  const std::string noun = exposure.buckets.size() > 1 ? "buckets " : "bucket ";
  const std::string whose = exposure.defaults ? "the buckets that follow the defaults"
                                              : noun + name_list(exposure.buckets);
  const auto advice = [&exposure](std::string code, std::string text) {
    return Advice{Severity::info, std::move(code), std::move(text), exposure.fix};
  };
  switch (exposure.kind) {
    case cluster::Exposure::Kind::one_region:
      return advice("one_region", fmt::format("the keys of {} would not survive the loss of region "
                                              "{}, the only one that stores them",
                                              whose, exposure.region));
    case cluster::Exposure::Kind::one_replica:
      return advice("one_replica", fmt::format("the keys of {} have one replica, and would not "
                                               "survive the loss of its disk",
                                               whose));
    case cluster::Exposure::Kind::few_nodes:
      return advice("region_few_nodes",
                    fmt::format("region {} has too few nodes for the replicas of {}: add a node",
                                exposure.region, whose));
    case cluster::Exposure::Kind::two_voters:
      return {Severity::warning, "two_voters",
              fmt::format("the shards of strong {} have two voters, and stop if either fails: give "
                          "them three replicas on three nodes",
                          whose),
              exposure.fix};
    case cluster::Exposure::Kind::not_durable:
      break;
  }
  return advice("not_durable", fmt::format("acknowledged writes to {} can be lost in a crash or "
                                           "power failure of their replicas",
                                           whose));
}

}  // namespace ouro::api
