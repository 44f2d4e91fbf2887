// The REST client against scripted responses, in virtual time.
#include <deque>

#include <gmock/gmock.h>

#include "iceberg/commit.h"
#include "iceberg/expiry.h"
#include "iceberg/lineage.h"
#include "iceberg/rest_options.h"
#include "iceberg/rest_responses.h"
#include "lake/memory_store_testing.h"

namespace strom::iceberg {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::Not;

const model::TablePath kServedPath{"db", "t"};

model::TableDescriptor served_table() {
  return {
      .schema =
          model::SchemaBuilder().column("k", model::DataType::string()).primary_key({"k"}).build().value(),
      .distribution = model::Distribution{3, {"k"}}};
}

MetadataPtr served_metadata(int64_t sequence = 1, StringMap properties = {}) {
  lake::MemoryStore store;
  const auto metastore = open_hadoop_metastore({{"warehouse", "/lake"}}, store).value();
  metastore->create(kServedPath, new_table(served_table()).value()).value();
  const Snapshot snapshot{
      .id = 5, .sequence = sequence, .manifest_list = "list", .summary = {{"operation", "append"}}};
  const MetadataPtr base = metastore->load(kServedPath, nullptr).value();
  return metastore
      ->commit(kServedPath, *base, {.set_properties = std::move(properties), .snapshot = snapshot})
      .value();
}

webclient::HttpResponse table_response(Json members = Json::object(),
                                       const MetadataPtr& table = served_metadata()) {
  members["metadata"] = table->document;
  return {200, json::print(members)};
}

// Each access key has a store of its own, so a file's place tells which key wrote it.
struct ScriptedCloud final : lake::Cloud {
  explicit ScriptedCloud(lake::MemoryStore& store) : clock(store) {}

  std::shared_ptr<lake::Store> open_store(const model::Properties& options) override {
    last_options = options;
    return stores.try_emplace(setting_or(options, kAccessKeyOption), std::make_shared<lake::MemoryStore>())
        .first->second;
  }
  Status sign(webclient::HttpRequest& request, const model::Properties& /*options*/) override {
    request.headers.emplace_back("x-amz-security-token: hunter4");
    return {};
  }
  void pause(std::chrono::milliseconds time) override { clock.clock_ms += time.count(); }

  lake::MemoryStore& clock;
  std::map<std::string, std::shared_ptr<lake::MemoryStore>> stores;
  model::Properties last_options;
};

struct ScriptedCatalog {
  explicit ScriptedCatalog(const model::Properties& options = {})
      : metastore(
            open_rest_metastore(overlay({{"uri", "http://localhost"}}, options), store, cloud,
                                [this](const webclient::HttpRequest& request) { return respond(request); })
                .value()) {}

  Result<webclient::HttpResponse> respond(const webclient::HttpRequest& request) {
    requests.push_back(request);
    if (responses.empty()) return make_error(ErrorCode::kNetwork, "timed out");
    webclient::HttpResponse response = std::move(responses.front());
    responses.pop_front();
    return response;
  }
  Result<MetadataPtr> load() const { return metastore->load(kServedPath, nullptr); }
  Result<MetadataPtr> commit() const {
    return metastore->commit(kServedPath, *served_metadata(), {.set_properties = {{"a", "b"}}});
  }
  // Returns the access key with which the file is written, or the error.
  std::string key_for(const std::string& directory) {
    const std::string path = directory + "/" + store.uuid();
    if (const Status written = metastore->store_of(kServedPath)->write(path, {}); !written.ok())
      return written.error().message;
    return std::ranges::find_if(cloud->stores,
                                [&](const auto& one) { return one.second->read(path)->has_value(); })
        ->first;
  }

