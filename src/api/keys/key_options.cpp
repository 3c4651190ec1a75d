#include "api/keys/key_options.hpp"

#include "api/http/kind_remedy.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <string>
#include <vector>

namespace ouro::api {
namespace {

std::string_view advice_for(cluster::BucketType type) {
  switch (type) {
    case cluster::BucketType::document:
      return "a document is read with GET, and written with PUT or PATCH";
    case cluster::BucketType::counter:
      return "a counter is read with GET, and changed with POST KEY?add=N";
    case cluster::BucketType::set:
      return R"(a set is changed with PATCH and a body such as {"add":["a"],"remove":["b"]})";
    case cluster::BucketType::dynamodb:
      return "an item is read with GET, and written through the DynamoDB API";
    case cluster::BucketType::value:
      break;
  }
  return "a value is read with GET, and written with PUT";
}

/// The columns of KeyOption::ByKind.
constexpr std::array<BucketKind, 5> column_kinds{{{false, cluster::BucketType::value},
                                                  {false, cluster::BucketType::document},
                                                  {false, cluster::BucketType::counter},
                                                  {false, cluster::BucketType::set},
                                                  {true, cluster::BucketType::value}}};

/// Clients send Ouro-Type because one request can be valid for several types, such as a set's
/// patch.
bool has_expected_type(const KeyRequest& request, BucketKind kind) {
  const std::string_view expected = request.fields.bucket_type;
  if (expected.data() == nullptr || expected == cluster::name(kind.type)) return true;
  // A client that patches documents need not know which kind of bucket holds them.
  return kind.is_strong && request.verb == KeyVerb::patch && expected == "document";
}

/// The kinds of bucket that take the request as far as Ouro-Type and the `rows` go.
std::vector<BucketKind> kinds_that_take(const KeyRequest& request,
                                        std::span<const KeyOption> rows) {
  std::vector<BucketKind> kinds;
  for (std::size_t column = 0; column < column_kinds.size(); ++column) {
    const auto rejects = [&](const KeyOption& option) {
      return (option.verbs & verb_bit(request.verb)) != 0 &&
             option.support[column] > KeyOption::Support::ignored && uses_option(request, option);
    };
    if (has_expected_type(request, column_kinds[column]) && std::ranges::none_of(rows, rejects))
      kinds.push_back(column_kinds[column]);
  }
  return kinds;
}

/// Says that the bucket lacks `what`, and how to get one that takes the whole request. If no kind
/// does, the advice is for the `failed` rows alone.
std::string wrong_kind_text(std::string_view what, const KeyRequest& request,
                            const Services& services, std::span<const KeyOption> failed) {
  std::string text =
      fmt::format("{} is not supported by bucket {}, which has {}: {}", what, request.name.bucket,
                  property_of(request.kind), advice_for(request.kind.type));
  std::vector<BucketKind> kinds = kinds_that_take(request, key_options);
  if (kinds.empty()) kinds = kinds_that_take(request, failed);
  if (kinds.empty()) return text;
  text += ". The request needs a bucket with " + property_of(kinds.front());
  for (std::size_t i = 1; i < kinds.size(); ++i) text += " or " + property_of(kinds[i]);
  return text + "; " + kind_remedy(*services.metadata.view(), request.name.bucket, kinds);
}

std::optional<Problem> reject_or_warn(KeyRequest& request, const Services& services,
                                      const KeyOption& option, KeyOption::Support support) {
  using Support = KeyOption::Support;
  std::string name(option.name.empty() ? option.member : option.name);
  if (option.form == KeyOption::Form::header && !option.member.empty())
    name += fmt::format(" ({})", option.member);
  const std::string_view verb = key_options.at(static_cast<std::size_t>(request.verb)).member;
  const std::string bucket = request.kind.is_strong ? "a strong bucket"
                                                    : fmt::format("a bucket with type={}",
                                                                  cluster::name(request.kind.type));
  switch (support) {
    case Support::wrong_type:
      return Problem(409, "wrong_type", wrong_kind_text(name, request, services, {&option, 1}));
    case Support::cas_needs_strong:
      return Problem(400, "cas_needs_strong",
                     wrong_kind_text(name, request, services, {&option, 1}));
    case Support::bad_parameter:
      return bad_parameter(fmt::format("{} does not apply to {}: leave it out", name, bucket));
    case Support::bad_context:
      return Problem(400, "bad_context",
                     bucket + " has no contexts: send If-Match with the ETag that you read");
    case Support::unsupported_field:
      return Problem(
          400, "unsupported_field",
          fmt::format(
              "{} is not supported by {} in {}, so nothing was done: send the request without it",
              name, verb, bucket));
    default:
      request.warnings.push_back(
          fmt::format("{} does not apply to {}, and was ignored", name, verb));
      return std::nullopt;
  }
}

/// By verb and kind of bucket, one bit for each row that says anything but yes. Those are few.
constexpr auto restricting_rows = [] {
  std::array<std::array<std::uint64_t, 5>, 5> rows{};
  for (std::size_t verb = 0; verb < rows.size(); ++verb)
    for (std::size_t kind = 0; kind < rows[verb].size(); ++kind)
      for (std::size_t row = 0; row < key_options.size(); ++row)
        if ((key_options[row].verbs >> verb & 1U) != 0 &&
            key_options[row].support[kind] != KeyOption::Support::yes)
          rows[verb][kind] |= std::uint64_t{1} << row;
  return rows;
}();

}  // namespace

bool uses_option(const KeyRequest& request, const KeyOption& option) {
  if (option.field != nullptr) return (request.fields.*option.field).data() != nullptr;
  if (option.is_given != nullptr) return option.is_given(request);
  return option.form == KeyOption::Form::operation || request.parameter(option.name) != nullptr;
}

std::optional<Problem> check_options(KeyRequest& request, const Services& services) {
  if (!has_expected_type(request, request.kind))
    return Problem(409, "wrong_type",
                   wrong_kind_text("the type in the header Ouro-Type", request, services, {}));
  constexpr std::size_t strong_column = 4;
  static_assert(static_cast<std::size_t>(cluster::BucketType::set) + 1 == strong_column);
  const std::size_t kind =
      request.kind.is_strong ? strong_column : static_cast<std::size_t>(request.kind.type);
  std::uint64_t rows = restricting_rows[static_cast<std::size_t>(request.verb)].at(kind);
  for (; rows != 0; rows &= rows - 1) {
    const KeyOption& option = key_options[static_cast<std::size_t>(std::countr_zero(rows))];
    if (uses_option(request, option))
      if (auto problem = reject_or_warn(request, services, option, option.support[kind]))
        return problem;
  }
  return std::nullopt;
}

}  // namespace ouro::api
