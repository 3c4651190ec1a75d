// The location of tests/golden.
#pragma once

namespace ouro::engine {

/// An absolute path. Its definition is generated and compiled by itself, so that the objects of the
/// tests do not depend on the folder of the clone.
extern const char* const golden_root;

}  // namespace ouro::engine