  lake::MemoryStore store;
  std::shared_ptr<ScriptedCloud> cloud = std::make_shared<ScriptedCloud>(store);
  std::deque<webclient::HttpResponse> responses;
  std::vector<webclient::HttpRequest> requests;
  std::unique_ptr<Metastore> metastore;
};

Json vended_keys(const std::string& key, int64_t expiry_ms = INT64_MAX) {
  return {
      {kAccessKeyOption, key}, {"s3.secret-access-key", "s"}, {kKeyExpiryOption, std::to_string(expiry_ms)}};
}

TEST(IcebergRest, UsesThePrefixAndRenewsItsToken) {
  ScriptedCatalog catalog({{"uri", "http://localhost/api/"}, {"credential", "id:p&w"}, {"warehouse", "a b"}});
  const webclient::HttpResponse table{200, json::print(Json{{"metadata", served_metadata()->document}})};
  const auto token = [](int n) {
    return webclient::HttpResponse{200, fmt::format(R"({{"access_token":"t{}","expires_in":100}})", n)};
  };
  catalog.responses = {token(1), {200, R"({"defaults":{"prefix":"no"},"overrides":{"prefix":"p"}})"},
                       table,    {401, ""},
                       token(2), table,
                       token(3), table};
  for (int i = 0; i < 3; ++i) {
    if (i == 2) catalog.store.clock_ms += 90'000;
    EXPECT_EQ(catalog.metastore->load({"db", "t"}, nullptr).value()->current()->id, 5);
  }
  const auto& requests = catalog.requests;
  EXPECT_EQ(requests[0].url, "http://localhost/api/v1/oauth/tokens");
  EXPECT_EQ(requests[0].body, "grant_type=client_credentials&scope=catalog&client_id=id&client_secret=p%26w");
  EXPECT_EQ(requests[1].url, "http://localhost/api/v1/config?warehouse=a%20b");
  EXPECT_EQ(requests[2].url, "http://localhost/api/v1/p/namespaces/db/tables/t");
  EXPECT_THAT(requests[5].headers, Contains("Authorization: Bearer t2"));
  EXPECT_THAT(requests[7].headers, Contains("Authorization: Bearer t3"));
}

TEST(IcebergRest, TellsConflictsFromUnknownOutcomesAndHidesSecrets) {
  ScriptedCatalog catalog({{"uri", "http://user:hunter2@localhost"}, {"token", "hunter3"}});
  const MetadataPtr base = served_metadata();
  const auto commit = [&] {
    return catalog.metastore->commit({"db", "t"}, *base, {.snapshot = Snapshot{.id = 6}});
  };
  catalog.responses = {
      {200, "{}"}, {409, ""}, {503, ""}, {401, R"({"error":{"message":"bad token hunter3"}})"}};
  EXPECT_EQ(commit().value(), nullptr);
  EXPECT_THAT(*catalog.requests[1].body,
              HasSubstr(R"({"ref":"main","snapshot-id":5,"type":"assert-ref-snapshot-id"})"));
  for (const ErrorCode code : {ErrorCode::kNetwork, ErrorCode::kAuthenticate, ErrorCode::kNetwork}) {
    const Error error = commit().error();
    EXPECT_EQ(error.code, code);
    EXPECT_THAT(error.message, Not(HasSubstr("hunter")));
  }
  EXPECT_EQ(catalog.requests.size(), 5U) << "a commit must not be sent twice";
}

TEST(IcebergRest, FilesAreDeletedAfterARejectionButNotAfterAnUnknownOutcome) {
  for (const int status : {403, 502}) {
    ScriptedCatalog catalog(model::Properties{{"uri", "http://localhost"}});
    const MetadataPtr base = served_metadata();
    catalog.store.write(base->current()->manifest_list, write_manifest_list({}, {}).value()).value();
    const webclient::HttpResponse table{200, json::print(Json{{"metadata", base->document}})};
    catalog.responses = {{200, "{}"}, table, {status, ""}, table, {403, ""}, table};
    TableHandle handle(*catalog.metastore, catalog.store, {"db", "t"});
    {
      StagedFiles staged(catalog.store, "strom-");
      const PendingSnapshot pending{base, Layout::of(*base, served_table()).value()};
      EXPECT_EQ(commit_snapshot(handle, pending, staged, "offsets").code(), ErrorCode::kAuthorization);
    }
    EXPECT_EQ(catalog.store.paths().size() > 1, status == 502);
  }
}

TEST(IcebergRest, MergesDefaultsOptionsOverridesAndTheTablesConfig) {
  ScriptedCatalog catalog(
      {{"header.b", "user"}, {"header.c", "user"}, {"token", "own"}, {"s3.session-token", "own"}});
  Json config = vended_keys("table");
  config.update(
      {{"token", "first"}, {"header.A", "table"}, {"s3.ca-file", "/theirs"}, {"uri", "http://other"}});
  catalog.responses = {
      {200,
       R"({"defaults":{"header.A":"default","header.B":"default","header.content-type":"x","s3.path-style-access":true},
                "overrides":{"header.C":"override","prefix":"/main|a%2Fb/c","ssl.cabundle":"/theirs"}})"},
      table_response({{"config", config}}),
      {419, ""},
      table_response({{"config", {{"token", "second"}}}}),
      table_response()};
  catalog.load().value();
  EXPECT_THAT(catalog.requests[1].headers,
              ::testing::IsSupersetOf({"A: default", "Authorization: Bearer own"}));
  const model::Properties store = catalog.cloud->last_options;
  EXPECT_TRUE(is_enabled(store, "s3.path-style-access"));
  EXPECT_FALSE(store.contains("s3.session-token") || store.contains("s3.ca-file"));
  catalog.commit().value();
  const webclient::HttpRequest& commit = catalog.requests[2];
  EXPECT_EQ(commit.url, "http://localhost/v1/main%7Ca%2Fb/c/namespaces/db/tables/t");
  EXPECT_EQ(commit.ca_path, "");
  EXPECT_THAT(commit.headers, ::testing::UnorderedElementsAre(
                                  "A: table", "b: user", "C: override", "Accept: application/json",
                                  "Content-Type: application/json", "Authorization: Bearer first"));
  EXPECT_THAT(catalog.requests[4].headers, Contains("Authorization: Bearer second"));
}

