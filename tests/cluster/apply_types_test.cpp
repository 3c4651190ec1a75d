// The bucket property `type`.
#include "cluster/state/command_codec.hpp"
#include "cluster/state/state_view.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace ouro::cluster::apply_types_test {
namespace {

using namespace testing;

constexpr std::array all_types{BucketType::document, BucketType::counter, BucketType::set};

SetBucket set_type(BucketType type, BucketContent content = BucketContent::nothing) {
  SetBucket set{"b", {}, content};
  set.properties.type = type;
  return set;
}

bool is_fenced(const State& state) {
  return std::ranges::all_of(state.changed_at, [&](Epoch at) { return at == state.epoch; });
}

bool mentions(const Error& error, const char* text) {
  return error.code == ErrorCode::invalid_argument && error.message.contains(text);
}

TEST_CASE("each change of an empty bucket's type begins a generation behind a fence") {
  State state = founded_at(3, 3);
  for (const BucketType type :
       {BucketType::document, BucketType::counter, BucketType::set, BucketType::value}) {
    const std::uint64_t before = bucket(state, "b").generation;
    done(state, set_type(type));
    CHECK(is_fenced(state));
    const View view = view_of(state, nullptr);
    CHECK(view.bucket("b").type == type);
    CHECK(view.is_past("b", before));
    unchanged(state, set_type(type));
  }
}

TEST_CASE("the audit names the type of a bucket that has one") {
  State state = founded_at(3, 3);
  CHECK(done(state, set_type(BucketType::counter)).what == "bucket b: n=3 type=counter");
  CHECK(done(state, set_type(BucketType::value)).what == "bucket b: n=3");
}

TEST_CASE("a bucket that has keys, or may have some, keeps its type") {
  State state = founded_at(3, 3);
  CHECK(mentions(refused(state, set_type(BucketType::set, BucketContent::some)), "type value"));
  done(state, set_type(BucketType::set));
  for (const auto content : {BucketContent::some, BucketContent::unknown, BucketContent::unseen})
    for (const BucketType type : {BucketType::value, BucketType::counter})
      CHECK(mentions(refused(state, set_type(type, content)), "type set"));
}

TEST_CASE("a type excludes lww, strong and require_context") {
  for (const BucketType type : all_types) {
    State state = founded_at(3, 3);
    SetBucket lww = set_type(type), strong = lww, contexts = lww;
    lww.properties.conflicts = Conflicts::lww;
    strong.properties.conflicts = Conflicts::strong;
    strong.properties.shards = 1;
    contexts.properties.require_context = true;
    CHECK(mentions(refused(state, CreateStrong{"b", CreateStep::suspend, 0, strong.properties}),
                   "conflict=strong"));
    for (const bool has_type : {false, true}) {
      if (has_type) done(state, set_type(type));
      CHECK(mentions(refused(state, lww), "conflict=lww"));
      CHECK(mentions(refused(state, strong), "conflict=strong"));
      CHECK(mentions(refused(state, contexts), "require_context"));
    }
  }
}

TEST_CASE("the defaults have no type") {
  State state = founded_at(3, 3);
  Founding typed = founding(3);
  typed.defaults.type = BucketType::document;
  CHECK(mentions(refused(state, SetDefaults{typed.defaults}), "cannot have a type"));
  const Result<State> other = found(typed);
  REQUIRE(other.has_error());
  CHECK(mentions(other.error(), "cannot have a type"));
}

TEST_CASE("truncating keeps the type and dropping removes it") {
  State state = founded_at(3, 3);
  done(state, set_type(BucketType::counter));
  done(state, TruncateBucket{"b"});
  CHECK(bucket(state, "b").type == BucketType::counter);
  done(state, DropBucket{"b"});
  CHECK(is_fenced(state));
  CHECK(bucket(state, "b").type == BucketType::value);
  const std::uint64_t dropped = bucket(state, "b").generation;
  done(state, set_type(BucketType::counter));
  CHECK(is_fenced(state));
  CHECK(bucket(state, "b").generation > dropped);
}

TEST_CASE("a typed bucket with keys changes n and keeps its type and generation") {
  State state = founded_at(3, 4);
  done(state, set_type(BucketType::document));
  const std::uint64_t generation = bucket(state, "b").generation;
  SetBucket more = set_type(BucketType::document, BucketContent::some);
  more.properties.n = 4;
  done(state, more);
  Result<State> restored = decode_state(encode_state(state));
  REQUIRE(restored.has_value());
  REQUIRE(restored->change.has_value());
  carry_through(*restored);
  const BucketProperties after = bucket(*restored, "b");
  CHECK(after.n == 4);
  CHECK(after.type == BucketType::document);
  CHECK(after.generation == generation);
}

TEST_CASE("the former generation of a typed bucket stays plain until the bucket is truncated") {
  State state = founded_at(3, 3);
  done(state, set_type(BucketType::set, BucketContent::unseen));
  CHECK(view_of(state, nullptr).bucket("b", 1).type == BucketType::value);
  CHECK_FALSE(view_of(state, nullptr).is_past("b", 1));
  done(state, set_type(BucketType::value));
  CHECK_FALSE(view_of(state, nullptr).is_past("b", 1));
  done(state, TruncateBucket{"b"});
  CHECK(view_of(state, nullptr).is_past("b", 1));
}

TEST_CASE("the type shares the byte of the conflict mode") {
  const std::string plain = encode_command(command(set_type(BucketType::value)));
  constexpr std::size_t at = 14;  // after the header, origin, name, n and the quorums
  for (unsigned both = 0; both < 20; ++both) {
    CAPTURE(both);
    if (both % 4 == 2) continue;  // a strong bucket has one more field
    std::string bytes = plain;
    bytes[at] = static_cast<char>(both);
    const Result<Command> read = decode_command(bytes);
    REQUIRE(read.has_value() == (both < 16 && both % 4 != 3));
    if (!read) continue;
    const BucketProperties& properties = std::get<SetBucket>(read->body).properties;
    CHECK(properties.type == static_cast<BucketType>(both / 4));
    CHECK(properties.conflicts == static_cast<Conflicts>(both % 4));
  }
}

}  // namespace
}  // namespace ouro::cluster::apply_types_test
