// Valid inputs of dynamodb_fuzz.cpp.
#pragma once

#include "dynamodb/encoding.hpp"
#include "tests/api/dynamodb_samples.hpp"
#include "tests/dynamodb/literals.hpp"

#include <string>
#include <vector>

namespace ouro::dynamodb {

inline std::vector<std::string> dynamodb_corpus() {
  const std::string values = R"(","ExpressionAttributeValues":{":0":{"N":"1"},":1":{"NS":["2"]}}})";
  const std::string condition =
      "NOT (size(l) BETWEEN :0 AND n OR s IN (:1, m.k)) AND contains(s, :0) OR "
      "attribute_exists(l[2].k)";
  const std::string update =
      "SET l[7] = list_append(l, l[1]), n = if_not_exists(x, n) - :0 REMOVE l[0] ADD m.j :0 DELETE "
      "s :1";
  const char* const constants = R"(1,{"$NS":[2]})";
  const std::string is_a = R"({"p":{"ComparisonOperator":"EQ","AttributeValueList":[{"S":"a"}]}})";
  std::vector<std::string> corpus{
      R"({"ConditionExpression":")" + condition + values,
      R"({"UpdateExpression":")" + update + values,
      R"({"ProjectionExpression":"l[2].#k, l[0], m","ExpressionAttributeNames":{"#k":"k"}})",
      R"({"KeyConditionExpression":"p = :0 AND n < :1","ExpressionAttributeValues":)" +
          std::string(R"({":0":{"S":"a"},":1":{"N":"6"}}})"),
      R"({"AttributesToGet":["p"],"KeyConditions":)" + is_a + R"(,"QueryFilter":)" + is_a + "}",
      R"({"ConditionalOperator":"OR","Expected":{"x":{"Exists":false},"n":{"Value":{"N":"5"}}}})",
      R"({"AttributeUpdates":{"l":{"Action":"ADD","Value":{"L":[]}},"n":{"Action":"DELETE"}}})",
      R"({"Item":{"$":{"M":{"é":{"L":[{"N":"-1.5e20"},{"BS":["AA=="]},{"NULL":true}]}}}}})",
      R"({"$$a":{"$B":"AA=="},"b":[1e-20,{"$SS":["\n"]},false]})",
      encode_condition(*literals::expression("Condition", condition, constants)->condition),
      encode_update(*literals::expression("Update", update, constants)->update, {})};
  for (const auto& sample : api::ddb::sampled::samples()) corpus.push_back(sample.text);
  return corpus;
}

}  // namespace ouro::dynamodb
