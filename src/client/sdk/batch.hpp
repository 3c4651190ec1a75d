// Runs any number of operations as batch requests, and retries each operation by itself.
#pragma once

#include <ouro/sdk/operation.hpp>
#include <ouro/sdk/outcome.hpp>

#include <string>
#include <vector>

namespace ouro::sdk {

class Transport;

/// See Bucket::batch(). After a request has failed as a whole, the remaining operations are not
/// sent.
std::vector<Outcome<OperationResult>> run_batch(Transport& transport, const std::string& bucket,
                                                const std::vector<Operation>& operations);

}  // namespace ouro::sdk
