// Batches that run in order, and lists of literals.
#pragma once

#include "kv/model/batcher.hpp"
#include "kv/scan/lister.hpp"
#include "runtime/coroutine.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace ouro::api {

class OneByOne final : public kv::Batcher {
 public:
  Task<kv::Outcome<void>> run(std::vector<Task<void>> operations) override {
    if (refusal) co_return *refusal;
    for (Task<void>& operation : operations) co_await std::move(operation);
    co_return kv::Outcome<void>();
  }

  std::optional<kv::Failure> refusal;
};

class LiteralLister final : public kv::Lister {
 public:
  Task<kv::Outcome<kv::Listing>> list(kv::List request) override {
    asked.push_back(std::move(request));
    if (pages.empty()) co_return kv::Listing();
    kv::Outcome<kv::Listing> page = std::move(pages.front());
    pages.erase(pages.begin());
    co_return page;
  }

  std::vector<kv::List> asked;
  std::vector<kv::Outcome<kv::Listing>> pages;
};

}  // namespace ouro::api
