// Reads key rows, receipts and claims as pending writes leave them, without blocking the loop.
#pragma once

#include "strong/leader/effects.hpp"
#include "strong/leader/journal.hpp"
#include "strong/leader/ownership.hpp"
#include "strong/model/index/index_catalog.hpp"
#include "strong/model/messages.hpp"

namespace ouro::strong {

struct SeenRows {
  ShardRead read{};
  Ticket ticket = 0;  ///< The last pending write among them; 0 if all are applied.
};

class KeyReader {
 public:
  KeyReader(Effects& effects, Journal& journal, const Ownership& ownership,
            const IndexCatalog& indexes)
      : effects_(effects), journal_(journal), ownership_(ownership), indexes_(indexes) {}

  /// Error would_block if the disk is needed, as it is for a range.
  Result<SeenRows> try_read(const ReadSet& reads) const;

  /// Calls `done` later. The caller holds the rows until then, so that they cannot change.
  void read(const ReadSet& reads, std::move_only_function<void(Result<SeenRows>)> done);

 private:
  void read_applied(ReadSet reads, std::move_only_function<void(Result<SeenRows>)> done);

  Effects& effects_;
  Journal& journal_;
  const Ownership& ownership_;
  const IndexCatalog& indexes_;
};

}  // namespace ouro::strong
