// A write of a document or a counter, from its request to the entries that it stores.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/model/object.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/time_estimate.hpp"
#include "kv/model/types/counter.hpp"
#include "kv/model/types/document.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace ouro::kv {

/// Any write of a counter, or a PUT or PATCH of a document. The delete of a document and the writes
/// of a set's members are those of ordinary values.
struct TypedWrite {
  std::variant<DocumentPatch, CounterUpdate> change;
  bool keeps_expiry = false;  ///< If the key has a value.
};

/// RequestId::content of any request. `write` is null unless it is a typed write.
std::uint64_t request_content(const TypedWrite* write, const Sibling& request);

/// What the response to a typed write says of the key.
struct TypedResult {
  std::string etag;
  std::string sum;  ///< As Written::sum.
};

/// One typed write over the entries of its key. Borrows its arguments.
class TypedWriter {
 public:
  /// `request` has the idempotency key, the metadata and the body of the write.
  TypedWriter(const TypedWrite& write, const Sibling& request, const std::vector<Sibling>& live,
              const TimeSpan& time);

  /// As kv::find_earlier().
  std::optional<EarlierWrite> find_earlier() const;

  /// As kv::birth_floor(), for the request's session.
  BirthFloor birth_floor() const;

  /// The request must have its stamp and expiry by now. The entries get consecutive dots from
  /// `writer.dot` on. Error invalid_argument: the document would be too large, or the counter would
  /// overflow.
  Result<Replacement> apply(const CounterWriter& writer);

  /// `live` are the key's entries after apply(), or the same as before after a retry.
  TypedResult result(const std::vector<Sibling>& live) const;

 private:
  Result<Replacement> write_document(const DocumentPatch& patch, const CounterWriter& writer) const;
  Result<Replacement> write_counter(const CounterState& counter, const CounterWriter& writer);

  const TypedWrite& write_;
  const Sibling& request_;
  const std::vector<Sibling>& live_;
  TimeSpan time_;
  std::optional<CounterState> counter_;
  CounterValue sum_ = 0;
};

}  // namespace ouro::kv
