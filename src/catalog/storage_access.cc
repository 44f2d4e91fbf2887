#include "catalog/storage_access.h"

#include "base/display_text.h"
#include "base/object_stores.h"
#include "model/store_settings.h"
#include "objectstore/s3_file_system.h"
#include "objectstore/session_policy.h"
#include "objectstore/token.h"

namespace strom::catalog {

namespace {

Status check_confined(const TableSite& site, const TableMetadata& table) {
  if (!site.exclusive) {
    return make_error(
        ErrorCode::kSecurityToken,
        "{} may hold remote logs, snapshots or backups; give the warehouse a directory of its own",
        site.directory);
  }
  // Credentials that miss some files would only displace the engine's own.
  for (const std::string& path : table.write_paths) {
    if (is_in_directory(path, site.directory)) continue;
    return make_error(ErrorCode::kSecurityToken, "the table has files in {}, outside its directory {}",
                      excerpt(path, 200), site.directory);
  }
  return {};
}

std::string configured_url(const TableSite& site, std::string_view key) {
  const auto endpoint = objectstore::parse_endpoint(setting_or(site.store, key));
  return endpoint.ok() ? endpoint->url() : "";
}

model::Properties azure_address(const TableSite& site) {
  const size_t start = site.directory.find('@') + 1;
  const std::string host = site.directory.substr(start, site.directory.find('/', start) - start);
  const std::string account = host.substr(0, host.find('.'));
  model::Properties address{{"adls.account-name", account}};
  const std::string url = configured_url(site, "strom.azure.endpoint");
  if (url.empty()) return address;
  const std::string scheme = url.substr(0, url.find(':'));
  const std::string authority = url.substr(scheme.size() + 3);
  // These are for the Java library, for adlfs and for PyArrow.
  address.set("adls.connection-string." + host, fmt::format("{}/{}", url, account));
  address.set("adls.account-host", fmt::format("{}/{}", authority, account));
  for (const char* api : {"blob", "dfs"}) {
    address.set(fmt::format("adls.{}-storage-authority", api), authority);
    address.set(fmt::format("adls.{}-storage-scheme", api), scheme);
  }
  return address;
}

}  // namespace

model::Properties store_address(const fs::FileSystem& files, const TableSite& site) {
  const auto* store = dynamic_cast<const objectstore::S3FileSystem*>(&files);
  if (store == nullptr) return {};
  const objectstore::Config& config = store->config();
  if (config.kind == StoreKind::kAzure) return azure_address(site);
  if (config.kind == StoreKind::kGcs) {
    const std::string url = configured_url(site, "fs.gs.storage.root.url");
    return url.empty() ? model::Properties() : model::Properties{{"gcs.service.host", url}};
  }
  // Without the final slash, ClickHouse 26.9 derives a wrong path for the metadata file.
  model::Properties address{{"s3.endpoint", config.endpoint.url() + "/"},
                            {"s3.path-style-access", config.path_style ? "true" : "false"},
                            {"s3.region", config.region},
                            {"client.region", config.region}};
  if (config.kind == StoreKind::kOss) {
    address.set("oss.endpoint", config.endpoint.url());
    address.set("s3.force-virtual-addressing", config.path_style ? "false" : "true");
  }
  return address;
}

Status sts_status(const fs::FileSystem& files) {
  const auto* store = dynamic_cast<const objectstore::S3FileSystem*>(&files);
  return store != nullptr ? store->token_status() : Status();
}

fs::TokenScope empty_lake_scope(std::string principal, const std::string& root, bool is_paimon) {
  if (is_paimon)
    return {
        std::move(principal), {}, {root + "/schema", root + "/snapshot", root + "/tag", root + "/branch"}};
  // Iceberg's manifests have the bounds of columns.
  return {std::move(principal), {objectstore::denied_keys(root, ".avro")}, {root + "/metadata"}};
}

async::Task<Result<model::Properties>> vend_credentials(async::EventLoop& loop, fs::FileSystem& files,
                                                        const TableSite& site, const TableMetadata& table,
                                                        std::string principal) {
  if (!objectstore::is_s3_uri(site.directory)) co_return model::Properties();
  STROM_CO_TRY(check_confined(site, table));
  fs::TokenScope scope{.principal = std::move(principal), .readable = {}, .listable = {site.directory}};
  const bool is_empty = !table.sighting.has_snapshots;
  if (is_empty) scope = empty_lake_scope(scope.principal, site.directory, false);
  if (!files.can_scope(scope)) {
    co_return Error{ErrorCode::kSecurityToken,
                    "they cannot be restricted to one table: strom.s3.session-policies is false, or the "
                    "table's path is too long for a session policy"};
  }
  const fs::AccessToken token = STROM_CO_TRY(co_await files.scoped_token(loop, std::move(scope)));
  const objectstore::Config issued =
      STROM_CO_TRY(objectstore::config_of_token(token, [](const char*) { return std::string(); }));
  model::Properties properties{{"s3.access-key-id", issued.credentials->access_key},
                               {"s3.secret-access-key", issued.credentials->secret_key},
                               {"s3.session-token", issued.credentials->session_token}};
  // An engine that keeps the table open must renew those of an empty table before it reads the first rows.
  if (token.expires_ms)
    properties.set("s3.session-token-expires-at-ms", std::to_string(is_empty ? 0 : *token.expires_ms));
  co_return properties;
}

}  // namespace strom::catalog
