// Calls the DynamoDB API as an AWS SDK does, for the workloads on tables.
#pragma once

#include "tests/consistency/rest_client.hpp"

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::consistency {

/// A request, which keeps its invocation id over all attempts, and its result.
struct SdkCall {
  SdkCall(std::string name, Json parameters)
      : operation(std::move(name)), request(std::move(parameters)) {}

  bool succeeded() const { return answered && error.empty(); }
  /// The HTTP request, without the fields that identify an attempt.
  RestRequest to(const std::string& bucket) const;

  std::string_view service = "DynamoDB";
  std::string operation;
  Json request;
  std::uint64_t invocation = 0;
  unsigned attempts = 0;
  bool in_doubt = false;  ///< An attempt had an unknown outcome, and may still be on its way.
  bool answered = false;  ///< With a status below 500.
  std::string error;      ///< The name of the exception.
  Json response;
};

/// The calls that it is given must outlive its tasks.
class SdkClient {
 public:
  explicit SdkClient(RestClient& client) : client_(client) {}

  /// Makes up to three more attempts, and loses some responses on purpose.
  /// If the cluster is `healthy`, it goes on, and running out of time is a violation.
  Task<void> send(SdkCall& call, bool healthy = false);
  /// Whether the call succeeded. An error other than the `expected` ones is a violation.
  bool check(const SdkCall& call, std::initializer_list<std::string_view> expected = {});

  /// Follows the pages of a Query or a Scan. Nothing if one failed; `call` is then that page.
  Task<std::optional<std::vector<Json>>> read_all(SdkCall& call, bool healthy);
  /// For a healthy cluster. Both end once the table and its indexes are active.
  Task<void> create_table(Json definition);
  Task<void> await_active(std::string table);

 private:
  Task<void> attempt(SdkCall& call);

  RestClient& client_;
};

/// For CreateTable, with the partition key `p`, a string, and the sort key `s`, a number.
Json table_definition(const std::string& name);
/// The same, with a stream of both images.
Json streamed_table_definition(const std::string& name);
Json item_key(const std::string& partition, std::uint64_t sort);
Json number_value(std::int64_t number);
std::int64_t number_of(const Json& value);
/// Of a response to DescribeTable: whether the table and its indexes are active.
bool is_active(const Json& response);

// They need a bucket with type=dynamodb.
std::unique_ptr<Workload> make_table_counter_workload(RestClient& client);
std::unique_ptr<Workload> make_table_index_workload(RestClient& client);
std::unique_ptr<Workload> make_table_lifecycle_workload(RestClient& client);

}  // namespace ouro::consistency
