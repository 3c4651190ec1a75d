#include "backup/store/directory_name.hpp"
#include "backup/store/s3_failure.hpp"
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

/// The host and the path of the bucket, or "rejected".
std::string address_of(const char* url, const S3Settings& settings) {
  const Result<S3Location> location = parse_s3_location(url, settings);
  return location ? net::host_field(location->origin) + location->bucket_path : "rejected";
}

TEST_CASE("Amazon S3 is virtual-hosted if the bucket's name fits its certificate") {
  CHECK(address_of("s3://a-b", {.region = "eu-west-1"}) == "a-b.s3.eu-west-1.amazonaws.com");
  CHECK(address_of("s3://a.b", {}) == "s3.us-east-1.amazonaws.com/a.b");
  CHECK(address_of("s3://Old", {}) == "s3.us-east-1.amazonaws.com/Old");
  CHECK(address_of("s3://b", {.addressing = "path"}) == "s3.us-east-1.amazonaws.com/b");
  CHECK(address_of("s3://b", {.region = "cn-north-1"}) == "b.s3.cn-north-1.amazonaws.com.cn");
  CHECK(address_of("s3://b", {.region = "example.com/"}) == "rejected");
}

TEST_CASE("an endpoint may have a path, and is virtual-hosted only on request") {
  CHECK(address_of("s3://b", {"https://host/s3:v1/a%20b/"}) == "host/s3:v1/a b/b");
  CHECK(address_of("s3://b", {.endpoint = "https://host:9000/s3", .addressing = "virtual"}) ==
        "b.host:9000/s3");
  CHECK(address_of("s3://b", {.endpoint = "http://127.0.0.1", .addressing = "virtual"}) ==
        "rejected");
  CHECK(address_of("s3://b", {.addressing = "host"}) == "rejected");
  for (const char* const wrong : {"https://host/a?b", "https://host/a/../b", "https://id:key@host/",
                                  "https://host/%zz", "ftp://host/", "https:///path"})
    CHECK(address_of("s3://b", {wrong}) == "rejected");
}

TEST_CASE("a time of AWS may have a fraction and an offset") {
  for (const char* const text : {"1970-01-01T01:00:00Z", "1970-01-01T01:00:00.123456+00:00",
                                 "1970-01-01T03:30:00+02:30", "1970-01-01T01:00:00"})
    CHECK(parse_aws_time(text) == 3'600'000'000);
  CHECK(parse_aws_time("tomorrow") == 0);
}

S3Failure failure_for(const char* method, unsigned status, const std::string& code,
                      const std::string& rest = "") {
  net::HttpClientRequest request;
  request.method = method;
  request.fields = {{"x-amz-security-token", std::string(400, 't')}};
  return diagnose_s3_failure(request, "us-east-1",
                             {status, {}, "<Error><Code>" + code + "</Code>" + rest + "</Error>"});
}

TEST_CASE("a full quota is a lack of space, whatever its status") {
  CHECK(failure_for("PUT", 403, "QuotaExceeded").error.code == ErrorCode::no_space);
  CHECK(failure_for("PUT", 400, "XMinioAdminBucketQuotaExceeded").error.code ==
        ErrorCode::no_space);
  CHECK(failure_for("PUT", 507, "XMinioStorageFull").error.code == ErrorCode::no_space);
}

TEST_CASE("an archived or retained object fails for good, and the message says why") {
  const auto is_denied = [](const S3Failure& failure, const char* word) {
    return failure.error.code == ErrorCode::denied && !failure.stale_credentials &&
           failure.error.message.contains(word);
  };
  CHECK(is_denied(failure_for("GET", 403, "InvalidObjectState"), "archived"));
  CHECK(is_denied(failure_for("DELETE", 403, "AccessDenied"), "s3:DeleteObject"));
  CHECK(is_denied(failure_for("DELETE", 409, "ObjectLockedByBucketPolicy"), "Object Lock"));
  CHECK(is_denied(failure_for("DELETE", 400, "InvalidRequest", "<Message>WORM protected</Message>"),
                  "Object Lock"));
}

TEST_CASE("an upload that was damaged in transit can be repeated") {
  CHECK(failure_for("PUT", 400, "BadDigest").error.code == ErrorCode::busy);
  CHECK(failure_for("PUT", 400, "InvalidRequest").error.code == ErrorCode::io);
}

TEST_CASE("only a plain name is taken as the bucket's region") {
  CHECK(failure_for("GET", 400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>")
            .region == "eu-west-1");
  CHECK(
      failure_for("GET", 301, "PermanentRedirect", "<Region>example.com/</Region>").region.empty());
  CHECK(failure_for("GET", 403, "AccessDenied", "<Region>eu-west-1</Region>").region.empty());
}

TEST_CASE("a session token that the server quotes is hidden, however long it is") {
  const S3Failure failure = failure_for("GET", 400, "ExpiredToken",
                                        "<Message>bad " + std::string(400, 't') + "</Message>");
  CHECK(failure.stale_credentials);
  CHECK(failure.error.message.ends_with("ExpiredToken: bad [hidden]"));
}

TEST_CASE("a mistyped remote destination is not taken for a directory") {
  for (const char* const text :
       {"s3:b/p", "s3:/b/p", "S3:b", "s3//b", "s3;//b", "s3:\\\\b", " s3:b", "s3a:b", "gs:b",
        "S3://b", "https:/host/b", "arn:aws:s3:::b", "b.s3.amazonaws.com/p", "sftp:user@host:/p",
        ""}) {
    CAPTURE(text);
    CHECK(!check_directory_name({text, true}));
  }
  for (const char* const text : {"host:/p", "user@host:p", "remote:"}) {
    CAPTURE(text);
    CHECK(!check_directory_name({text, false}));
    CHECK(check_directory_name({text, true}).has_value());
  }
  for (const char* const text : {"s3", "s3/prod", "./s3:b", "/mnt/s3:b", "daily-12:30", "a/b:c"}) {
    CAPTURE(text);
    CHECK(check_directory_name({text}).has_value());
  }
}

TEST_CASE("S3 flags do not go with a new relative directory") {
  CHECK(!check_directory_name({"bucket/prefix", false, true}));
  CHECK(check_directory_name({"backups", true, true}).has_value());
  CHECK(check_directory_name({"/mnt/backups", false, true}).has_value());
}

}  // namespace
}  // namespace ouro::backup::s3_test
