// A cluster whose state stays as a configuration describes it, until a test says otherwise.
#pragma once

#include "base/feature.hpp"
#include "cluster/state/state_view.hpp"
#include "cluster/state/view.hpp"
#include "tests/support/catch.hpp"

#include <memory>
#include <utility>

namespace ouro::cluster {

/// The first view of a cluster, at a feature level at which nodes serve.
inline View first_view(const Settings& settings) {
  Result<State> state = found(settings);
  REQUIRE(state.has_value());
  state->feature_level = feature_level_base;
  return view_of(*state);
}

class FixedMetadata final : public Metadata {
 public:
  explicit FixedMetadata(View view) : view_(std::make_shared<const View>(std::move(view))) {}
  std::shared_ptr<const View> view() const override { return view_; }
  void set(View view) { view_ = std::make_shared<const View>(std::move(view)); }

 private:
  std::shared_ptr<const View> view_;
};

}  // namespace ouro::cluster
