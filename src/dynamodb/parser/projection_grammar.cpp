// projection = path {"," path}
#include "dynamodb/parser/grammar.hpp"

#include <algorithm>
#include <utility>

namespace ouro::dynamodb {

Projection read_projection(Scanner& in) {
  Projection projection;
  do {
    projection.paths.push_back(in.path());
  } while (in.accept(","));
  if (auto collision = find_collision(projection.paths)) in.reject(std::move(*collision));
  std::ranges::sort(projection.paths);
  return projection;
}

}  // namespace ouro::dynamodb
