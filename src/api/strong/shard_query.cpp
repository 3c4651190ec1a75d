#include "api/data/shard_query.hpp"

#include "api/strong/strong_call.hpp"
#include "kv/model/index/index_schema.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {

ShardQuery::ShardQuery(const Services& services, const kv::KeyName& index)
    : services_(services),
      bucket_(index.bucket),
      view_(services.metadata.view()),
      definition_(cluster::find_index(view_->indexes(bucket_), index.key)) {}

std::string ShardQuery::key_prefix(const std::string& prefix) const {
  return definition_ != nullptr && definition_->prefix.starts_with(prefix) ? definition_->prefix
                                                                           : prefix;
}

std::vector<std::string> ShardQuery::caseless_paths() const {
  std::vector<std::string> paths;
  for (std::size_t i = 0; definition_ != nullptr && i < definition_->fields.size(); ++i)
    if (definition_->ignores_case(i)) paths.emplace_back(kv::path_of_field(definition_->fields[i]));
  return paths;
}

Task<Checked<kv::QueryPage>> ShardQuery::read(strong::IndexQuery page, Instant deadline) const {
  strong::Target target{bucket_, deadline};
  strong::Outcome<kv::QueryPage> matches =
      co_await services_.strong.query(std::move(target), std::move(page));
  if (!matches) co_return problem_of(matches.error());
  const std::shared_ptr<const cluster::View> now = services_.metadata.view();
  if (definition_ == nullptr || std::ranges::count(now->indexes(bucket_), definition_->id,
                                                   &cluster::IndexDefinition::id) == 0)
    co_return Problem(410, "cursor_too_old",
                      "the index was dropped or declared again during the query: start again");
  co_return *std::move(matches);
}

}  // namespace ouro::api
