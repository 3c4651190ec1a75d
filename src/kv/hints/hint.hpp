// What is kept for a replica that did not get a write, and how it lies in the table `hints`.
#pragma once

#include "base/node_id.hpp"
#include "base/result.hpp"
#include "base/shared_bytes.hpp"
#include "cluster/state/view.hpp"
#include "kv/model/dot.hpp"
#include "kv/model/merge.hpp"
#include "ring/token.hpp"
#include "runtime/clock.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// The frame of one write (rule R5), unchanged, for one node that could not be reached. Whenever
/// and wherever it is delivered, it is merged like any other frame (R6, R10).
struct Hint {
  NodeId target{};
  std::string data_key;
  std::uint32_t n = 0;       ///< The family of the key's bucket.
  Dot dot;                   ///< Of the write.
  WallTime since = 0;        ///< When it was kept first.
  std::uint32_t owners = 0;  ///< Names those who were to have the write: owners_name().
  Frame frame;
};

/// What a row's key tells. Rows of one target lie in the order of tokens, those of one data key
/// together; the same hint kept twice is one row.
struct HintKey {
  NodeId target{};
  ring::Token token = 0;
  std::uint32_t n = 0;
  Dot dot;
};

/// Other nodes, another number (but for one in four billion).
std::uint32_t owners_name(const cluster::Replicas& owners);

std::string hint_key(const Hint& hint);
/// What the rows of a target begin with; of one data key (or another with the same hash).
std::string hint_prefix(NodeId target);
std::string hint_prefix(NodeId target, std::string_view data_key);
/// What a row's key has before the counter of its dot: all writes of the data key that one run of a
/// node coordinated begin with it.
std::string_view hint_run(std::string_view key);
/// Error corruption for what hint_key() does not write.
Result<HintKey> parse_hint_key(std::string_view bytes);

/// A row's value, the concatenation of the pieces. Values in it are shared and not copied.
std::vector<SharedBytes> encode_hint(const Hint& hint);
/// Errors: corruption; unsupported, of a later version.
Result<Hint> decode_hint(std::string_view key, const SharedBytes& value);
/// Of a row's value, without looking at the rest of it; 0 if that is damaged.
WallTime hint_since(std::string_view value);
std::uint32_t hint_owners(std::string_view value);
/// The data key in a row's value; empty if that is damaged.
std::string_view hint_data_key(std::string_view value);

}  // namespace ouro::kv
