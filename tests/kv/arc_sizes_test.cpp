// Nodes report the sizes of their arcs to each other.
#include "kv/storage/arc_sizes.hpp"
#include "tests/kv/transfer_steps.hpp"

namespace ouro::kv::arc_sizes_test {
namespace {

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
  REQUIRE(read);
  CHECK(read->rate == report.rate);
  CHECK_FALSE(read->measured);
  CHECK(read->progress == report.progress);
  report.progress.received[1] = 1.5;
  CHECK_FALSE(decode_report(encode(report)));
}

class NothingKnown final : public cluster::Metadata {
 public:
  std::shared_ptr<const cluster::View> view() const override { return nullptr; }
};

TEST_CASE("a node that is asked before it was let in has nothing to tell") {
  Transfer t;
  const NothingKnown metadata;
  ArcSizes sizes({t.a().db(), t.a().lane(), t.a().world().loop(0), metadata, source_a});
  const Result<SizeReport> told =
      decode_report(t.a().run(sizes.answer(encode_report_request(false))));
  REQUIRE(told);
  CHECK(told->bytes.empty());
}

TEST_CASE("sizes travel whole") {
  const SizeByArc sizes{{{1, 3, 256}, 5'000'000'000}, {{255, 5, 256}, 0}};
  const Result<SizeReport> read = decode_report(encode(SizeReport{sizes, {}, {}}));
  REQUIRE(read);
  CHECK(read->bytes == sizes);
  Message cut = encode(SizeReport{sizes, {}, {}});
  cut.attachment[0] = cut.attachment[0].part(0, cut.attachment[0].size() - 1);
  CHECK_FALSE(decode_report(cut));
  CHECK_FALSE(decode_report(encode_report_request(false)));
}

TEST_CASE("a node reports its transfer rate") {
  Transfer t;
  const NothingKnown metadata;
  ArcSizes sizes({t.a().db(), t.a().lane(), t.a().world().loop(0), metadata, source_a});
  sizes.set_rate({1, 2});
  const Result<SizeReport> report =
      decode_report(t.a().run(sizes.answer(encode_report_request(true))));
  REQUIRE(report);
  CHECK(report->rate == cluster::TransferRate{1, 2});
}

}  // namespace
}  // namespace ouro::kv::arc_sizes_test