TEST(IcebergRest, ExchangesATablesTypedTokenAndKeepsHeadersFromTheIdentityProvider) {
  ScriptedCatalog catalog(
      {{"credential", "s"}, {"header.Realm", "r"}, {"oauth2-server-uri", "http://localhost:1/t"}});
  catalog.responses = {{200, R"({"access_token":"own","expires_in":"100"})"},
                       {200, R"({"overrides":{"oauth2-server-uri":"http://localhost/t"}})"},
                       table_response({{"config", {{"urn:ietf:params:oauth:token-type:jwt", "subject"}}}}),
                       {200, R"({"access_token":"exchanged"})"},
                       table_response(),
                       {400, ""},
                       table_response()};
  catalog.load().value();
  catalog.commit().value();
  EXPECT_EQ(catalog.requests[3].url, "http://localhost:1/t");
  EXPECT_THAT(catalog.requests[3].headers, Not(Contains("Realm: r")));
  EXPECT_THAT(*catalog.requests[3].body, HasSubstr("subject_token=subject"));
  EXPECT_THAT(catalog.requests[4].headers, Contains("Authorization: Bearer exchanged"));
  catalog.store.clock_ms += 90'000;
  EXPECT_TRUE(catalog.load().ok()) << "a token outlives a failed renewal";
  EXPECT_THAT(parse_issued_token(R"({"access_token":"t","expires_in":"soon"})").error().message,
              HasSubstr("expires_in"));
}

TEST(IcebergRest, WaitsAsToldAndRepeatsOnlyWhatIsSafe) {
  ScriptedCatalog catalog;
  const int64_t start = catalog.store.clock_ms;
  catalog.responses = {{200, "{}"}, {429, "", 3}, table_response(), {503, "", 4}, table_response()};
  catalog.commit().value();
  EXPECT_EQ(catalog.store.clock_ms - start, 3000);
  EXPECT_EQ(catalog.commit().code(), ErrorCode::kNetwork);
  catalog.load().value();
  EXPECT_EQ(catalog.store.clock_ms - start, 7000);

  catalog.responses.assign(7, {502, ""});
  EXPECT_EQ(catalog.load().code(), ErrorCode::kNetwork);
  EXPECT_EQ(catalog.responses.size(), 1U);

  catalog.responses = {{429, "", INT64_MAX}, table_response()};
  EXPECT_THAT(catalog.load().error().message, HasSubstr("HTTP 429"));
  EXPECT_THAT(catalog.load().error().message, HasSubstr("retry in 300 s"));
  catalog.store.clock_ms += 300'000;
  EXPECT_TRUE(catalog.load().ok());
}

TEST(IcebergRest, UsesOnlyListedEndpointsAndLoadsWithoutDelegationIfRefused) {
  ScriptedCatalog catalog;
  catalog.responses = {{200, R"({"endpoints":["GET /v1/{prefix}/namespaces/{namespace}/tables/{table}"]})"},
                       {403, ""},
                       table_response(),
                       table_response(),
                       {404, ""}};
  catalog.load().value();
  catalog.load().value();
  const auto delegates = Contains("X-Iceberg-Access-Delegation: vended-credentials");
  EXPECT_THAT(catalog.requests[1].headers, delegates);
  EXPECT_THAT(catalog.requests[3].headers, Not(delegates));
  EXPECT_THAT(catalog.commit().error().message, HasSubstr("does not offer POST"));
  EXPECT_THAT(catalog.metastore->create(kServedPath, new_table(served_table()).value()).error().message,
              HasSubstr("does not offer POST"));
  for (const webclient::HttpRequest& request : catalog.requests) EXPECT_FALSE(request.body);
}

// A table that counts as missing is reported as lost, and a purge of it succeeds without deleting a file.
TEST(IcebergRest, OnlyTheCatalogsOwnErrorMeansAMissingTable) {
  const auto load_code = [](int status, const std::string& body) {
    ScriptedCatalog catalog;
    catalog.responses.assign(20, {status, body});
    catalog.responses.push_front({200, "{}"});
    return catalog.load().code();
  };
  for (int status = 300; status < 600; ++status) {
    for (const char* body : {"", "<html>Not Found</html>", R"({"message":"no route matched"})"})
      EXPECT_NE(load_code(status, body), ErrorCode::kTableNotExist) << status << body;
  }
  EXPECT_NE(load_code(404, R"({"error":{"type":"NoSuchWarehouseException"}})"), ErrorCode::kTableNotExist);
  EXPECT_EQ(load_code(404, R"({"error":{"type":"NoSuchTableException"}})"), ErrorCode::kTableNotExist);
  EXPECT_EQ(load_code(404, R"({"message":"table db.t not found"})"), ErrorCode::kTableNotExist);

  ScriptedCatalog catalog;
  catalog.responses = {{200, "{}"}, {404, ""}};
  EXPECT_FALSE(catalog.metastore->purge(kServedPath, *served_metadata()).ok());
}

TEST(IcebergRest, TheLongestPrefixChoosesTheCredentials) {
  std::mt19937 random(1);
  const auto some_path = [&](size_t depth) {
    std::string path = "s3://b";
    for (size_t i = 0; i < depth; ++i) path += random() % 2 == 0 ? "/a" : "/ab";
    return path;
  };
  for (int run = 0; run < 50; ++run) {
    const std::string directory = some_path(3);
    std::string expected = "any";
    Json credentials = Json::array();
    for (int i = 0; i < 4; ++i) {
      const std::string prefix = some_path(1 + random() % 3) + (random() % 2 == 0 ? "/" : "");
      credentials.push_back({{"prefix", "s3a" + prefix.substr(2)}, {"config", vended_keys(prefix)}});
      if ((directory + "/").starts_with(prefix) && prefix.size() > expected.size()) expected = prefix;
    }
    ScriptedCatalog catalog;
    catalog.responses = {
        {200, "{}"}, table_response({{"config", vended_keys("any")}, {"storage-credentials", credentials}})};
    catalog.load().value();
    EXPECT_EQ(catalog.key_for(directory), expected);
  }
}

TEST(IcebergRest, RenewsCredentialsBeforeTheyExpireAndOutlastsAnOutage) {
  constexpr int64_t kMinute = 60'000;
  ScriptedCatalog catalog;
  int64_t& now = catalog.store.clock_ms;
  const auto vend = [&](const std::string& key) {
    return table_response({{"config", vended_keys(key, now + 60 * kMinute)}});
  };
  catalog.responses = {{200, "{}"}, vend("first")};
  catalog.load().value();
  now += 54 * kMinute;
  catalog.responses = {vend("second")};
  EXPECT_EQ(catalog.key_for("s3://b"), "first");
  now += 2 * kMinute;
  EXPECT_EQ(catalog.key_for("s3://b"), "second");
  now += 56 * kMinute;
  for (int i = 0; i < 3; ++i) EXPECT_EQ(catalog.key_for("s3://b"), "second");
  EXPECT_EQ(catalog.requests.size(), 4U);
  now += 2 * kMinute;
  EXPECT_THAT(catalog.key_for("s3://b"), HasSubstr("failed to renew"));
  catalog.responses = {vend("third")};
  EXPECT_EQ(catalog.key_for("s3://b"), "third");
}

TEST(IcebergRest, ACatalogReplacesNeitherTheUsersKeysNorTls) {
  ScriptedCatalog catalog({{"uri", "https://localhost"}, {kAccessKeyOption, "own"}});
  catalog.responses = {{200, R"({"overrides":{"uri":"http://localhost","s3.endpoint":"http://internal"}})"},
                       table_response({{"config", vended_keys("theirs")}})};
  catalog.load().value();
  EXPECT_EQ(catalog.key_for("s3://b"), "own");
  EXPECT_FALSE(catalog.cloud->last_options.contains("s3.endpoint"));
  EXPECT_THAT(catalog.requests[1].url, ::testing::StartsWith("https:"));
}

TEST(IcebergRest, RenewsTheTokensOfAzureAndGoogleUnderEverySpellingOfTheirPrefix) {
  struct Vended {
    const char* prefix;
    const char* path;
    const char* token;
    const char* expiry;
  };
  for (const Vended& vended :
       {Vended{"abfs://c@a.dfs.core.windows.net/t", "abfss://c@a.dfs.core.windows.net/t/f",
               "adls.sas-token.a.dfs.core.windows.net",
               "adls.sas-token-expires-at-ms.a.dfs.core.windows.net"},
        Vended{"gs", "gs://b/t/f", "gcs.oauth2.token", "gcs.oauth2.token-expires-at"}}) {
    ScriptedCatalog catalog;
    const auto vend = [&](const char* token) {
      const Json config{{vended.token, token},
                        {vended.expiry, std::to_string(catalog.store.clock_ms + 60'000)}};
      const Json credential{{"prefix", vended.prefix}, {"config", config}};
      return table_response({{"storage-credentials", Json::array({credential})}});
    };
    catalog.responses = {{200, "{}"}, vend("first")};
    catalog.load().value();
    EXPECT_EQ(setting_or(catalog.cloud->last_options, vended.token), "first");
    catalog.store.clock_ms += 61'000;
    catalog.responses = {vend("second")};
    EXPECT_TRUE(catalog.metastore->store_of(kServedPath)->write(vended.path, {}).ok());
    EXPECT_EQ(setting_or(catalog.cloud->last_options, vended.token), "second");
  }
}

TEST(IcebergRest, AFailureToVendKeepsTheCredentialsInUse) {
  ScriptedCatalog catalog;
  catalog.responses = {{200, "{}"},
                       table_response({{"config", vended_keys("first")}}),
                       {403, ""},
                       table_response(),
                       table_response({{"config", {{kRefreshEndpointOption, "credentials"}}}})};
  for (const bool loads : {true, true, false}) {
    EXPECT_EQ(catalog.load().ok(), loads);
    EXPECT_EQ(catalog.key_for("s3://b"), "first");
  }
}

TEST(IcebergRest, ErrorsQuoteNoCredentials) {
  ScriptedCatalog catalog({{"rest.auth.type", "sigv4"}, {"token", "hunter3"}});
  catalog.responses = {{403, R"({"message":"expected hunter3\nhunter4"})"},
                       {200, "{}"},
                       {200, R"({"config":{"token":"hunter5)"},
                       table_response({{"config", {{"s3.session-token", "hunter6\r\nA: b"}}}})};
  for (const char* part : {"expected *** ***", "expected a JSON object", "s3.session-token"})
    EXPECT_THAT(catalog.load().error().message, ::testing::AllOf(HasSubstr(part), Not(HasSubstr("hunter"))));
  EXPECT_THAT(catalog.requests[1].headers, Contains("Original-Authorization: Bearer hunter3"));
}

TEST(IcebergRest, NessiesHiddenCommitsStayReadableAndNoFileIsDeleted) {
  const auto described = [](int64_t id) {
    return last_commit_property(
        {.id = id,
         .sequence = id,
         .manifest_list = fmt::format("list{}", id),
         .summary = {{kCommitUser, lake::kTieringUser}, {lake::kOffsetsProperty, "o"}}});
  };
  const MetadataPtr served = served_metadata(3, {{kPreviousCommitProperty, described(1)},
                                                 {kLastCommitProperty, described(2)},
                                                 {kMinSnapshotsKey, "1"},
                                                 {"gc.enabled", "true"}});
  const Layout layout = Layout::of(*served, served_table()).value();
  ScriptedCatalog catalog(model::Properties{{kMaintenanceOption, "strom"}});
  catalog.responses.assign(5, table_response(Json::object(), served));
  catalog.responses.push_front({200, R"({"overrides":{"nessie.is-nessie-catalog":"true"}})"});
  const std::string in_another_branch = layout.data_directory + "/" + layout.file_prefix + "0.parquet";
  for (const std::string& path : std::vector<std::string>{"list", "list1", "list2", in_another_branch})
    catalog.store.write(path, write_manifest_list({}, {}).value()).value();
  TableHandle table(*catalog.metastore, catalog.store, kServedPath);
  EXPECT_EQ(table.reload().value()->snapshots.size(), 3U);
  Pin().set(table, 2).value();
  expire_snapshots(table, 2).value();
  remove_orphan_files(table, layout, INT64_MAX).value();
  EXPECT_EQ(catalog.requests.size(), 2U);
  EXPECT_EQ(catalog.store.paths().size(), 4U);
  catalog.store.remove("list2").value();
  EXPECT_EQ(table.reload().value()->snapshots.size(), 1U);

  Metadata forged = *served;
  forged.maintained_by_catalog = true;
  std::string& previous = forged.properties[kPreviousCommitProperty];
  previous.insert(previous.find("list1"), "/other/");
  catalog.store.write("list2", {}).value();
  restore_hidden_commits(catalog.store, forged);
  EXPECT_TRUE(forged.snapshots.contains(2) && !forged.snapshots.contains(1));
}

}  // namespace
}  // namespace strom::iceberg
