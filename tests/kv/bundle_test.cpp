#include "kv/wire/bundle.hpp"

#include "tests/support/catch.hpp"

#include <string>

namespace ouro::kv::bundle_test {
namespace {

Message message(std::uint16_t kind, std::string meta, std::string attached) {
  Message message;
  message.kind = kind;
  message.meta = std::move(meta);
  if (!attached.empty()) message.attachment.emplace_back(std::move(attached));
  return message;
}

Message bundle(BundleKind kind, const std::vector<Message>& parts) {
  Packer packer(kind, parts.size());
  for (const Message& part : parts) packer.add(part);
  return packer.take();
}

/// As it arrives: with one piece at most.
Message sent(Message message) {
  std::string bytes;
  for (const SharedBytes& piece : message.attachment) bytes.append(piece.view());
  message.attachment.clear();
  if (!bytes.empty()) message.attachment.emplace_back(std::move(bytes));
  return message;
}

TEST_CASE("a bundle's messages arrive as they were sent, in their order") {
  const std::vector<Message> parts{message(1, "one", "value"), message(3, "", ""),
                                   message(1, "three", std::string(5000, 'x'))};
  const Message received = sent(bundle(BundleKind::together, parts));
  const auto read = unbundle(BundleKind::together, received);
  REQUIRE(read.has_value());
  REQUIRE(read->size() == parts.size());
  for (std::size_t i = 0; i < parts.size(); ++i) {
    CHECK((*read)[i].kind == parts[i].kind);
    CHECK((*read)[i].meta == parts[i].meta);
    CHECK((*read)[i].attachment_size == parts[i].attachment_size());
  }
  CHECK((*read)[0].attachment().view() == "value");
  CHECK((*read)[2].attachment().view() == std::string(5000, 'x'));
  CHECK(unbundle(BundleKind::answers, bundle(BundleKind::answers, {}))->empty());
}

TEST_CASE("what is no bundle is refused, wherever it was cut or changed") {
  const Message whole =
      sent(bundle(BundleKind::together, {message(1, "one", "value"), message(1, "two", "")}));
  CHECK_FALSE(unbundle(BundleKind::answers, whole).has_value());
  for (std::size_t size = 0; size < whole.meta.size(); ++size) {
    Message cut = whole;
    cut.meta.resize(size);
    CHECK_FALSE(unbundle(BundleKind::together, cut).has_value());
  }
  Message more = whole;
  more.attachment = {SharedBytes(std::string("value and more"))};
  CHECK_FALSE(unbundle(BundleKind::together, more).has_value());
  more.attachment.clear();
  CHECK_FALSE(unbundle(BundleKind::together, more).has_value());
  more = whole;
  more.meta.front() = '\x7f';
  CHECK_FALSE(unbundle(BundleKind::together, more).has_value());
}

}  // namespace
}  // namespace ouro::kv::bundle_test
