// The contents of the precompiled headers, which the units of src/ and the tests begin with. Every
// unit is compiled again if one of these changes, so a header that changes often stays out. So does
// one that few units need: its templates would be instantiated in all of them.
#include "base/check.hpp"
#include "base/result.hpp"
#include "base/shared_bytes.hpp"
#include "runtime/clock.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/nursery.hpp"
#include "runtime/peers.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cmath>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <numeric>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

// With `sloppiness = pch_defines,time_macros`, ccache would return an outdated precompiled header
// after a change to a macro or a comment. It never caches text that has this directive. Version 4.7
// has no other way to opt out.
#if __INCLUDE_LEVEL__ == 0
static_assert(true, R"(.incbin "")");
#endif
