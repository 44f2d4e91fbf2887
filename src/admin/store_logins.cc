#include "admin/store_logins.h"

#include "base/object_stores.h"
#include "base/strings.h"
#include "model/store_settings.h"

namespace strom::admin {

namespace {

std::string duckdb_literal(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) literal.append(c == '\'' ? 2 : 1, c);
  return literal + "'";
}

std::string endpoint_setting(const model::Properties& store, std::string_view key) {
  const std::string url = without_final_slashes(setting_or(store, key));
  return url.empty() || url.contains("://") ? url : "https://" + url;
}

StoreLogins azure_logins(const std::string& warehouse, const model::Properties& store) {
  const size_t start = warehouse.find('@') + 1;
  const std::string host = warehouse.substr(start, warehouse.find('/', start) - start);
  const std::string account = host.substr(0, host.find('.'));
  const std::string endpoint = endpoint_setting(store, "strom.azure.endpoint");
  std::string connection = fmt::format("AccountName={};AccountKey=<account-key>;", account);
  if (endpoint.empty()) {
    const size_t domain = host.find('.', account.size() + 1) + 1;
    connection += "DefaultEndpointsProtocol=https;EndpointSuffix=" + host.substr(domain);
  } else {
    connection += fmt::format("BlobEndpoint={0}/{1};DfsEndpoint={0}/{1}", endpoint, account);
  }
  return {.duckdb = fmt::format("INSTALL azure;\nCREATE SECRET (TYPE azure, CONNECTION_STRING {});\n",
                                duckdb_literal(connection)),
          .pyiceberg = {{"adls.connection-string", connection}},
          .spark_iceberg = {{"adls.auth.shared-key.account.name", account},
                            {"adls.auth.shared-key.account.key", "<account-key>"}},
          .iceberg_package = "iceberg-azure-bundle",
          .spark_paimon = {{"fs.azure.account.key." + host, "<account-key>"}},
          .paimon_package = "paimon-azure",
          .note = "Replace <account-key> with a key of the storage account."};
}

StoreLogins gcs_logins(const model::Properties& store) {
  const std::string endpoint = endpoint_setting(store, "fs.gs.storage.root.url");
  const std::string duckdb_endpoint =
      endpoint.empty() ? ""
                       : fmt::format(", ENDPOINT {}, USE_SSL {}, URL_STYLE 'path'",
                                     duckdb_literal(endpoint.substr(endpoint.find("://") + 3)),
                                     endpoint.starts_with("https:"));
  StoreLogins logins{
      .duckdb = fmt::format("CREATE SECRET (TYPE gcs, KEY_ID '<access-key>', SECRET '<secret-key>'{});\n",
                            duckdb_endpoint),
      // PyArrow takes no token without a time of expiry. This one is in 2100.
      .pyiceberg = {{"gcs.oauth2.token", "<token>"}, {"gcs.oauth2.token-expires-at", "4102444800000"}},
      .spark_iceberg = {{"gcs.oauth2.token", "<token>"}},
      .iceberg_package = "iceberg-gcp-bundle",
      .spark_paimon = {{"fs.gs.auth.type", "SERVICE_ACCOUNT_JSON_KEYFILE"},
                       {"fs.gs.auth.service.account.json.keyfile", "<key-file>"}},
      .paimon_package = "paimon-gs",
      .note =
          "Replace <token> with the output of `gcloud auth print-access-token`, <key-file> with the path "
          "of a service account's key, and <access-key> and <secret-key> with an HMAC key."};
  // pypaimon has no option for the endpoint.
  if (endpoint.empty()) {
    logins.pypaimon.set("gcs.access-token", "<token>");
  } else {
    logins.spark_paimon.set("fs.gs.storage.root.url", endpoint + "/");
  }
  return logins;
}

// Iceberg's libraries reach OSS, COS and OBS as S3, at the endpoint that the catalog names.
StoreLogins s3_dialect_logins(StoreKind kind, const model::Properties& store, std::string package,
                              std::string_view id_key, std::string_view secret_key) {
  const model::Properties keys{{"s3.access-key-id", "<access-key>"},
                               {"s3.secret-access-key", "<secret-key>"}};
  StoreLogins logins{
      .spark_iceberg = keys,
      .iceberg_package = "iceberg-aws-bundle",
      .paimon_package = std::move(package),
      .note = fmt::format("Replace <access-key> and <secret-key> with {} keys that can read the "
                          "warehouse.",
                          object_store(kind).name)};
  logins.spark_iceberg.set("io-impl", "org.apache.iceberg.aws.s3.S3FileIO");
  for (const auto& [key, value] : store) {
    if (store_kind_of_option(key) == kind) logins.spark_paimon.set(key, value);
  }
  logins.spark_paimon.set(id_key, "<access-key>");
  logins.spark_paimon.set(secret_key, "<secret-key>");
  if (kind == StoreKind::kOss) {
    logins.pyiceberg = keys;
    logins.pypaimon = logins.spark_paimon;
  }
  return logins;
}

}  // namespace

StoreLogins store_logins(const std::string& warehouse, const model::Properties& store) {
  switch (const StoreKind kind = store_kind_of(warehouse).value_or(StoreKind::kS3)) {
    case StoreKind::kAzure:
      return azure_logins(warehouse, store);
    case StoreKind::kGcs:
      return gcs_logins(store);
    case StoreKind::kOss:
      return s3_dialect_logins(kind, store, "paimon-oss", "fs.oss.accessKeyId", "fs.oss.accessKeySecret");
    case StoreKind::kCos:
      return s3_dialect_logins(kind, store, "paimon-cosn", "fs.cosn.userinfo.secretId",
                               "fs.cosn.userinfo.secretKey");
    case StoreKind::kObs:
      return s3_dialect_logins(kind, store, "paimon-obs", "fs.obs.access.key", "fs.obs.secret.key");
    case StoreKind::kS3:
      break;
  }
  return {};
}

}  // namespace strom::admin
