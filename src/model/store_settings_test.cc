// Which settings reach the object store of a lake, and which stay hidden.
#include "model/store_settings.h"

#include <gtest/gtest.h>

#include "base/options_dynamic.h"

namespace strom::model {
namespace {

constexpr LakeFormat kStoreFormat = LakeFormat::kIceberg;

TEST(StoreSettings, EverySpellingWorksInTheServerInAClientAndInACatalog) {
  for (const auto& [spelling, name] : Properties{{"endpoint", "s3.endpoint"},
                                                 {"region", "s3.region"},
                                                 {"endpoint.region", "s3.region"},
                                                 {"access-key", "s3.access-key"},
                                                 {"access.key", "s3.access-key"},
                                                 {"secret-key", "s3.secret-key"},
                                                 {"secret.key", "s3.secret-key"},
                                                 {"path-style-access", "s3.path-style-access"},
                                                 {"path.style.access", "s3.path-style-access"}}) {
    const Properties expected{{name, "true"}};
    for (const char* family : {"s3.", "s3a.", "fs.s3a."}) {
      const std::string key = family + spelling;
      const std::vector<OptionSetting> settings{{name, "false", "file"}, {key, "true", "-D"}};
      EXPECT_EQ(store_settings(lake_settings(Options::from_settings(settings).value()), kStoreFormat),
                expected)
          << key;
      EXPECT_EQ(store_settings({{key, "true"}}, kStoreFormat), expected) << key;
      for (const char* catalog : {"datalake.iceberg.", "datalake.iceberg.hadoop."})
        EXPECT_EQ(store_settings({{catalog + key, "true"}, {name, "false"}}, kStoreFormat), expected) << key;
      EXPECT_TRUE(store_settings({{"datalake.paimon." + key, "true"}}, kStoreFormat).empty()) << key;
    }
  }
}

TEST(StoreSettings, AClientOverridesWhatTheCatalogInheritedButNotItsOwnOptions) {
  const Properties reported{{"table.datalake.iceberg.warehouse", "s3://lake"},
                            {"table.datalake.iceberg.s3.endpoint", "inherited"},
                            {"table.datalake.iceberg.client.region", "own"},
                            {"table.datalake.iceberg.strom.inherited", "s3.endpoint"}};
  const auto store_of = [&](const Properties& given) {
    return store_settings(with_reported_catalog(reported, kStoreFormat, given), kStoreFormat);
  };
  EXPECT_EQ(store_of({}), (Properties{{"s3.endpoint", "inherited"}, {"s3.region", "own"}}));
  EXPECT_EQ(store_of({{"fs.s3a.endpoint", "given"}, {"s3.region", "given"}}),
            (Properties{{"s3.endpoint", "given"}, {"s3.region", "own"}}));
  EXPECT_EQ(store_of({{"datalake.iceberg.s3.endpoint", "catalog"},
                      {"s3.endpoint", "given"},
                      {"datalake.iceberg.s3.region", "catalog"}}),
            (Properties{{"s3.endpoint", "catalog"}, {"s3.region", "catalog"}}));
  const Properties merged =
      with_reported_catalog(reported, kStoreFormat, {{"datalake.iceberg.warehouse", "/old"}});
  EXPECT_EQ(*merged.find("datalake.iceberg.warehouse"), "s3://lake");
}

TEST(StoreSettings, TheLibrariesNamesForOtherStoresAreUnderstoodAndTheirSecretsHidden) {
  for (const auto& [given, name] : Properties{
           {"fs.oss.accessKeySecret", "fs.oss.accessKeySecret"},
           {"client.access-key-secret", "fs.oss.accessKeySecret"},
           {"iceberg.hadoop.fs.obs.secret.key", "fs.obs.secret.key"},
           {"hadoop.fs.cosn.userinfo.secretKey", "fs.cosn.userinfo.secretKey"},
           {"azure.account.key.a.dfs.core.windows.net", "fs.azure.account.key.a.dfs.core.windows.net"},
           {"adls.auth.shared-key.account.key", "fs.azure.account.key"},
           {"adls.sas-token.a", "fs.azure.sas.fixed.token.a.dfs.core.windows.net"},
           {"adls.sas-token.a.dfs.core.windows.net", "fs.azure.sas.fixed.token.a.dfs.core.windows.net"},
           {"gcs.oauth2.token", "strom.gs.access-token"}}) {
    EXPECT_EQ(store_settings({{"datalake.iceberg." + given, "x"}}, kStoreFormat), (Properties{{name, "x"}}));
    EXPECT_TRUE(is_secret_setting("datalake.iceberg." + given, "x")) << given;
  }
  EXPECT_EQ(own_store_settings({{"adls.connection-string", "AccountKey=k/==;BlobEndpoint=http://h:1/a/;"}}),
            (Properties{{"fs.azure.account.key", "k/=="}, {"strom.azure.endpoint", "http://h:1"}}));
  EXPECT_TRUE(own_store_settings({{"adls.connection-string", "BlobEndpoint=https://a.blob.net/"}}).empty());
}

TEST(StoreSettings, ACatalogsLoginReplacesTheWholeGeneralLoginOfThatStore) {
  const Properties options{{"fs.azure.account.key.a.dfs.core.windows.net", "general"},
                           {"strom.azure.endpoint", "http://h"},
                           {"fs.obs.access.key", "general"},
                           {"datalake.iceberg.adls.sas-token", "own"}};
  EXPECT_EQ(store_settings(options, kStoreFormat), (Properties{{"strom.azure.endpoint", "http://h"},
                                                               {"fs.obs.access.key", "general"},
                                                               {"fs.azure.sas.fixed.token", "own"}}));
}

TEST(StoreSettings, AClientTakesTheServersAddressButNotItsWayToLogIn) {
  const Properties reported{
      {"table.datalake.iceberg.gcs.service.host", "http://h"},
      {"table.datalake.iceberg.fs.gs.auth.type", "COMPUTE_ENGINE"},
      {"table.datalake.iceberg.fs.azure.account.oauth2.client.endpoint", "http://other"},
      {"table.datalake.iceberg.adls.client-id", "server"}};
  EXPECT_EQ(store_settings(with_reported_catalog(reported, kStoreFormat, {}), kStoreFormat),
            (Properties{{"fs.gs.storage.root.url", "http://h"}}));
}

TEST(StoreSettings, OnlyTheSecretsOfACatalogAreHidden) {
  for (const char* url : {"https://t0ken@catalog/v1", "https://catalog/v1?sig=abc", "jdbc:x://db;pwd=abc"})
    EXPECT_TRUE(is_secret_setting("datalake.iceberg.uri", url)) << url;
  for (const auto& [key, value] :
       Properties{{"datalake.iceberg.oauth2-server-uri", "https://login/a@b/oauth?tenant=1"},
                  {"datalake.paimon.warehouse", "abfs://container@account/keys"},
                  {"datalake.iceberg.rest.auth.type", "oauth2"},
                  {"csv.header.enabled", "true"},
                  {"paimon.fields.token.aggregate-function", "max"},
                  {"iceberg.write.parquet.bloom-filter-enabled.column.token", "true"}})
    EXPECT_FALSE(is_secret_property(key, value)) << key;
}

}  // namespace
}  // namespace strom::model
