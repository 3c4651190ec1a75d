// Valid inputs for backup_fuzz.cpp, from which fuzzing starts.
#pragma once

#include "backup/format/patch.hpp"
#include "backup/operations/restore_plan.hpp"
#include "base/coding.hpp"

#include <string>
#include <vector>

namespace ouro::backup {

inline std::vector<std::string> backup_corpus() {
  SeededRandom random(1);
  Manifest manifest{{make_backup_id(1, 1'800'000'000'000'000, 2), 7, 1, 2}, 6, "{}"};
  manifest.summary.missed = {"n3"};
  manifest.buckets = {{{"a", true, false, 3, R"({"n":5,"w":4})"},
                       {{{0, 9}, 4, 5, {{sha256("x"), {sha256("p")}, {1, 2, 3}}}}}},
                      {{"s", true, true, 4, R"({"value_max":1})"}, {{{}, 1, 2, {{sha256("y")}}}}}};
  manifest.summary.founding = 8;
  count_totals(manifest);
  const std::string sealed = seal_manifest(manifest, nullptr, random);
  const Envelope envelope = *check_object(sealed, ObjectKind::manifest);
  std::string parts(1, '\0');
  put_sized(parts, envelope.open);
  parts += *open_object(envelope, nullptr);

  std::string records;
  append_record(records, {"key", {{"text/plain", "", 5, "new"}, {"a/b", "\1m\1v", 0, ""}}});
  append_record(records, {"\xff", {{"", "", 0, "value"}}});
  const std::string patch = make_patch("", records);
  const std::string listing =
      "\3<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t&amp;"
      "</NextContinuationToken><Contents><Key>chunks/1f/1f2e</Key><LastModified>"
      "2026-12-25T23:33:30.000Z</LastModified></Contents></ListBucketResult>";
  std::vector<std::string> inputs{
      parts,
      "\2" + records,
      "\2" + patch,
      "\2" + encode_record_page({"cursor", 9, {"n3"}, records}),
      listing,
      "\3<?xml version=\"1.0\"?><Error><Code>SlowDown</Code><Message>Wait</Message></Error>"};
  for (const std::string& object : {sealed, seal_journal({"id", 1, {2, 3}, 4, 5}, random),
                                    seal_object({ObjectKind::chunk, {}, records}, nullptr, random)})
    inputs.push_back("\1" + object.substr(0, object.size() - sizeof(std::uint64_t)));
  return inputs;
}

}  // namespace ouro::backup
