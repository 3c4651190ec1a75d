// What bench/serve prints.
#pragma once

#include "bench/serve/runner.hpp"

#include <string>
#include <vector>

namespace ouro::bench {

/// A table in Markdown for each workload: who was asked, what its
/// answers are worth, how fast they came.
std::string to_tables(const Settings& settings, const std::vector<Server>& servers,
                      const Results& results);

/// {"get":{"ouro":{"ops_per_s",...},"etcd":{...},"ratios":{"ouro/etcd":…,"ouro_3/etcd_3":…}},...,
/// "servers":{...}}
std::string to_json(const Settings& settings, const std::vector<Server>& servers,
                    const Results& results);

}  // namespace ouro::bench
