#include "api/dynamodb/item_response.hpp"

#include "api/dynamodb/json_output.hpp"
#include "dynamodb/stored.hpp"
#include "dynamodb/wire.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::api::ddb {
namespace {

/// Writes one response. Borrows the request.
class ItemResponse {
 public:
  explicit ItemResponse(const ItemRequest& request) : request_(request) {}

  Expected<std::string> write() && {
    if (!request_.reads())
      append_writes();
    else if (request_.form == Form::single)
      append_get(request_.actions.front());
    else if (request_.form == Form::transaction)
      append_transact_get();
    else
      append_batch_get();
    if (request_.capacity != CapacityDetail::none) append_capacity();
    if (corrupt_) return corrupt_item();
    if (request_.form == Form::transaction && read_size_ > transaction_size_max)
      return transaction_too_large();
    if (request_.form == Form::transaction && out_.size() > items_json_size_max)
      return transaction_response_too_large();
    out_ += '}';
    return std::move(out_);
  }

 private:
  using Form = ItemRequest::Form;
  /// JSON arrays that are still open, by table.
  using Lists = std::map<std::string, std::string>;

  static std::string& list_of(Lists& lists, const ItemAction& action) {
    const std::string name = action.group ? action.group.name() : action.table_name;
    return lists.try_emplace(name, "[").first->second;
  }

  void append_lists(std::string_view name, const Lists& lists) {
    begin_member(out_, name) += '{';
    for (const auto& [table, list] : lists) begin_member(out_, table).append(list) += ']';
    out_ += '}';
  }

  /// Empty if the leader returned none.
  dynamodb::Item returned_item(const ItemAction& action) {
    if (action.result.value.bytes.empty()) return {};
    std::optional<dynamodb::Item> item = dynamodb::from_stored(action.result.value.bytes);
    corrupt_ = corrupt_ || !item;
    return std::move(item).value_or(dynamodb::Item());
  }

  void append_returned(std::string_view name, const ItemAction& action) {
    const std::string_view stored = action.result.value.bytes;
    if (stored.empty()) return;
    out_.reserve(2 * stored.size());
    if (!dynamodb::append_stored_as_wire(begin_member(out_, name), stored)) corrupt_ = true;
  }

  static void append_projected(std::string& out, const dynamodb::Item& item,
                               const dynamodb::Expressions& expressions) {
    if (expressions.projection)
      dynamodb::append_wire(out, dynamodb::project(*expressions.projection, item));
    else
      dynamodb::append_wire(out, item);
  }

  void charge(const ItemAction& action, double units) {
    if (request_.capacity == CapacityDetail::none) return;
    capacity_[action.table_name].add(request_.form == Form::transaction ? 2 * units : units);
  }

  void append_get(const ItemAction& action) {
    if (request_.form == Form::single && request_.capacity == CapacityDetail::none &&
        !action.expressions.projection)
      return append_returned("Item", action);
    const dynamodb::Item item = returned_item(action);
    const std::size_t size = dynamodb::size_of(item);
    read_size_ += size;
    charge(action, read_units(size, action.consistent));
    if (!item.empty()) append_projected(begin_member(out_, "Item"), item, action.expressions);
  }

  void append_transact_get() {
    begin_member(out_, "Responses") += '[';
    for (const ItemAction& action : request_.actions) {
      if (out_.size() > items_json_size_max) return;
      begin_element(out_) += '{';
      append_get(action);
      out_ += '}';
    }
    out_ += ']';
  }

  /// Appends the item to `list`. False if its key remains unprocessed.
  bool take_batch_item(const ItemAction& action, const ItemAction& first, std::string& list) {
    if (action.failure || read_size_ > batch_read_size_max || list.size() > items_json_size_max)
      return false;
    const dynamodb::Item item = returned_item(action);
    const std::size_t size = dynamodb::size_of(item);
    read_size_ += size;
    if (read_size_ > batch_read_size_max) return false;
    charge(action, read_units(size, action.consistent));
    if (!item.empty()) append_projected(begin_element(list), item, first.expressions);
    return true;
  }

  void append_batch_get() {
    std::string unprocessed = "{";
    begin_member(out_, "Responses") += '{';
    for (auto at = request_.actions.begin(), end = request_.actions.end(); at != end;) {
      const ItemAction& first = *at;
      std::string keys = "[";
      begin_member(out_, first.group.name()) += '[';
      for (; at != end && at->group.quoted_name() == first.group.quoted_name(); ++at)
        if (!take_batch_item(*at, first, out_)) begin_element(keys) += at->entry.text();
      out_ += ']';
      if (keys == "[") continue;
      keys += ']';
      begin_member(unprocessed, first.group.name()) += '{';
      for (const dynamodb::Json member : first.group)
        begin_member(unprocessed, member.name()) += member.name() == "Keys" ? keys : member.text();
      unprocessed += '}';
    }
    begin_member(out_ += '}', "UnprocessedKeys").append(unprocessed) += '}';
  }

