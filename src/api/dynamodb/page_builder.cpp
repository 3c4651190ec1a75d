#include "api/dynamodb/page_builder.hpp"

#include "api/dynamodb/index_projection.hpp"
#include "api/dynamodb/json_output.hpp"
#include "base/check.hpp"
#include "dynamodb/stored.hpp"
#include "dynamodb/wire.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api::ddb {
namespace {

constexpr std::size_t first_read_items = 256;
constexpr std::size_t read_items_max = 1000;

/// Whether a Query admits no key after this one. In an index, several items can share a key.
bool is_last_possible(const PageRequest& request, const PagePlan& plan, const dynamodb::Item& key) {
  if (plan.index != nullptr || !request.expressions.key_condition) return false;
  if (plan.table->key.sort().empty()) return true;
  const dynamodb::Result<std::string> position =
      dynamodb::encode_key(plan.table->name, plan.table->key, key);
  if (!position) return false;
  return request.reverse ? *position == plan.span.start : *position + '\0' == plan.span.end;
}

}  // namespace

PageBuilder::PageBuilder(const PageRequest& request, const PagePlan& plan)
    : request_(request), plan_(plan) {
  if (request.select != PageRequest::Select::count) begin_member(out_, "Items") += '[';
}

std::size_t PageBuilder::wanted() const {
  const std::size_t fitting =
      size_ == 0 ? first_read_items : (page_size_max - size_) * examined_ / size_ + 1;
  return std::min({request_.limit - examined_, fitting, read_items_max});
}

std::size_t PageBuilder::wanted_bytes() const {
  // A listing also counts keys and the syntax of JSON.
  constexpr std::size_t item_margin = 256;
  const std::size_t room = page_size_max - size_;
  return room + room / 8 + wanted() * item_margin;
}

bool PageBuilder::add(std::string_view stored, std::size_t whole_size) {
  check(!full());
  const std::optional<std::size_t> size = examine(stored);
  if (!size) return false;
  ++examined_;
  size_ += *size;
  stored_size_ += std::max(stored.size(), whole_size);
  if (examined_ < request_.limit && size_ < page_size_max && stored_size_ < page_stored_size_max)
    return true;
  return end_after(stored);
}

bool PageBuilder::end_after(std::string_view stored) {
  const std::optional<dynamodb::Item> last = dynamodb::from_stored(stored);
  if (!last) return false;
  full_ = true;
  dynamodb::Item key = position_key(plan_, *last);
  if (!is_last_possible(request_, plan_, key)) last_key_ = std::move(key);
  return true;
}

std::optional<std::size_t> PageBuilder::examine(std::string_view stored) {
  const std::optional<dynamodb::Condition>& filter = request_.expressions.filter;
  const bool is_partial = plan_.index != nullptr && !plan_.fetches &&
                          plan_.index->projection != cluster::ProjectionType::all;
  if (!filter && !is_partial && request_.select <= PageRequest::Select::projected) {
    std::size_t size = 0;
    if (!dynamodb::append_stored_as_wire(begin_element(out_), stored, &size)) return std::nullopt;
    ++matched_;
    return size;
  }
  std::optional<dynamodb::Item> item = dynamodb::from_stored(stored);
  if (!item) return std::nullopt;
  if (is_partial) item = index_entry(*plan_.table, *plan_.index, *std::move(item));
  if (!filter || dynamodb::matches(*filter, *item)) append_item(*item);
  return dynamodb::size_of(*item);
}

void PageBuilder::append_item(const dynamodb::Item& item) {
  ++matched_;
  if (request_.select == PageRequest::Select::count) return;
  begin_element(out_);
  if (request_.expressions.projection)
    dynamodb::append_wire(out_, dynamodb::project(*request_.expressions.projection, item));
  else if (request_.select == PageRequest::Select::projected && plan_.fetches)
    dynamodb::append_wire(out_, index_entry(*plan_.table, *plan_.index, item));
  else
    dynamodb::append_wire(out_, item);
}

std::string PageBuilder::finish() && {
  if (request_.select != PageRequest::Select::count) out_ += ']';
  begin_member(out_, "Count") += std::to_string(matched_);
  begin_member(out_, "ScannedCount") += std::to_string(examined_);
  if (last_key_) dynamodb::append_wire(begin_member(out_, "LastEvaluatedKey"), *last_key_);
  if (request_.capacity != CapacityDetail::none) {
    ConsumedCapacity capacity;
    capacity.add(read_units(size_, request_.consistent), plan_.index);
    capacity.append(begin_member(out_, "ConsumedCapacity"), request_.table_name, request_.capacity);
  }
  out_ += '}';
  return std::move(out_);
}

}  // namespace ouro::api::ddb
