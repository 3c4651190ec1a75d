#include "api/monitoring/documents/redaction_json.hpp"

#include "api/http/json_parts.hpp"
#include "base/base64.hpp"
#include "cluster/state/access_rules.hpp"
#include "kv/model/types/member_key.hpp"

#include <string>

namespace ouro::api {
namespace {

bool may_see_key(const Json& entry, const Caller& caller) {
  const std::string bucket = entry.value("bucket", "");
  Result<std::string> key = entry.value("key", "");
  if (entry.contains("key_base64"))
    key = decode_base64(entry.value("key_base64", ""), Base64::standard);
  if (!key) return false;
  // A member is content. The bucket may be gone, so the key's form decides instead of its type.
  if (const auto parts = kv::split_member_key(*key); parts && !parts->member.empty())
    return caller.may(Verb::read, bucket, parts->set);
  return caller.may(Verb::list, bucket, *key) || caller.may(Verb::read, bucket, *key);
}

}  // namespace

void hide_key_names(std::string_view name, NodeDocument& document, const Caller& caller) {
  const bool names_keys = name == "slow" || name == "hot-keys" || name == "anti-entropy";
  if (!names_keys || caller.may_bucket(Verb::read, cluster::all_buckets)) return;
  Json own = Json::parse(document.text, nullptr, false);
  if (!own.is_object()) return;
  const char* const list = name == "slow" ? "requests" : "keys";
  if (name != "anti-entropy" && own.contains(list))
    for (Json& entry : own[list]) {
      // Field names are content, and a query covers more keys than the one that its entry names.
      if (!caller.may_bucket(Verb::read, entry.value("bucket", "")) && entry.erase("fields") > 0)
        entry["redacted"] = true;
      if (may_see_key(entry, caller)) continue;
      entry.erase("key");
      entry.erase("key_base64");
      if (entry.contains("name")) entry["name"] = entry.value("bucket", "") + "/";
      entry["redacted"] = true;
    }
  if (own.contains("scrub") && own["scrub"].contains("findings"))
    for (Json& finding : own["scrub"]["findings"])
      finding = "replicas differ; only a user who may read all buckets sees the details";
  document.text = dump_json(own);
}

}  // namespace ouro::api