  void append_writes() {
    Lists unprocessed;
    for (const ItemAction& action : request_.actions) {
      if (action.failure)
        begin_element(list_of(unprocessed, action)) += action.entry.text();
      else if (request_.replayed)
        charge(action, read_units(dynamodb::size_of(action.item), true));
      else
        append_write(action);
    }
    if (request_.form == Form::batch) append_lists("UnprocessedItems", unprocessed);
    if (request_.collection_metrics) append_collections();
  }

  void append_write(const ItemAction& action) {
    charge(action, write_units(std::max(action.result.size_before, action.result.size_after)));
    if (!request_.counts_index_writes()) return append_returned("Attributes", action);
    const dynamodb::Item before = returned_item(action);
    dynamodb::Item attributes;
    const dynamodb::Item after =
        item_after(action, before, action.returns == Returns::updated_new ? &attributes : nullptr);
    capacity_[action.table_name].add_index_writes(*action.table, before, after);
    if (action.returns == Returns::all_old) attributes = before;
    if (action.returns == Returns::all_new) attributes = after;
    if (action.returns == Returns::updated_old)
      attributes = dynamodb::project(dynamodb::updated_paths(*action.expressions.update), before);
    if (!attributes.empty()) dynamodb::append_wire(begin_member(out_, "Attributes"), attributes);
  }

  dynamodb::Item item_after(const ItemAction& action, const dynamodb::Item& before,
                            dynamodb::Item* written) {
    if (action.result.size_after == 0) return {};
    if (!action.expressions.update) return action.item;
    dynamodb::Result<dynamodb::Item> after = dynamodb::apply_update(
        *action.expressions.update, before.empty() ? action.item : before, written);
    corrupt_ = corrupt_ || !after;
    return after ? *std::move(after) : dynamodb::Item();
  }

  static std::string collection_json(const ItemAction& action) {
    dynamodb::Item key;
    const dynamodb::KeySchema partition{.attributes = {action.table->key.partition().front()}};
    dynamodb::copy_key_attributes(partition, action.item, key);
    std::string json = "{";
    dynamodb::append_wire(begin_member(json, "ItemCollectionKey"), key);
    if (action.collection_bytes) {
      const std::uint64_t gibibytes = *action.collection_bytes >> 30;
      begin_member(json, "SizeEstimateRangeGB") +=
          '[' + std::to_string(gibibytes) + ".0," + std::to_string(gibibytes + 1) + ".0]";
    }
    return json + '}';
  }

  void append_collections() {
    Lists lists;
    std::set<std::string> seen;
    for (const ItemAction& action : request_.actions) {
      if (!reports_collection(request_, action)) continue;
      const std::string json = collection_json(action);
      if (request_.form == Form::single)
        begin_member(out_, "ItemCollectionMetrics") += json;
      else if (seen.insert(action.table_name + json).second)
        begin_element(list_of(lists, action)) += json;
    }
    if (!lists.empty()) append_lists("ItemCollectionMetrics", lists);
  }

  void append_capacity() {
    begin_member(out_, "ConsumedCapacity");
    if (request_.form == Form::single) {
      const auto& [table, units] = *capacity_.begin();
      return units.append(out_, table, request_.capacity);
    }
    std::string_view alias;
    if (request_.form == Form::transaction)
      alias = request_.reads() || request_.replayed ? "ReadCapacityUnits" : "WriteCapacityUnits";
    out_ += '[';
    for (const auto& [table, units] : capacity_)
      units.append(begin_element(out_), table, request_.capacity, alias);
    out_ += ']';
  }

  const ItemRequest& request_;
  std::string out_ = "{";
  std::map<std::string_view, ConsumedCapacity> capacity_;
  std::size_t read_size_ = 0;
  bool corrupt_ = false;
};

}  // namespace

bool reports_collection(const ItemRequest& request, const ItemAction& action) {
  return request.collection_metrics && action.writes() && !action.failure &&
         std::ranges::any_of(action.table->indexes, &cluster::TableIndex::local);
}

Expected<std::string> item_response(const ItemRequest& request) {
  return ItemResponse(request).write();
}

}  // namespace ouro::api::ddb
