// The parts of batches and transactions.
#pragma once

#include <ouro/sdk/value.hpp>

#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::sdk {

/// The server rejects an option that does not apply to the operation.
struct Operation {
  enum class Kind : std::uint8_t { get, put, remove, add, append };

  static Operation get(std::string key) { return {Kind::get, std::move(key)}; }
  static Operation put(std::string key, std::string value, WriteOptions options = {}) {
    return {Kind::put, std::move(key), std::move(value), 0, std::move(options)};
  }
  static Operation remove(std::string key, WriteOptions options = {}) {
    return {Kind::remove, std::move(key), {}, 0, std::move(options)};
  }
  /// Transactions only.
  static Operation add(std::string key, std::int64_t amount) {
    return {Kind::add, std::move(key), {}, amount};
  }
  /// Transactions only.
  static Operation append(std::string key, std::string value) {
    return {Kind::append, std::move(key), std::move(value)};
  }

  Kind kind = Kind::get;
  std::string key{};
  std::string value{};
  std::int64_t amount = 0;
  WriteOptions options{};
};

struct OperationResult {
  unsigned status = 0;          ///< As of the single request; 404 if the key does not exist.
  std::vector<Value> values{};  ///< Of a get, or the sum of an add.
  std::string etag{};
  std::string context{};
};

/// A condition of a transaction. `op` is "==" or "!=", and for numbers also "<", "<=", ">" or ">=".
struct Compare {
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

  std::string key;
  std::string target;
  std::string op;
  std::variant<bool, std::int64_t, std::string> operand;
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
