#include <ouro/sdk/outcome.hpp>

namespace ouro::sdk {

std::string to_string(const Failure& failure) {
  return (failure.outcome_unknown() ? "outcome unknown: " : "not applied: ") + failure.code + ": " +
         failure.message;
}

void throw_exception_from_error(const Failure& failure, const boost::source_location&) {
  if (failure.outcome_unknown()) throw OutcomeUnknown(failure);
  throw NotApplied(failure);
}

}  // namespace ouro::sdk
