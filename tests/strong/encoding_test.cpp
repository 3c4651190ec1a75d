// The bytes of rows and messages.
#include "strong/model/encoding.hpp"

#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::encoding_test {

using namespace fake;

std::string hex(std::string_view bytes) {
  std::string text;
  for (const char byte : bytes)
    text += format_revision(static_cast<unsigned char>(byte)).substr(14);
  return text;
}

TEST_CASE("rows have the bytes of format 1") {
  const KeyRow key{1, 2, 3, 4, "t", "m", SharedBytes(std::string("v"))};
  CHECK(hex(row_key(RowKind::expiry, 258, "kA")) == "7800000000000001026b41");
  CHECK(hex(to_bytes(StateRow{1, 300, 3, 4, 5, true})) == "01ac0203040501");
  CHECK(hex(to_bytes(key)) == "010203040174016d0176");
  CHECK(hex(to_bytes(HoldRow{{1, 2, 3, 4}, 5, {{{"A", true, false}}, "r"}})) ==
        "010203040501014101000172");
  CHECK(hex(to_bytes(DecisionRow{{1, 2, 3, 4}, {{6, 7, {{"A", key, 8, 9}}}}})) ==
        "01020304010607010141010203040174016d017608090000");
  CHECK(hex(to_bytes(ReceiptRow{7, Failure{FailureCode::fenced, "d", false, 9}})) ==
        "07000c01640009");
  CHECK(
      hex(to_bytes(ReceiptRow{7, TxnResult{true, {false}, {{Operation::Kind::add, true, {5}}}}})) ==
      "070101010001030105000000000000");
  CHECK(hex(to_bytes(LeaseRow{1, 2, "u", true})) == "0102017501");
  CHECK(hex(to_bytes(PlaceRow{"L", 2})) == "014c02");
  CHECK(hex(to_bytes(EventRow{1, {{"A", 2}}})) == "0101014102");
}

TEST_CASE("a row or request has format 2 only if it uses one of its members") {
  const StateRow state{1, 2, 3, 4, 5, true, {6, 7, 8, 9, true}, true, 10};
  CHECK(hex(to_bytes(state)) == "80000102030405010607080901010a");
  CHECK(from_bytes<StateRow>(SharedBytes(to_bytes(state))).value().anchor.boot_origin == 9);
  CHECK(format_of_state_row(to_bytes(state)) == 1);
  CHECK(
      hex(to_bytes(HoldRow{{1, 2, 3, 4}, 5, {{}, "", {{{"A", "B"}, true, RangeDetail::keys}}}})) ==
      "80000102030405000001014101420100");
  CHECK(hex(to_bytes(ValueRow{1, {{"t", SharedBytes(std::string("v"))}}})) == "010101740176");

  Txn txn = txn_of({put_op("key", "value")});
  CHECK(encode_shard_request(TxnCall{txn}).view().front() == 1);
  txn.then[0].keep_ttl = true;
  const SharedBytes bytes = encode_shard_request(TxnCall{txn});
  CHECK(bytes.view().front() == 2);
  CHECK(std::get<TxnCall>(decode_shard_request(bytes).value()).txn.then.at(0).keep_ttl);
}

TEST_CASE("a request is refused if it is truncated, extended or of another version") {
  Txn txn = txn_of({put_op("key", "value"), add_op("n", -5)});
  txn.fence = Fence{"lock", 7};
  const std::string bytes(encode_shard_request(TxnCall{txn, 9}).view());
  const auto decoded = [](std::string input) {
    return decode_shard_request(SharedBytes(std::move(input)));
  };
  CHECK(std::get<TxnCall>(decoded(bytes).value()).txn.then.at(1).by == -5);
  for (std::size_t size = 0; size < bytes.size(); ++size) CHECK(!decoded(bytes.substr(0, size)));
  CHECK(!decoded(bytes + '\0'));
  CHECK(!decoded('\2' + bytes.substr(1)));
  CHECK(!decoded('\3' + bytes.substr(1)));
}

TEST_CASE("only errors that rule out an effect become definite failures") {
  const auto unknown = [](const Result<SharedBytes>& result) {
    return std::get<Failure>(decode_shard_response(result)).indeterminate;
  };
  for (const ErrorCode code : {ErrorCode::unreachable, ErrorCode::busy, ErrorCode::not_found})
    CHECK(!unknown(Error{code, ""}));
  for (const ErrorCode code : {ErrorCode::timeout, ErrorCode::connection_lost, ErrorCode::io})
    CHECK(unknown(Error{code, ""}));
  CHECK(unknown(SharedBytes(std::string("garbage"))));
}

TEST_CASE("a revision is sixteen hexadecimal digits") {
  CHECK(format_revision(first_revision(1) + 10) == "000010000000000a");
  CHECK(parse_revision("000010000000000a").value() == first_revision(1) + 10);
  for (const char* text : {"", "a", "00001000000000ag", "-00010000000000a", "000010000000000a0"})
    CHECK(!parse_revision(text));
}

}  // namespace ouro::strong::encoding_test
