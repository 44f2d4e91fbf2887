// Addresses, options and responses: what is accepted, and that errors keep secrets out.
#include <random>

#include <gmock/gmock.h>

#include "base/strings.h"
#include "objectstore/config.h"
#include "objectstore/objects.h"

namespace strom::objectstore {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

Result<Config> config_of(const std::vector<OptionSetting>& settings,
                         std::map<std::string, std::string> variables = {}) {
  return Config::from(Options::from_settings(settings).value(),
                      [&](const char* name) { return variables[name]; });
}

TEST(Address, Endpoints) {
  EXPECT_EQ(parse_endpoint("S3.Example.com").value().url(), "https://s3.example.com");
  EXPECT_EQ(parse_endpoint("http://minio:9000/").value().url(), "http://minio:9000");
  EXPECT_EQ(parse_endpoint("http://[::1]:80").value(), (Endpoint{false, "::1", 80}));
  for (const char* text :
       {"", "ftp://host", "http://", "host:0", "host:65536", "host:", "http://host/path", "a b", "[]"})
    EXPECT_EQ(parse_endpoint(text).code(), ErrorCode::kInvalidConfig) << text;
}

// These are only names: nothing is resolved or contacted.
TEST(Address, OnlyTheNamesOfS3AndStsAreAws) {
  for (const char* host :
       {"s3.amazonaws.com", "s3.eu-west-1.amazonaws.com.", "s3-us-west-2.amazonaws.com",
        "s3-external-1.amazonaws.com", "s3.dualstack.ap-southeast-2.amazonaws.com",
        "s3-fips.dualstack.us-gov-west-1.amazonaws.com", "s3-accelerate.dualstack.amazonaws.com",
        "s3.cn-north-1.amazonaws.com.cn", "bucket.vpce-1a2b-3c.s3.us-east-1.vpce.amazonaws.com",
        "sts.amazonaws.com", "sts-fips.us-east-2.amazonaws.com", "sts.eu-west-1.api.aws",
        "vpce-1a2b-3c.sts.us-east-1.vpce.amazonaws.com"})
    EXPECT_TRUE(parse_endpoint(host).value().is_aws()) << host;
  for (const char* host :
       {"minio-123.eu-west-1.elb.amazonaws.com", "s3-123.elb.eu-west-1.amazonaws.com",
        "s3.eu-west-1.elb.amazonaws.com", "s3-1.elb.cn-north-1.amazonaws.com.cn",
        "ec2-192-0-2-1.compute-1.amazonaws.com", "ec2-192-0-2-1.eu-west-1.compute.amazonaws.com",
        "s3.execute-api.us-east-1.amazonaws.com", "vpce-1a.vpce-svc-2b.us-east-1.vpce.amazonaws.com",
        "s3.execute-api.us-east-1.api.aws", "eu-west-1.amazonaws.com", "s3.amazonaws.com.example.com",
        "s3.notamazonaws.com"}) {
    const Config config = config_of({{"s3.endpoint", host, "test"}}).value();
    EXPECT_FALSE(config.endpoint.is_aws()) << host;
    EXPECT_EQ(config.sts_endpoint, config.endpoint) << host;
  }
}

TEST(Address, Locations) {
  EXPECT_EQ(parse_location("s3a://bucket//a//b/").value().uri(), "s3a://bucket/a/b");
  EXPECT_EQ(parse_location("s3://bucket/").value().uri(), "s3://bucket");
  for (const std::string& text : std::vector<std::string>{"s3:/b/a", "s3://", "s3://../a", "s3://b/a/../c",
                                                          "s3://b/" + std::string(1025, 'x')})
    EXPECT_FALSE(parse_location(text).ok()) << text;
}

TEST(Address, EncodingRoundTrips) {
  std::mt19937 random(1);  // NOLINT: a fixed seed
  for (int round = 0; round < 500; ++round) {
    std::string text(random() % 20, ' ');
    for (char& c : text) c = static_cast<char>(random());
    EXPECT_EQ(form_decode(percent_encode(text)), text);
    EXPECT_EQ(xml_text("<a>" + xml_escape(text) + "</a>", "a"), text);
  }
}

TEST(Config, OptionsTakePrecedenceOverTheEnvironment) {
  const Config aws = config_of({{"remote.data.dir", "s3://b"}}, {{"AWS_REGION", "eu-west-1"}}).value();
  EXPECT_EQ(aws.endpoint.url(), "https://s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(aws.sts_endpoint.url(), "https://sts.eu-west-1.amazonaws.com");
  EXPECT_FALSE(aws.path_style);
  const Config other =
      config_of({{"fs.s3a.endpoint", "http://10.0.0.1:9000"}}, {{"AWS_ENDPOINT_URL", "http://other"}})
          .value();
  EXPECT_EQ(other.sts_endpoint.url(), "http://10.0.0.1:9000");
  EXPECT_EQ(other.region, "us-east-1");
  EXPECT_TRUE(other.path_style);
  EXPECT_FALSE(Config::is_enabled(Options()));
}

TEST(Config, ErrorsNameTheOptionAndNoSecret) {
  const auto names = [](const char* key) { return AllOf(HasSubstr(key), Not(HasSubstr("hunter2"))); };
  EXPECT_THAT(config_of({{"s3.endpoint", "http://key:hunter2@host"}}).error().message, names("s3.endpoint"));
  EXPECT_THAT(config_of({{"remote.data.dir", "s3://key:hunter2/x@b/a"}}).error().message,
              names("remote.data.dir"));
  EXPECT_THAT(config_of({{"s3.secret-key", "hunter2"}}).error().message, names("s3.access-key is not set"));
  EXPECT_THAT(config_of({{"s3.region", "evil.com/"}}).error().message, names("s3.region"));
  EXPECT_THAT(parse_option_lines("s3.secret-key:hunter2", "f").error().message, names("s3.secret-key"));
  EXPECT_THAT(parse_option_override("s3.secret-key hunter2").error().message, names("s3.secret-key"));
}

TEST(Responses, Timestamps) {
  EXPECT_EQ(parse_timestamp("2024-02-29T12:00:01.5Z"), 1'709'208'001'500);
  EXPECT_EQ(parse_timestamp("1970-01-01T00:00:00.123456Z"), 123);
  for (const char* text : {"", "2023-02-29T12:00:00Z", "2024-01-01T24:00:00Z", "2024-01-01T00:00:00"})
    EXPECT_EQ(parse_timestamp(text), std::nullopt) << text;
}

TEST(Responses, OnlyACompleteListingIsAccepted) {
  for (const char* xml : {"", "<html>It works</html>", "<ListBucketResult><Contents>",
                          "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
                          "<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>"})
    EXPECT_FALSE(parse_listing(xml).ok()) << xml;
}

// The check value of CRC32C, in base64.
TEST(Responses, ChecksumHeader) { EXPECT_EQ(checksum_header(0xE3069283), "4waSgw=="); }

}  // namespace
}  // namespace strom::objectstore
