#include "backup/store/s3_location.hpp"
#include "backup/store/s3_xml.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::s3_test {
namespace {

TEST_CASE("a target is encoded and sorted as it is signed") {
  CHECK(canonical_target("/b/a b+/ü", {{"prefix", "p+/"}, {"empty", ""}}) ==
        "/b/a%20b%2B/%C3%BC?empty=&prefix=p%2B%2F");
}

// The expected value comes from an independent implementation on Python's hmac module.
TEST_CASE("a request is signed with Signature Version 4") {
  net::HttpClientRequest request;
  request.method = "PUT";
  request.port = 9000;
  request.target = "/b/k?x=%2B";
  request.body = "body";
  sign_request(request, {"id", "secret", "session"}, "eu-west-1",
               WallTime{1'800'000'000} * 1'000'000);
  CHECK(request.fields.back().second ==
        "AWS4-HMAC-SHA256 Credential=id/20270115/eu-west-1/s3/aws4_request,"
        "SignedHeaders=host;x-amz-content-sha256;x-amz-date;x-amz-security-token,"
        "Signature=f5437230e0f82fe7e98d593b3c5f5f32853fe8eabe7b3919e11a3233f85245a2");
}

TEST_CASE("a listing that may be incomplete is an error") {
  const auto listing = [](const std::string& inside) {
    return parse_s3_listing("<ListBucketResult xmlns=\"x\">" + inside + "</ListBucketResult>");
  };
  const auto page = listing(
      "<IsTruncated>true</IsTruncated><NextContinuationToken>a+=</NextContinuationToken><Contents>"
      "<Key>a&amp;b</Key><LastModified>1970-01-01T00:01:00.000Z</LastModified></Contents>");
  REQUIRE(page.has_value());
  CHECK(page->next == "a+=");
  CHECK(page->objects.at(0).name == "a&b");
  CHECK(page->objects.at(0).modified == 60'000'000);
  CHECK(listing("<IsTruncated>false</IsTruncated>")->objects.empty());
  CHECK(!listing("<IsTruncated>true</IsTruncated>"));
  CHECK(!listing("<IsTruncated>false</IsTruncated><Contents><Key>k</Key></Contents>"));
  CHECK(!parse_s3_listing("<html>Welcome</html>"));
  CHECK(!parse_s3_listing("<ListBucketResult><IsTruncated>false</IsTruncated>"));
  CHECK(!parse_s3_listing(
      "<!DOCTYPE x []><ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"));
}

TEST_CASE("a prefix ends with a slash, so that prod never covers prod2") {
  const auto amazon = parse_s3_location("s3://backups/prod", {});
  CHECK(amazon->prefix == "prod/");
  CHECK(net::host_field(amazon->origin) == "backups.s3.us-east-1.amazonaws.com");
  CHECK(amazon->bucket_path.empty());
  const auto local = parse_s3_location("s3://backups", {"http://[::1]:7070/"});
  CHECK(net::host_field(local->origin) == "[::1]:7070");
  CHECK(local->bucket_path == "/backups");
  CHECK(parse_s3_location("s3://b", {"http://minio"})->origin.port == 80);
  for (const char* const wrong : {"s3://", "s3://id:secret@b/p", "s3://b/a/../c"})
    CHECK(!parse_s3_location(wrong, {}));
  CHECK(!parse_s3_location("s3://b", {"minio:9000"}));
}

TEST_CASE("credentials come from one profile of the file") {
  const std::string file =
      "[default]\r\naws_access_key_id = a\r\naws_secret_access_key = "
      "b=\r\n[other]\naws_access_key_id=c\n";
  CHECK(parse_s3_credentials(file, "default")->access_key == "a");
  CHECK(parse_s3_credentials(file, "default")->secret_key == "b=");
  CHECK(!parse_s3_credentials(file, "other"));
}

}  // namespace
}  // namespace ouro::backup::s3_test
