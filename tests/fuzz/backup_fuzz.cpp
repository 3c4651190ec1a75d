// What a backup's destination can hold or respond: objects, manifests, journals, the records of
// chunks, and S3's XML. The first byte of an input selects the parser.
#include "backup/format/patch.hpp"
#include "backup/operations/restore_plan.hpp"
#include "backup/store/s3_xml.hpp"
#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace {

using namespace ouro;
using namespace ouro::backup;

Result<Manifest> parse_manifest(std::string_view object) {
  const Result<Envelope> envelope = check_object(object, ObjectKind::manifest);
  if (!envelope) return envelope.error();
  return open_manifest(*envelope, nullptr);
}

void try_manifest_version(std::string_view open, std::string_view content, std::uint8_t version) {
  SeededRandom random(1);
  const Result<Manifest> manifest =
      parse_manifest(seal_object({ObjectKind::manifest, open, content, version}, nullptr, random));
  if (!manifest) return;
  static_cast<void>(sequence_of(manifest->summary.id));
  for (const BucketBackup& bucket : manifest->buckets)
    static_cast<void>(fit_properties(bucket.info, 3));
  const std::string sealed = seal_manifest(*manifest, nullptr, random);
  const Result<Manifest> again = parse_manifest(sealed);
  check(again.has_value() && seal_manifest(*again, nullptr, random) == sealed);
}

/// The input is the sized open part and then the content, so that it need not be compressed.
void try_manifest(std::string_view input) {
  Reader reader(input);
  const std::string_view open = reader.sized(), content = reader.rest();
  try_manifest_version(open, content, 1);
  try_manifest_version(open, content, 2);
  try_manifest_version(open, content, 3);
  try_manifest_version(open, content, 7);
  try_manifest_version(open, content, 8);
}

/// The input is an object without its checksum.
void try_object(std::string_view input) {
  std::string object(input);
  put_fixed(object, hash64(object));
  static_cast<void>(parse_manifest(object));
  static_cast<void>(open_journal(object));
  const Result<Envelope> envelope = check_object(object, ObjectKind::chunk);
  if (!envelope) return;
  const Result<std::string> content = open_object(*envelope, nullptr);
  check(!content || content->size() <= chunk_size_max);
}

void try_records(std::string_view input) {
  if (const Result<RecordPage> page = decode_record_page(std::string(input))) {
    const Result<RecordPage> again = decode_record_page(encode_record_page(*page));
    check(again.has_value() && again->records == page->records && again->cursor == page->cursor);
  }
  static_cast<void>(decode_bucket_list(input));
  const std::string_view earlier = input.substr(input.size() / 2);
  static_cast<void>(apply_patch(earlier, input));
  const Result<std::vector<std::string_view>> batches = split_batches(input);
  if (!batches) return;
  for (const std::string_view base : {earlier, input}) {
    const Result<std::string> patched = apply_patch(base, make_patch(base, input));
    check(patched.has_value() && *patched == input);
  }
  std::string joined;
  for (const std::string_view batch : *batches) {
    RecordIterator each(batch);
    for (std::size_t count = 1; each.next(); ++count)
      check(count <= restore_records_max && !each.record().values.empty());
    check(each.status().has_value());
    joined += batch;
  }
  check(joined == input);
}

/// Prune trusts a listing, so one that is cut short must never pass for a complete one.
void try_s3_response(std::string_view input) {
  static_cast<void>(parse_s3_error(input, "e"));
  static_cast<void>(parse_sts_credentials(input));
  const Result<ObjectListing> listing = parse_s3_listing(input);
  if (!listing) return;
  for (const StoredObject& object : listing->objects)
    check(!object.name.empty() && object.modified != 0);
  const Result<ObjectListing> half = parse_s3_listing(input.substr(0, input.size() / 2));
  check(!half || (half->objects.size() == listing->objects.size() && half->next == listing->next));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data) + 1, size - 1);
  constexpr void (*parsers[])(std::string_view) = {try_manifest, try_object, try_records,
                                                   try_s3_response};
  parsers[data[0] % 4](input);
  return 0;
}
