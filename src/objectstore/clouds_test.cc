// The options, logins and client tokens of the stores other than S3. Host names are only names: nothing is
// resolved or contacted.
#include <gmock/gmock.h>

#include "base/options_dynamic.h"
#include "base/strings.h"
#include "objectstore/fixture_testing.h"
#include "objectstore/oauth.h"
#include "objectstore/token.h"

namespace strom::objectstore {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using namespace std::chrono_literals;

constexpr const char* kAzureRoot = "abfs://bucket@account.dfs.core.windows.net/root";

Result<Config> cloud_config(const std::string& root, std::vector<OptionSetting> settings,
                            std::map<std::string, std::string> variables = {}) {
  settings.push_back({"remote.data.dir", root});
  return Config::from(
      STROM_TRY(Options::from_settings(settings)), [&](const char* name) { return variables[name]; },
      store_kind_of(root).value());
}

TEST(CloudAddress, KeepsTheSchemeAndTakesOnlyAzuresHosts) {
  for (const char* uri :
       {kAzureRoot, "abfss://c-1@a1.blob.core.chinacloudapi.cn", "cos://b-125/k", "gs://a.b/k"})
    EXPECT_EQ(parse_location(uri).value().uri(), uri);
  for (const char* uri :
       {"abfs://c/k", "abfs://a.dfs.core.windows.net/k", "abfs://c@a.dfs.example.com/k",
        "abfs://c@a.dfs.core.windows.net.example.com/k", "abfs://c@a.b.dfs.core.windows.net/k",
        "abfs://c:hunter2@a.dfs.core.windows.net/k", "oss://key:hunter2@b/k", "wasb://c@a/k"})
    EXPECT_THAT(parse_location(uri).error().message, Not(HasSubstr("hunter2"))) << uri;
  EXPECT_EQ(canonical_uri(kAzureRoot), "abfss://bucket@account.dfs.core.windows.net/root");
  EXPECT_EQ(canonical_uri("/s3a:/x"), "/s3a:/x");
}

TEST(CloudConfig, TakesFlussOptions) {
  const Config oss = cloud_config("oss://b",
                                  {{"oss.endpoint", "oss-cn-hangzhou-internal.aliyuncs.com"},
                                   {"fs.oss.credentials.provider", "any.Class"}},
                                  {{"OSS_ACCESS_KEY_ID", "k"}, {"OSS_ACCESS_KEY_SECRET", "s"}})
                         .value();
  EXPECT_EQ(oss.region, "cn-hangzhou");
  EXPECT_FALSE(oss.path_style || oss.client_tokens);
  const Config cos = cloud_config("cosn://b", {{"fs.cosn.userinfo.region", "ap-guangzhou"},
                                               {"fs.cosn.userinfo.secretId", "k"},
                                               {"fs.cosn.userinfo.secretKey", "s"}})
                         .value();
  EXPECT_EQ(cos.endpoint.url(), "https://cos.ap-guangzhou.myqcloud.com");
  EXPECT_THAT(cloud_config("obs://b", {{"fs.obs.region", "cn-north-4"}, {"fs.obs.secret.key", "hunter2"}})
                  .error()
                  .message,
              AllOf(HasSubstr("fs.obs.access.key is not set"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(cloud_config("gs://b", {{"gs.encryption.key", "hunter2"}}).error().message,
              AllOf(HasSubstr("gs.encryption.key is not supported"), Not(HasSubstr("hunter2"))));
  EXPECT_THAT(cloud_config("oss://b", {{"remote.data.dirs", "/local,gs://b"}}).error().message,
              HasSubstr("different kinds"));
}

TEST(CloudConfig, AMisplacedSecretIsRefusedOrMasked) {
  for (const char* value : {"DefaultEndpointsProtocol=https;AccountName=a;AccountKey=hunter2",
                            "abfss://c@a.dfs.core.windows.net/p?sv=1&sig=hunter2"}) {
    EXPECT_THAT(Options::from_settings({{{"remote.data.dir", value}}}).error().message,
                AllOf(HasSubstr("contains credentials"), Not(HasSubstr("hunter2"))));
    EXPECT_EQ(redacted_value("strom.backup.copy.dir", value), "******");
  }
  EXPECT_THAT(parse_option_override("fs.azure.account.key:hunter2==").error().message,
              Not(HasSubstr("hunter2")));
  EXPECT_THAT(Options::from_settings({{{"remote.data.dir", "c@a.dfs.core.windows.net/p"}}}).error().message,
              HasSubstr("lacks the scheme"));
  EXPECT_THAT(
      cloud_config("gs://b", {{"gs.auth.service.account.json.keyfile", R"({"private_key":"hunter2"})"}})
          .error()
          .message,
      AllOf(HasSubstr("has the key itself"), Not(HasSubstr("hunter2"))));
  EXPECT_EQ(redacted_value("fs.azure.acount.key", "hunter2"), "******");
  const std::vector<OptionSetting> settings{{"fs.azure.acount.key", "k"},
                                            {"azure.account.key.a.dfs.core.windows.net", "k"}};
  EXPECT_EQ(Options::from_settings(settings).value().unknown_keys(),
            std::vector<std::string>{"fs.azure.acount.key"});
}

TEST(CloudConfig, ContactsTheMetadataServerOnlyIfChosen) {
  EXPECT_THAT(cloud_config("gs://b", {}).error().message, HasSubstr("json.keyfile is not set"));
  const std::map<std::string, std::string> key{{"GOOGLE_APPLICATION_CREDENTIALS", "key.json"}};
  EXPECT_FALSE(
      cloud_config("gs://b", {{"gs.auth.type", "APPLICATION_DEFAULT"}}, key).value().gcs.metadata_server);
  EXPECT_TRUE(
      cloud_config("gs://b", {{"fs.gs.auth.type", "COMPUTE_ENGINE"}}, key).value().gcs.metadata_server);
  EXPECT_FALSE(Config::is_enabled(Options::from_settings({{{"fs.oss.endpoint", "unused"}}}).value()));
}

TEST(CloudConfig, TheMostSpecificAzureLoginWins) {
  const Config config = cloud_config(kAzureRoot,
                                     {{"fs.azure.account.key.account.dfs.core.windows.net", "a2V5"},
                                      {"azure.sas.fixed.token", "?sig=x"}},
                                     {{"AZURE_STORAGE_KEY", "ZW52"}})
                            .value();
  EXPECT_EQ(config.endpoint.url(), "https://account.blob.core.windows.net");
  EXPECT_EQ(config.azure_login("account").account_key, "key");
  EXPECT_EQ(config.azure_login("other").sas_token, "sig=x");
  EXPECT_THAT(cloud_config(kAzureRoot, {}).error().message, HasSubstr("fs.azure.account.key"));
  EXPECT_THAT(cloud_config(kAzureRoot, {{"fs.azure.account.key", "hunter2"}}).error().message,
              AllOf(HasSubstr("base64"), Not(HasSubstr("hunter2"))));
}

TEST(CloudConfig, AzureClientsNeverGetTheServersPrincipal) {
  const auto with = [](std::vector<OptionSetting> more) {
    more.insert(more.end(), {{"fs.azure.account.oauth2.client.id", "one"},
                             {"fs.azure.account.oauth2.client.secret", "s"},
                             {"fs.azure.account.oauth2.msi.tenant", "t"}});
    return cloud_config(kAzureRoot, more);
  };
  EXPECT_FALSE(with({}).value().client_tokens);
  EXPECT_FALSE(
      with({{"strom.azure.reader.client-id", "ONE"}, {"strom.azure.reader.client-secret", "s"}}).ok());
  EXPECT_EQ(with({{"fs.azure.account.key", "a2V5"}}).value().azure_reader.value().client_id, "one");
  EXPECT_FALSE(
      with({{"fs.azure.account.key", "a2V5"}, {"authorizer.enabled", "true"}}).value().client_tokens);
  // The server is that principal in every other account, such as that of its backups.
  EXPECT_FALSE(with({{"fs.azure.account.key.account.dfs.core.windows.net", "a2V5"}}).value().client_tokens);
  const Config as_principal =
      with({{"fs.azure.account.key", "unused!"}, {"azure.account.auth.type", "OAuth"}}).value();
  EXPECT_TRUE(as_principal.azure_login("account").principal);
  EXPECT_FALSE(as_principal.client_tokens);
}

// These are the check values of CRC-64/NVME, of CRC-64/XZ and of MD5's specification.
TEST(Digests, HaveTheStandardValues) {
  EXPECT_EQ(crc64(as_bytes("123456789")), 0xAE8B14860A799888);
  EXPECT_EQ(crc64_xz(as_bytes("123456789")), 0x995DC9BBDF1939FA);
  EXPECT_EQ(checksum_header(Checksum::kMd5, as_bytes("abc"), 0), "kAFQmDzST7DWlj99KOF/cg==");
}

TEST(OAuth, TakesOnlyCompleteTokens) {
  EXPECT_EQ(parse_oauth_token(R"({"access_token":"t","expires_in":"60"})", 5).value().expires_ms, 60'005);
  for (const char* text : {"", R"({"access_token":"t"})", R"({"access_token":"t\r\nx: y","expires_in":1})"})
    EXPECT_FALSE(parse_oauth_token(text, 0).ok()) << text;
  EXPECT_THAT(
      google_token_request(R"({"type":"service_account","client_email":"a","private_key":"hunter2"})", {}, 0)
          .error()
          .message,
      AllOf(HasSubstr("not an RSA key"), Not(HasSubstr("hunter2"))));
}

class CloudLogins : public FileSystemFixture {
 protected:
  // The simulated tokens last one minute.
  void expect_renewals() {
    for (int step = 0; step < 10; ++step) {
      EXPECT_TRUE(write("f", "x").ok());
      advance(20s);
    }
  }
  static Url token_url() { return parse_url("login.invalid/tenant/oauth2/v2.0/token").value(); }
};

TEST_F(CloudLogins, AFederatedTokenIsReadAgainAndItsRejectionLosesNoFile) {
  Config config = SimulatedStore::config(StoreKind::kAzure);
  config.credentials.reset();
  config.azure_logins[""].principal = ServicePrincipal{token_url(), "server", "", "data/token"};
  open_simulated(config);
  runtime().disk().replace_file("data/token", as_bytes("valid-token\n")).value();
  expect_renewals();
  runtime().disk().replace_file("data/token", as_bytes("revoked-token")).value();
  advance(1min);
  const auto refused = read("f");
  ASSERT_EQ(refused.code(), ErrorCode::kRequestTimeOut);
  EXPECT_THAT(refused.error().message, Not(HasSubstr("revoked-token")));
  EXPECT_EQ(option_to_check(refused.error().message), "fs.azure.account.oauth2.client.id");
}

TEST_F(CloudLogins, AnInstancesTokenIsRenewedAndGoesOnlyToTheStore) {
  Config config = SimulatedStore::config(StoreKind::kGcs);
  config.credentials.reset();
  config.gcs.metadata_server = Endpoint{.host = "metadata.invalid"};
  open_simulated(config);
  expect_renewals();
  runtime().disk().replace_file(local("source"), pattern(3 << 19)).value();
  run(files_->upload(loop(), {local("source"), path("f")})).value();
  for (const Request& request : store_->requests)
    EXPECT_EQ(request.endpoint.host,
              request.headers.contains("authorization") ? "store.invalid" : "metadata.invalid");
  EXPECT_THAT(run(files_->access_token(loop(), {})).error().message,
              HasSubstr("no Google Cloud Storage token"));
}

TEST_F(CloudLogins, AClientReadsWithATokenOfOssOrAzure) {
  for (const StoreKind kind : {StoreKind::kOss, StoreKind::kAzure}) {
    Config config = SimulatedStore::config(kind);
    config.client_tokens = true;
    config.role_arn = "acs:ram::1:role/reader";
    config.endpoint.host = "store";
    if (kind == StoreKind::kAzure)
      config.azure_reader = ServicePrincipal{token_url(), "reader", "valid-secret"};
    open_simulated(config);
    write("f", "x").value();
    const fs::AccessToken token = run(files_->access_token(loop(), {})).value();
    EXPECT_EQ(token.scheme, config.roots[0].scheme);
    EXPECT_THAT(token.token, Not(HasSubstr("server-")));
    if (kind == StoreKind::kOss) {
      EXPECT_THAT(form_decode(as_text(store_->requests.back().body.view())),
                  AllOf(HasSubstr(R"(["oss:GetObject"])"), HasSubstr("acs:oss:*:*:bucket/root/*"),
                        Not(HasSubstr("s3:"))));
    }
    const auto client = S3FileSystem::open(runtime(), files_->root(),
                                           config_of_token(token, process_environment).value(), store_)
                            .value();
    EXPECT_EQ(run(client->read(loop(), path("f"))).value(), buffer_of("x"));
  }
}

TEST_F(CloudLogins, AKeyThatTheStoreRejectsIsAnOutage) {
  const auto with_revoked_key = [](StoreKind kind) {
    Config config = SimulatedStore::config(kind);
    config.credentials = Credentials{"revoked", "secret", "revoked"};
    return config;
  };
  for (const StoreKind kind : {StoreKind::kS3, StoreKind::kOss, StoreKind::kAzure, StoreKind::kGcs}) {
    open_simulated(with_revoked_key(kind));
    EXPECT_EQ(read("f").code(), ErrorCode::kRequestTimeOut);
  }
  // A lake's store has no roots, and renews its credentials after this error.
  Config of_lake = with_revoked_key(StoreKind::kS3);
  of_lake.roots.clear();
  files_ = S3FileSystem::open(runtime(), "s3://bucket/root", of_lake, store_).value();
  EXPECT_EQ(read("f").code(), ErrorCode::kStorage);
  // A former root is in that store.
  open_simulated();
  const auto former = [&](StoreKind kind) -> Result<Config> {
    Config config = with_revoked_key(kind);
    config.roots.clear();
    return config;
  };
  files_ =
      S3FileSystem::open(runtime(), "s3://bucket/root", SimulatedStore::config(), store_, former).value();
  EXPECT_EQ(run(files_->read(loop(), "oss://bucket/f")).code(), ErrorCode::kRequestTimeOut);
  files_.reset();
}

TEST_F(CloudLogins, AnotherStoreWithoutOptionsIsAnOutage) {
  open_simulated();
  files_ = S3FileSystem::open(runtime(), "s3://bucket/root", SimulatedStore::config(), store_,
                              S3FileSystem::configured_by(Options()))
               .value();
  const auto unreachable = run(files_->read(loop(), "oss://bucket/f"));
  ASSERT_EQ(unreachable.code(), ErrorCode::kRequestTimeOut);
  EXPECT_THAT(unreachable.error().message, HasSubstr("fs.oss.endpoint is not set"));
}

TEST(CloudListings, OnlyCompleteOnesAreAccepted) {
  for (const char* text : {"", "{}", "<html></html>", "<EnumerationResults><Blobs>",
                           "<EnumerationResults><Blob><Name>a</Name></Blob></EnumerationResults>",
                           R"({"kind":"storage#objects","items":[{"size":"1"}]})"})
    EXPECT_FALSE(parse_blob_listing(text).ok() || parse_gcs_listing(text).ok()) << text;
  const char* truncated =
      "<ListBucketResult><IsTruncated>true</IsTruncated><Contents><Key>a</Key><Size>1</Size>"
      "<LastModified>2024-03-01T12:00:00Z</LastModified></Contents></ListBucketResult>";
  EXPECT_EQ(parse_listing(truncated, Paging::kMarkers).value().next_token, "a");
}

}  // namespace
}  // namespace strom::objectstore
