// The view that follows from the state of the metadata log.
#pragma once

#include "cluster/state/state.hpp"
#include "cluster/state/view.hpp"

namespace ouro::cluster {

/// `previous` lends its preference lists where the tables are the same. Pure.
View view_of(const State& state, const View* previous = nullptr);
/// A view for questions about replicas and holders. It has only one bucket of each class, so its
/// cost does not depend on their number.
View placement_view(const State& state);

/// The first state of a cluster that a configuration describes; its nodes are the founders. Errors
/// as found(Founding) has them.
Result<State> found(const Settings& settings);

}  // namespace ouro::cluster
