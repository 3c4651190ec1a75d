// A value file and a pointer into it, as they are and with valid checksums. Each read must succeed
// or report corruption, and all ways to read a value must agree.
//
//   input: u8 size of the pointer | pointer | file
#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "engine/common/file_names.hpp"
#include "engine/table/table_format.hpp"
#include "engine/value/value_file.hpp"
#include "engine/value/value_scanner.hpp"
#include "engine/value/value_writer.hpp"
#include "sim/file_system.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace {

using namespace ouro;
using namespace ouro::engine;

constexpr std::uint64_t database_id = 0;
constexpr std::uint64_t number = 1;

void seal_chunks(std::string& file) {
  for (std::size_t at = table_header_size; at + chunk_overhead <= file.size();) {
    const std::string_view rest = std::string_view(file).substr(at);
    const std::size_t size = stored_chunk_size(rest);
    if (size > rest.size()) return;
    const std::size_t covered = size - sizeof(std::uint64_t);
    store_fixed(file.data() + at + covered,
                hash64(rest.substr(0, covered), table_seed(database_id, number) ^ at));
    at += size;
  }
}

template <class T>
bool is_intact(const Result<T>& result) {
  ouro::check(result || result.error().code == ErrorCode::corruption);
  return result.has_value();
}

bool verifies(const ValueFile& file, std::uint64_t step) {
  VerifyReport report;
  for (std::uint64_t offset = 0; offset < file.size();) {
    const Result<std::uint64_t> next = file.verify(offset, step, report);
    ouro::check(next && *next > offset);
    offset = *next;
  }
  return report.damage.empty();
}

void read_value(const TableStore& store, const ValueFile& file, const ValuePointer& pointer) {
  const Result<SharedBytes> whole = file.read(pointer, {}, ReadMode::blocking);
  ValueScanner scanner(store);
  const Result<std::string_view> scanned = scanner.read(pointer);
  ouro::check(is_intact(scanned) == is_intact(whole));
  if (whole) ouro::check(*scanned == whole->view());

  // Only relocation checks the size of each chunk in the pointer, on which slices rely.
  ValueWriter writer(store);
  const Result<std::string_view> moved = writer.relocate(pointer);
  for (const ByteSlice slice : {ByteSlice{1, 7}, {value_chunk_bytes - 1, 2}, {0, 5, true}}) {
    const Result<SharedBytes> part = file.read(pointer, slice, ReadMode::blocking);
    if (!is_intact(part) || !whole || !moved) continue;
    const std::string_view body = whole->view().substr(pointer.prefix_size);
    ouro::check(part->view().substr(pointer.head.size()) ==
                body.substr(slice.begin_in(body.size()), slice.size_in(body.size())));
  }

  if (!is_intact(moved)) return;
  ouro::check(writer.finish_file().has_value());
  const Result<std::string_view> copy = scanner.read(value_pointer(*moved));
  ouro::check(is_intact(copy) == whole.has_value());
  if (whole) ouro::check(*copy == whole->view());
}

void read_file(const std::string& bytes, const std::optional<ValuePointer>& pointer) {
  sim::FileSystem files;
  ouro::check(files.create_directory("db").has_value());
  ouro::check(files.create(value_path("db", number)).has_value());
  files.overwrite(value_path("db", number), bytes);
  Options options;
  options.memory_bytes = 1 << 16;
  TableStore store(options, files, database_id);
  store.directory = "db";
  store.next_number = [] { return number + 1; };
  const auto file = ValueFile::open(store, number);
  if (!file) return;
  ouro::check(verifies(**file, 50) == verifies(**file, UINT64_MAX));
  if (pointer && pointer->file == number) read_value(store, **file, *pointer);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0 || data[0] >= size) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::optional<ValuePointer> pointer = decode_value_pointer(input.substr(0, data[0]));
  std::string file(input.substr(data[0]));
  read_file(file, pointer);
  seal_chunks(file);
  read_file(file, pointer);
  return 0;
}
