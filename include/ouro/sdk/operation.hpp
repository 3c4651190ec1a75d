// The parts of batches and transactions.
#pragma once

#include <ouro/sdk/scan.hpp>
#include <ouro/sdk/value.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::sdk {

/// The keys that have `prefix` and lie between `start` and `end`. The default is the entire bucket.
struct KeyRange {
  std::string prefix{};
  std::string start{};  ///< Inclusive.
  std::string end{};    ///< Exclusive. Empty: no end.
};

/// The server rejects an option that does not apply to the operation.
struct Operation {
  enum class Kind : std::uint8_t { get, put, remove, add, append, patch };

  static Operation get(std::string key) { return {Kind::get, std::move(key)}; }
  static Operation put(std::string key, std::string value, WriteOptions options = {}) {
    return {Kind::put, std::move(key), std::move(value), 0, std::move(options)};
  }
  static Operation remove(std::string key, WriteOptions options = {}) {
    return {Kind::remove, std::move(key), {}, 0, std::move(options)};
  }
  /// A merge patch of a document or of a strong bucket's JSON object. In a batch also
  /// {"add":[...],"remove":[...]} for a set.
  static Operation patch(std::string key, std::string json, WriteOptions options = {}) {
    return {Kind::patch, std::move(key), std::move(json), 0, std::move(options)};
  }
  /// For a transaction or a batch.
  static Operation add(std::string key, std::int64_t amount) {
    return {Kind::add, std::move(key), {}, amount};
  }
  /// The same with options. A TTL applies to a new key.
  static Operation add(std::string key, std::int64_t amount, WriteOptions options) {
    return {Kind::add, std::move(key), {}, amount, std::move(options)};
  }
  /// Strong buckets; see Bucket::add_to_field().
  static Operation add_to_field(std::string key, std::string path, std::int64_t amount,
                                WriteOptions options = {}) {
    Operation operation = add(std::move(key), amount, std::move(options));
    operation.field = std::move(path);
    return operation;
  }
  /// Strong buckets; see Bucket::add_decimal().
  static Operation add_decimal(std::string key, std::string amount,
                               std::optional<std::string> path = {}, WriteOptions options = {}) {
    return {.kind = Kind::add,
            .key = std::move(key),
            .options = std::move(options),
            .field = std::move(path),
            .decimal = std::move(amount)};
  }
  /// Transactions only.
  static Operation append(std::string key, std::string value) {
    return {Kind::append, std::move(key), std::move(value)};
  }
  /// Transactions only. A TTL applies to a new key.
  static Operation append(std::string key, std::string value, WriteOptions options) {
    return {Kind::append, std::move(key), std::move(value), 0, std::move(options)};
  }
  /// Transactions only. The result has `items`, their `count`, and an `etag` for
  /// Compare::range_etag().
  static Operation get_range(KeyRange keys) { return {.range = std::move(keys)}; }
  /// Like get_range(), but the items have no data and no size.
  static Operation get_range_keys(KeyRange keys) {
    return {.range = std::move(keys), .keys_only = true};
  }
  /// Transactions only. The result has the `count` of removed keys. A range without bounds is
  /// rejected.
  static Operation remove_range(KeyRange keys) {
    return {.kind = Kind::remove, .range = std::move(keys)};
  }
  /// Like remove_range(), for every key of the bucket.
  static Operation remove_all() { return {.kind = Kind::remove, .range = KeyRange(), .all = true}; }

  Kind kind = Kind::get;
  std::string key{};
  std::string value{};
  std::int64_t amount = 0;
  WriteOptions options{};
  std::optional<KeyRange> range{};  ///< In place of `key`.
  bool keys_only = false;
  std::optional<std::string> field{};    ///< Of an add.
  std::optional<std::string> decimal{};  ///< In place of `amount`.
  bool all = false;                      ///< Of remove_all().
};

struct OperationResult {
  unsigned status = 0;          ///< As of the single request; 404 if the key does not exist.
  std::vector<Value> values{};  ///< Of a get, or the sum of an add.
  std::string etag{};
  std::string context{};
  std::uint64_t count = 0;    ///< Of the keys in a range that were read or removed.
  std::vector<Item> items{};  ///< Of a range that was read, in key order.
  bool may_return = false;    ///< Of a write that removes; see Bucket::remove().
};

/// A condition of a transaction. `op` is "==" or "!=", and for numbers and counts also "<", "<=",
/// ">" or ">=".
struct Compare {
  using Operand = std::variant<bool, std::int64_t, std::string>;

  static Compare exists(std::string key, bool wanted = true) {
    return {std::move(key), "exists", "==", wanted};
  }
  static Compare etag(std::string key, std::string op, std::string operand) {
    return {std::move(key), "etag", std::move(op), std::move(operand)};
  }
  static Compare value(std::string key, std::string op, std::string operand) {
    return {std::move(key), "value", std::move(op), std::move(operand)};
  }
  /// An absent key counts as 0.
  static Compare number(std::string key, std::string op, std::int64_t operand) {
    return {std::move(key), "number", std::move(op), operand};
  }
  /// Whether the key's JSON object has the field, even if it is null. `path` is as in
  /// Bucket::add_to_field().
  static Compare field_exists(std::string key, std::string path, bool wanted = true) {
    return {std::move(key), "exists", "==", wanted, {}, std::move(path)};
  }
  /// A string operand is the field's text, without quotes. An absent field equals nothing.
  static Compare field_value(std::string key, std::string path, std::string op, Operand operand) {
    return {std::move(key), "value", std::move(op), std::move(operand), {}, std::move(path)};
  }
  /// An absent or null field counts as 0.
  static Compare field_number(std::string key, std::string path, std::string op,
                              std::int64_t operand) {
    return {std::move(key), "number", std::move(op), operand, {}, std::move(path)};
  }
  /// Compares the value, or its field `path`, exactly with a number such as "10.5".
  static Compare decimal(std::string key, std::string op, std::string operand,
                         std::optional<std::string> path = {}) {
    return {std::move(key), "decimal", std::move(op), std::move(operand), {}, std::move(path)};
  }
  /// Whether the key holds a JSON object that satisfies `conditions`, as in QueryOptions::where.
  static Compare where(std::string key, std::string conditions) {
    return {std::move(key), "where", "==", std::move(conditions)};
  }
  /// Whether the range has any key.
  static Compare range_exists(KeyRange keys, bool wanted = true) {
    return {{}, "exists", "==", wanted, std::move(keys)};
  }
  /// `operand` is from Operation::get_range(). It changes when a key in the range is created,
  /// changed or removed.
  static Compare range_etag(KeyRange keys, std::string op, std::string operand) {
    return {{}, "etag", std::move(op), std::move(operand), std::move(keys)};
  }
  static Compare range_count(KeyRange keys, std::string op, std::int64_t operand) {
    return {{}, "count", std::move(op), operand, std::move(keys)};
  }

  std::string key;
  std::string target;
  std::string op;
  Operand operand;
  std::optional<KeyRange> range{};     ///< In place of `key`.
  std::optional<std::string> field{};  ///< In place of the whole value.
};

/// Runs `then` if every compare is true, and `otherwise` if not, atomically.
struct Transaction {
  std::vector<Compare> compare{};
  std::vector<Operation> then{};
  std::vector<Operation> otherwise{};
  std::string idempotency_key{};  ///< As in WriteOptions.
};

struct TransactionResult {
  bool succeeded = false;  ///< `then` ran.
  std::vector<bool> compared{};
  std::vector<OperationResult> results{};  ///< Of the branch that ran.
};

}  // namespace ouro::sdk
