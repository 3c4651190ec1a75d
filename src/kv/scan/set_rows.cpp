#include "kv/scan/set_rows.hpp"

#include "kv/model/storage_key.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/storage/names.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

class FirstMembers final : public engine::Iterator {
 public:
  FirstMembers(std::unique_ptr<engine::Iterator> rows, SetRows layout)
      : rows_(std::move(rows)), layout_(std::move(layout)) {}

  void seek(std::string_view key) override { rows_->seek(key); }
  void seek_to_first() override { rows_->seek_to_first(); }
  // A step is cheaper than a seek, and enough for a set with one member.
  void next() override {
    set_ = layout_.set_of(rows_->key());
    rows_->next();
    if (!set_.empty() && rows_->valid() && rows_->key().starts_with(set_))
      rows_->seek(prefix_end(set_));
  }
  bool valid() const override { return rows_->valid(); }
  std::string_view key() const override { return rows_->key(); }
  std::string_view value() const override { return rows_->value(); }
  Status status() const override { return rows_->status(); }

 private:
  std::unique_ptr<engine::Iterator> rows_;
  SetRows layout_;
  std::string set_;
};

}  // namespace

SetRows SetRows::in_data(std::string_view bucket, std::uint64_t generation) {
  SetRows layout;
  layout.token_size_ = sizeof(ring::Token);
  layout.bucket_ = data_key_prefix(0, bucket, generation).substr(layout.token_size_);
  return layout;
}

SetRows SetRows::in_names(std::string_view bucket, std::uint64_t generation) {
  SetRows layout;
  layout.bucket_ = names_prefix(bucket, generation);
  return layout;
}

std::string_view SetRows::set_of(std::string_view row) const {
  if (row.size() < token_size_ || !row.substr(token_size_).starts_with(bucket_)) return {};
  const std::size_t terminator = row.find(name_terminator, token_size_ + bucket_.size());
  return terminator == std::string_view::npos ? std::string_view() : row.substr(0, terminator + 1);
}

std::unique_ptr<engine::Iterator> first_members(std::unique_ptr<engine::Iterator> rows,
                                                SetRows layout) {
  return std::make_unique<FirstMembers>(std::move(rows), std::move(layout));
}

SetCandidates group_by_set(const SetRows& layout, const std::vector<SetCandidate>& members,
                           std::string end, bool backwards) {
  std::vector<SetCandidate> sets;
  const std::string at_end(layout.set_of(end));
  // A replica that reads backwards may have begun inside this set, at a row that others skipped.
  if (backwards && !at_end.empty()) sets.push_back({at_end, false});
  // Only the smallest row of a set counts, because no replica has skipped it.
  for (const SetCandidate& member : members) {
    const std::string_view set = layout.set_of(member.row);
    if (!set.empty() && (sets.empty() || sets.back().row != set))
      sets.push_back({std::string(set), member.exists});
  }
  if (backwards) std::ranges::reverse(sets);
  if (at_end.empty()) return {std::move(sets), std::move(end)};
  const bool passed = !backwards && !sets.empty() && sets.back().row == at_end;
  return {std::move(sets), passed ? prefix_end(at_end) : at_end};
}

}  // namespace ouro::kv
