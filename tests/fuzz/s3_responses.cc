#include "tests/fuzz/s3_responses.h"

#include "base/strings.h"
#include "objectstore/oauth.h"
#include "objectstore/protocol.h"
#include "objectstore/responses.h"
#include "objectstore/token.h"

namespace strom::fuzz {

void s3_responses(ByteView input) {
  const std::string_view text = as_text(input);
  (void)objectstore::parse_listing(text);
  (void)objectstore::parse_listing(text, objectstore::Paging::kMarkers);
  (void)objectstore::parse_blob_listing(text);
  (void)objectstore::parse_gcs_listing(text);
  (void)objectstore::google_token_request(text, std::nullopt, 0);
  if (const auto token = objectstore::parse_oauth_token(text, 0); token.ok())
    STROM_CHECK(token->expires_ms > 0 && !token->session_token.contains('\n'), "'{}' is accepted", text);
  if (const auto url = objectstore::parse_url(text); url.ok())
    STROM_CHECK(objectstore::parse_url(url->text()).value().text() == url->text(), "'{}' does not round-trip",
                text);
  (void)objectstore::parse_credentials(text);
  (void)objectstore::parse_timestamp(text);
  (void)form_decode(text);
  (void)objectstore::describe_failure({.status = 400, .body = Buffer(input.begin(), input.end())});
  const std::string setting(text.substr(text.rfind('}') + 1));
  const fs::AccessToken token{.token = std::string(text.substr(0, text.size() - setting.size())),
                              .settings = {{"fs.s3a.endpoint", setting}}};
  if (const auto config = objectstore::config_of_token(token, [](const char*) { return std::string(); });
      config.ok())
    STROM_CHECK(config->credentials && !config->credentials->secret_key.empty(), "'{}' is accepted", text);
  if (const auto range = objectstore::parse_content_range(text))
    STROM_CHECK(range->first < range->size, "'{}' is accepted", text);
  if (const auto endpoint = objectstore::parse_endpoint(text); endpoint.ok())
    STROM_CHECK(objectstore::parse_endpoint(endpoint->url()).value() == *endpoint, "'{}' does not round-trip",
                text);
  if (const auto location = objectstore::parse_location(text); location.ok())
    STROM_CHECK(objectstore::parse_location(location->uri()).value() == *location, "'{}' does not round-trip",
                text);
  STROM_CHECK(form_decode(percent_encode(text)) == text, "'{}' does not round-trip", text);
}

std::vector<Buffer> s3_response_seeds() {
  const std::string_view listing =
      "<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>true</IsTruncated>"
      "<NextContinuationToken>a&amp;b</NextContinuationToken><Contents><Key>a%20b</Key><Size>5</Size>"
      "<LastModified>2024-03-01T12:00:00.123Z</LastModified></Contents>"
      "<CommonPrefixes><Prefix>c/</Prefix></CommonPrefixes></ListBucketResult>";
  const std::string_view credentials =
      "<AccessKeyId>a</AccessKeyId><SecretAccessKey>b</SecretAccessKey><SessionToken>c</SessionToken>"
      "<Expiration>2024-03-01T12:00:00Z</Expiration>";
  const std::string_view blobs =
      "<EnumerationResults><Blobs><Blob><Name Encoded=\"true\">a%EF%BF%BF</Name><Last-Modified>Fri, 01 Mar "
      "2024 "
      "12:00:00 GMT</Last-Modified><Content-Length>5</Content-Length></Blob><BlobPrefix><Name>c/</Name>"
      "</BlobPrefix></Blobs><NextMarker>m</NextMarker></EnumerationResults>";
  const std::string_view objects =
      R"({"kind":"storage#objects","prefixes":["c/"],"nextPageToken":"t",)"
      R"("items":[{"name":"a","size":"5","generation":"7","updated":"2024-03-01T12:00:00.123Z"}]})";
  std::vector<Buffer> seeds;
  for (
      const std::string_view text : std::initializer_list<std::string_view>{
          listing, credentials, blobs, objects, R"({"access_token":"t","expires_in":"3599"})",
          R"({"error":{"errors":[{"reason":"notFound"}]}})", "abfss://c@a.dfs.core.windows.net/k",
          "https://host/t/token?a=b",
          R"({"type":"service_account","client_email":"a@b","private_key":"k","token_uri":"http://host/token"})",
          "<Error><Code>InvalidRegion</Code><Region>eu</Region></Error>", "bytes 0-4/10",
          "http://[::1]:9000/", "s3://bucket/a//b/",
          R"({"access_key_id":"a","access_key_secret":"b","security_token":null}http://store:9000)"}) {
    seeds.emplace_back(text.begin(), text.end());
  }
  return seeds;
}

}  // namespace strom::fuzz
