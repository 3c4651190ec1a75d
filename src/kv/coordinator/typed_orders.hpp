// Checks a write against the type of its bucket.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/replica/local_write.hpp"
#include "kv/request.hpp"
#include "kv/wire/wire.hpp"

#include <memory>

namespace ouro::kv {

/// The parsed write; null if it is carried out like that of an ordinary value. Failures:
/// wrong_type, bad_context, bad_body, too_large, overflow.
Outcome<std::shared_ptr<const TypedWrite>> typed_write_of(const WriteOrder& order,
                                                          const cluster::BucketProperties& bucket);

}  // namespace ouro::kv
