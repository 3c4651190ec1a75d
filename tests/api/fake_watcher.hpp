// A feed of literals.
#pragma once

#include "kv/feed/watcher.hpp"
#include "runtime/coroutine.hpp"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::api {

/// What is told, call by call, shared with the test; then nothing.
struct Told {
  std::vector<kv::Changes> changes;
  std::vector<Instant> deadlines;
  std::size_t count = 0;
  bool woken = false;
  std::optional<kv::Failure> cursor_failure;
};

class LiteralFeed final : public kv::Feed {
 public:
  explicit LiteralFeed(std::shared_ptr<Told> told) : told_(std::move(told)) {}
  Task<kv::Changes> next(Instant deadline) override {
    told_->deadlines.push_back(deadline);
    const std::size_t at = told_->count++;
    co_return at < told_->changes.size() ? told_->changes[at] : kv::Changes();
  }
  void wake() override { told_->woken = true; }
  Task<kv::Outcome<std::string>> cursor(Instant) override {
    if (told_->cursor_failure) co_return *told_->cursor_failure;
    co_return "after" + std::to_string(told_->count);
  }

 private:
  std::shared_ptr<Told> told_;
};

class LiteralWatcher final : public kv::Watcher {
 public:
  Task<kv::Outcome<std::unique_ptr<kv::Feed>>> watch(kv::Watch request) override {
    asked = std::move(request);
    if (refusal) co_return *refusal;
    co_return std::unique_ptr<kv::Feed>(std::make_unique<LiteralFeed>(told));
  }

  std::optional<kv::Watch> asked;
  std::optional<kv::Failure> refusal;
  std::shared_ptr<Told> told = std::make_shared<Told>();
};

}  // namespace ouro::api
