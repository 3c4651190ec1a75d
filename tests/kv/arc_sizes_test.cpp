// How much lies in an arc is known without reading all of it.
#include "kv/storage/arc_sizes.hpp"
#include "tests/kv/transfer_steps.hpp"

namespace ouro::kv::arc_sizes_test {
namespace {

/// Keys evenly over the arc.
void spread(TransferHost& host, unsigned keys, std::size_t value) {
  const ring::Token width = ~ring::Token{0} / arc1.arc_count();
  for (unsigned i = 0; i < keys; ++i) {
    LocalWrite write = host.write_of(i, std::string(value, 'x'));
    write.data_key = data_key({ring::first_token(arc1.arc, arc1.arc_count()) + width / keys * i,
                               "bucket", 1, "key" + std::to_string(i)});
    REQUIRE(host.run(host.home().writer().coordinate(std::move(write))));
  }
}

std::uint64_t size_of(Transfer& t, std::size_t sample) {
  SizeByArc sizes;
  REQUIRE(add_size(sizes, t.a().db(), t.view(), arc1.arc, sample));
  return sizes[arc1];
}

TEST_CASE("a small arc is measured to the byte") {
  Transfer t;
  spread(t.a(), 50, 100);
  const std::uint64_t size = size_of(t, 1 << 20);
  CHECK(size > 50 * 100);
  CHECK(size < 50 * 200);
}

TEST_CASE("of a large arc a part tells the rest") {
  Transfer t;
  spread(t.a(), 400, 100);
  const std::uint64_t exact = size_of(t, 1 << 20);
  const std::uint64_t estimate = size_of(t, exact / 8);
  CHECK(estimate > exact * 8 / 10);
  CHECK(estimate < exact * 12 / 10);
}

TEST_CASE("keys that share a token do not stand for others") {
  Transfer t;
  for (unsigned i = 0; i < 100; ++i) {
    LocalWrite write = t.a().write_of(i, std::string(100, 'x'));
    write.data_key = data_key({ring::first_token(arc1.arc, arc1.arc_count()) + 5, "bucket", 1,
                               "user/" + std::to_string(i)});
    REQUIRE(t.a().run(t.a().home().writer().coordinate(std::move(write))));
  }
  t.a().put(7, "v");
  const std::uint64_t exact = size_of(t, 1 << 20);
  CHECK(size_of(t, exact / 4) <= exact);
}

class NothingKnown final : public cluster::Metadata {
 public:
  std::shared_ptr<const cluster::View> view() const override { return nullptr; }
};

TEST_CASE("a node that is asked before it was let in has nothing to tell") {
  Transfer t;
  const NothingKnown metadata;
  ArcSizes sizes({t.a().db(), t.a().lane(), t.a().world().loop(0), metadata, source_a});
  const Result<SizeReport> told = decode_report(t.a().run(sizes.answer()));
  REQUIRE(told);
  CHECK(told->bytes.empty());
}

TEST_CASE("sizes travel whole") {
  const SizeByArc sizes{{{1, 3, 256}, 5'000'000'000}, {{255, 5, 256}, 0}};
  const Result<SizeReport> read = decode_report(encode(sizes));
  REQUIRE(read);
  CHECK(read->bytes == sizes);
  Message cut = encode(sizes);
  cut.attachment[0] = cut.attachment[0].part(0, cut.attachment[0].size() - 1);
  CHECK_FALSE(decode_report(cut));
  CHECK_FALSE(decode_report(encode_sizes_request()));
}

TEST_CASE("key counts and rates are sent only to a node that asks for them") {
  Transfer t;
  const NothingKnown metadata;
  ArcSizes sizes({t.a().db(), t.a().lane(), t.a().world().loop(0), metadata, source_a});
  sizes.set_rate({1, 2});
  CHECK(t.a().run(sizes.answer(encode_sizes_request())).meta == "\x01");
  const Result<SizeReport> report =
      decode_report(t.a().run(sizes.answer(encode_report_request(true))));
  REQUIRE(report);
  CHECK(report->rate == cluster::TransferRate{1, 2});
}

}  // namespace
}  // namespace ouro::kv::arc_sizes_test
