// The documents about what is asked for: /v1/slow and /v1/hot-keys.
//
// Pure.
#pragma once

#include "kv/flow/hot_keys.hpp"
#include "kv/flow/slow_requests.hpp"

#include <string>
#include <vector>

namespace ouro::api {

/// {"requests":[{"at","op","bucket","key" or "key_base64","time_us","outcome"}]}
std::string slow_json(const std::vector<kv::SlowRequest>& slow, bool with_fields);

/// {"keys":[{"name","bucket","key" or "key_base64","requests","error"}]}: estimates of about the
/// last two minutes; the true number is at most "error" less.
std::string hot_keys_json(const std::vector<kv::HotKeys::Entry>& hot);

}  // namespace ouro::api
