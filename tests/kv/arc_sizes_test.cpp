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
  const Result<ArcSample> read = sample_arc(t.a().db(), t.view(), arc1.arc, sample);
  REQUIRE(read);
  return extrapolate({*read}).bytes[arc1];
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

TEST_CASE("an arc is extrapolated even if one value fills the sample") {
  Transfer t;
  spread(t.a(), 200, 2000);
  const std::uint64_t exact = size_of(t, 1 << 20);
  for (const std::size_t sample : {100U, 2000U}) {
    CHECK(size_of(t, sample) > exact * 9 / 10);
    CHECK(size_of(t, sample) < exact * 11 / 10);
  }
}

TEST_CASE("samples of one value each are pooled among arcs with the same families") {
  std::vector<ArcSample> samples;
  for (ring::Arc arc = 0; arc < 32; ++arc) {
    const ArcId id{arc, 3, 64};
    samples.push_back({{{id, 1000}}, {{id, 1}}, 1, (arc % 2 == 0 ? 1.0 : 15.0) / 1024});
  }
  const ArcId large{0, 3, 64}, other{32, 5, 64}, whole{33, 3, 64};
  samples.push_back({{{other, 500}}, {{other, 50}}, 50, 0.5});
  samples.push_back({{{whole, 70}}, {{whole, 1}}, 1, 1});
  const SizeReport report = extrapolate(samples);
  CHECK(report.bytes.at(large) == 128'000);
  CHECK(report.keys.at(large) == 128);
  CHECK(report.bytes.at(other) == 1000);
  CHECK(report.bytes.at(whole) == 70);
}

TEST_CASE("a receiver's progress is encoded with its sizes") {
  SizeReport report;
  report.rate = {1, 2, 3};
  report.measured = false;
  report.progress = {7,
                     cluster::ReceiverStatus::stalled,
                     {{1, 0.5}, {2, 1}},
                     {{1, 0.25}},
                     std::chrono::seconds(30)};
  const Result<SizeReport> read = decode_report(encode(report));
  REQUIRE((read && read->progress));
  CHECK(read->rate == report.rate);
  CHECK_FALSE(read->measured);
  CHECK(read->progress == report.progress);
  report.progress->received[1] = 1.5;
  CHECK_FALSE(decode_report(encode(report)));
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
  CHECK_FALSE(report->progress);
}

}  // namespace
}  // namespace ouro::kv::arc_sizes_test
