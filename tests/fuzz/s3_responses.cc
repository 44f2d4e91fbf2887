#include "tests/fuzz/s3_responses.h"

#include "base/strings.h"
#include "s3/responses.h"
#include "s3/token.h"

namespace strom::fuzz {

void s3_responses(ByteView input) {
  const std::string_view text = as_text(input);
  (void)s3::parse_listing(text);
  (void)s3::parse_credentials(text);
  (void)s3::parse_timestamp(text);
  (void)form_decode(text);
  (void)s3::describe_failure({.status = 400, .body = Buffer(input.begin(), input.end())});
  const std::string setting(text.substr(text.rfind('}') + 1));
  const fs::AccessToken token{.token = std::string(text.substr(0, text.size() - setting.size())),
                              .settings = {{"fs.s3a.endpoint", setting}}};
  if (const auto config = s3::config_of_token(token, [](const char*) { return std::string(); }); config.ok())
    STROM_CHECK(config->credentials && !config->credentials->secret_key.empty(), "'{}' is accepted", text);
  if (const auto range = s3::parse_content_range(text))
    STROM_CHECK(range->first < range->size, "'{}' is accepted", text);
  if (const auto endpoint = s3::parse_endpoint(text); endpoint.ok())
    STROM_CHECK(s3::parse_endpoint(endpoint->url()).value() == *endpoint, "'{}' does not round-trip", text);
  if (const auto location = s3::parse_location(text); location.ok())
    STROM_CHECK(s3::parse_location(location->uri()).value() == *location, "'{}' does not round-trip", text);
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
  std::vector<Buffer> seeds;
  for (const std::string_view text : std::initializer_list<std::string_view>{
           listing, credentials, "<Error><Code>InvalidRegion</Code><Region>eu</Region></Error>",
           "bytes 0-4/10", "http://[::1]:9000/", "s3://bucket/a//b/",
           R"({"access_key_id":"a","access_key_secret":"b","security_token":null}http://store:9000)"}) {
    seeds.emplace_back(text.begin(), text.end());
  }
  return seeds;
}

}  // namespace strom::fuzz
