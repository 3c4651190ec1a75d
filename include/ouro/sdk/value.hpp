// Stored values, and the options for reading and writing them. Keys and values are any bytes.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::sdk {

using Metadata = std::map<std::string, std::string>;
using Expiry = std::chrono::sys_time<std::chrono::milliseconds>;

struct Value {
  std::string data{};
  std::string content_type{};
  std::string etag{};  ///< Without quotes.
  Metadata meta{};
  /// Absent if the value never expires. Only gets, batches, scans and watches return it.
  std::optional<Expiry> expires{};
};

/// The state of a key.
struct Entry {
  /// Newest first. Empty if the key does not exist; several are siblings.
  std::vector<Value> values{};
  /// For the next write of the key. Empty in a strong bucket, and for documents, counters and sets.
  std::string context{};

  bool exists() const { return !values.empty(); }
};

/// The version that a write created.
struct Written {
  std::string etag{};
  std::string context{};
};

struct ReadOptions {
  std::string consistency{};  ///< "one", "quorum", "all" or "strict". Empty: the bucket's default.
};

/// An empty or absent field is not sent.
struct WriteOptions {
  std::string content_type{};
  Metadata meta{};
  /// Zero means never. For a patch, an add or an append, it applies only if that creates the key,
  /// or with `renew`.
  std::optional<std::chrono::seconds> ttl{};

  // Eventually consistent buckets only. Documents, counters and sets take no context.
  std::string context{};      ///< Replace exactly the values of the Entry that had this context.
  std::string consistency{};  ///< As in ReadOptions.
  std::string durability{};   ///< "disk", "os" or "memory".

  // Strong buckets only.
  std::string if_match{};  ///< Write only if the key has this ETag; "*" is any.
  bool if_absent = false;  ///< Write only if the key does not exist.
  std::string lease{};     ///< Delete the key when this lease ends; see Lease::id().

  /// Generated if empty. A key that the caller supplies may have been sent before, so every failure
  /// of the call is then outcome_unknown.
  std::string idempotency_key{};

  /// An existing key keeps its expiry and lease; a new one gets the bucket's TTL. Excludes `ttl`.
  bool keep_ttl = false;

  /// A patch or an update applies `ttl`, or else the bucket's TTL, also if the key exists. Excludes
  /// `keep_ttl`.
  bool renew = false;
};

/// What the function of Bucket::update() decides. A string converts to a new value.
struct Change {
  enum class Kind : std::uint8_t { put, remove, keep };

  Change(std::string value) : data(std::move(value)) {}
  Change(const char* value) : data(value) {}
  static Change remove() { return Change(Kind::remove); }
  static Change keep() { return Change(Kind::keep); }

  Kind kind = Kind::put;
  std::string data;

 private:
  explicit Change(Kind other) : kind(other) {}
};

}  // namespace ouro::sdk
