// A table that consists of file metadata only, compacted by the real picker.
#pragma once

#include "base/check.hpp"
#include "base/coding.hpp"
#include "engine/compaction/compaction_picker.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ouro::engine {

/// Keys are numbers below `key_end`, and a file's bytes are spread evenly over its key range.
class TreeModel {
 public:
  static constexpr std::uint64_t key_end = std::uint64_t{1} << 50;

  struct Cost {
    double flushed = 0, merged = 0;  ///< Bytes written.
    double largest_merge = 0;        ///< Bytes read.
    double amplification() const { return 1 + merged / flushed; }
  };

  /// With `set_bytes`, writes overwrite a key set of that size at random. Otherwise all keys are
  /// new.
  explicit TreeModel(Options options, double set_bytes = 0)
      : options_(std::move(options)), set_density_(set_bytes / key_end) {}

  /// Adds a run with the keys [begin, end) to level 0.
  void flush(double bytes, std::uint64_t begin = 0, std::uint64_t end = key_end) {
    shape_[0].insert(shape_[0].begin(), make_file(0, {begin, end, bytes}));
    cost.flushed += bytes;
  }
  /// Fills an empty level with a run over all keys.
  void fill(unsigned level, double bytes) { insert(level, cut({{0, key_end, bytes}}, {})); }

  /// Runs one compaction. False if none is due.
  bool compact() {
    const auto plan = pick(shape_, options_);
    if (!plan) return false;
    std::vector<Extent> inputs = remove_inputs(*plan);
    std::ranges::sort(inputs, {}, &Extent::begin);
    const auto overlap = [](const Extent& a, const Extent& b) { return a.end > b.begin; };
    if (!plan->may_move || std::ranges::adjacent_find(inputs, overlap) != inputs.end()) {
      cost.largest_merge = std::max(cost.largest_merge, sum(inputs));
      inputs = cut(merge(inputs), plan->cuts);
      cost.merged += sum(inputs);
    }
    insert(plan->output_level, inputs);
    return true;
  }
  void settle() {
    while (compact()) {
    }
  }

  std::size_t level0_runs() const { return shape_[0].size(); }
  std::size_t files() const { return files_.size() - unused_.size(); }
  double bytes() const {
    double total = 0;
    for (const auto& level : shape_)
      for (const ShapeFile& file : level) total += static_cast<double>(file.meta->size);
    return total;
  }

  Cost cost;

 private:
  struct Extent {
    std::uint64_t begin, end;
    double bytes;
    double density() const { return bytes / static_cast<double>(end - begin); }
  };

  static std::string key(std::uint64_t number) {
    std::string text;
    put_big64(text, number);
    return text;
  }
  static std::uint64_t number_of(const std::string& text) {
    std::uint64_t number = 0;
    for (const char byte : text) number = number << 8 | static_cast<unsigned char>(byte);
    return number;
  }
  static double sum(const std::vector<Extent>& extents) {
    double total = 0;
    for (const Extent& extent : extents) total += extent.bytes;
    return total;
  }

  ShapeFile make_file(unsigned level, const Extent& extent) {
    if (unused_.empty()) unused_.push_back(&files_.emplace_back());
    FileMeta* const meta = unused_.back();
    unused_.pop_back();
    meta->number = by_number_.size();
    meta->level = level;
    meta->size = static_cast<std::uint64_t>(std::ceil(extent.bytes));
    meta->smallest = key(extent.begin);
    meta->largest = key(extent.end - 1);
    by_number_.push_back(meta);
    return {meta};
  }

  std::vector<ShapeFile>::iterator position(unsigned level, const std::string& smallest) {
    return std::partition_point(
        shape_[level].begin(), shape_[level].end(),
        [&](const ShapeFile& file) { return file.meta->largest < smallest; });
  }

  std::vector<Extent> remove_inputs(const CompactionPlan& plan) {
    std::vector<Extent> inputs;
    std::map<unsigned, std::vector<std::string>> keys;
    for (const std::uint64_t number : plan.inputs) {
      FileMeta* const meta = by_number_.at(number);
      inputs.push_back({number_of(meta->smallest), number_of(meta->largest) + 1,
                        static_cast<double>(meta->size)});
      keys[meta->level].push_back(meta->smallest);
      unused_.push_back(meta);
    }
    for (const auto& [level, smallest] : keys) {
      const auto first =
          level == 0 ? shape_[0].begin() : position(level, std::ranges::min(smallest));
      const auto last = first + std::ssize(smallest);
      for (auto file = first; file != last; ++file)
        ouro::check(std::ranges::binary_search(plan.inputs, file->meta->number));
      shape_[level].erase(first, last);
    }
    // Newer data must not pass older data.
    for (unsigned level = plan.level + 1; level < plan.output_level; ++level)
      ouro::check(shape_[level].empty());
    return inputs;
  }

  void insert(unsigned level, const std::vector<Extent>& run) {
    std::vector<ShapeFile> added;
    added.reserve(run.size());
    for (const Extent& extent : run) added.push_back(make_file(level, extent));
    const auto at = position(level, added.front().meta->smallest);
    ouro::check(at == shape_[level].end() || at->meta->smallest > added.back().meta->largest);
    shape_[level].insert(at, added.begin(), added.end());
  }

  /// The union of the inputs, as disjoint extents in order.
  std::vector<Extent> merge(const std::vector<Extent>& inputs) const {
    std::map<std::uint64_t, double> densities;  // from each key to the next
    for (const Extent& input : inputs) densities[input.begin] = densities[input.end] = 0;
    for (const Extent& input : inputs)
      for (auto at = densities.find(input.begin); at->first < input.end; ++at)
        at->second += input.density() * (set_density_ > 0 ? 1 - at->second / set_density_ : 1);
    std::vector<Extent> merged;
    for (auto at = densities.begin(), next = std::next(at); next != densities.end(); at = next++)
      if (at->second > 0)
        merged.push_back(
            {at->first, next->first, at->second * static_cast<double>(next->first - at->first)});
    return merged;
  }

  /// Divides a run into files.
  std::vector<Extent> cut(const std::vector<Extent>& run,
                          const std::vector<std::string>& cuts) const {
    const auto file_bytes = static_cast<double>(options_.table_file_bytes);
    std::vector<Extent> outputs;
    auto next_cut = cuts.begin();
    for (const Extent& extent : run)
      for (std::uint64_t at = extent.begin; at < extent.end; at = outputs.back().end) {
        bool begins = outputs.empty() || outputs.back().bytes >= file_bytes;
        for (; next_cut != cuts.end() && number_of(*next_cut) <= at; ++next_cut) begins = true;
        if (begins) outputs.push_back({at, at, 0});
        Extent& output = outputs.back();
        const double keys =
            std::min<double>((file_bytes + 100 - output.bytes) / extent.density(), key_end);
        output.end = std::min(extent.end, at + 1 + static_cast<std::uint64_t>(keys));
        if (next_cut != cuts.end()) output.end = std::min(output.end, number_of(*next_cut));
        output.bytes += extent.density() * static_cast<double>(output.end - at);
      }
    return outputs;
  }

  const Options options_;
  const double set_density_;
  TableShape shape_;
  std::deque<FileMeta> files_;
  std::vector<FileMeta*> unused_, by_number_;
};

}  // namespace ouro::engine
