// Responses in the format of the DynamoDB API. Pure code.
#pragma once

#include "api/http/respond.hpp"

#include <string>

namespace ouro::api {

/// A JSON document with its checksum, by which SDKs detect a truncated response.
HttpResponse aws_response(const Asked& asked, std::string document, unsigned status = 200);

/// The DynamoDB error that corresponds to `problem`. An unknown outcome is never a 4xx.
HttpResponse aws_problem_response(const Problem& problem, const Asked& asked);

/// Whether an SDK says that it has sent this request before.
bool is_aws_retry(const HttpHead& head);

/// Whether the operation that the request names changes nothing.
bool is_aws_read(const HttpHead& head);

}  // namespace ouro::api
