#include "model/store_option_names.h"

#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/options.h"
#include "base/options_known.h"
#include "base/strings.h"

namespace strom::model {

namespace {

// Names that only catalogs have. They also accept the server's spellings.
constexpr auto kCatalogStoreKeys = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"client.region", "s3.region"},
    {"s3.access-key-id", "s3.access-key"},
    {"s3.secret-access-key", "s3.secret-key"},
    {"s3.ca-file", "strom.s3.ca-file"},
    {"adls.account-key", "fs.azure.account.key"},
    {"adls.auth.shared-key.account.key", "fs.azure.account.key"},
    {"adls.sas-token", "fs.azure.sas.fixed.token"},
    {"adls.token", "strom.azure.access-token"},
    {"adls.client-id", "fs.azure.account.oauth2.client.id"},
    {"adls.client-secret", "fs.azure.account.oauth2.client.secret"},
    {"adls.tenant-id", "fs.azure.account.oauth2.msi.tenant"},
    {"gcs.oauth2.token", "strom.gs.access-token"},
    {"gcs.access-token", "strom.gs.access-token"},
    {"gcs.service.host", "fs.gs.storage.root.url"},
    {"client.access-key-id", "fs.oss.accessKeyId"},
    {"client.access-key-secret", "fs.oss.accessKeySecret"},
    {"client.security-token", "fs.oss.securityToken"},
});

constexpr auto kStoreAddressKeys = std::to_array<std::string_view>(
    {"strom.azure.endpoint", "fs.gs.storage.root.url", "fs.oss.endpoint", "fs.oss.region",
     "fs.cosn.bucket.endpoint_suffix", "fs.cosn.userinfo.region", "fs.obs.endpoint", "fs.obs.region"});

// Each of these starts a login. Azure's may be followed by an account.
constexpr auto kStoreLoginKeys = std::to_array<std::string_view>(
    {"fs.azure.account.key", "fs.azure.sas.fixed.token", "fs.azure.account.oauth2.client.id",
     "strom.azure.access-token", "fs.gs.auth.service.account.json.keyfile", "strom.gs.access-token",
     "fs.oss.accessKeyId", "fs.cosn.userinfo.secretId", "fs.obs.access.key"});
// These complete one.
constexpr auto kStoreLoginParts = std::to_array<std::string_view>(
    {"fs.azure.account.auth.type", "fs.azure.account.oauth2.client.secret",
     "fs.azure.account.oauth2.token.file", "strom.azure.reader.", "fs.gs.auth.type", "fs.oss.accessKeySecret",
     "fs.oss.securityToken", "fs.cosn.userinfo.secretKey", "fs.obs.secret.key"});

template <size_t N>
bool starts_with_one_of(std::string_view key, const std::array<std::string_view, N>& names) {
  return std::ranges::any_of(names, [&](std::string_view name) { return key.starts_with(name); });
}

// Iceberg's libraries name an account with or without its domain.
std::string sas_option_of(std::string_view account) {
  return fmt::format("fs.azure.sas.fixed.token.{}{}", account,
                     account.contains('.') ? "" : ".dfs.core.windows.net");
}

}  // namespace

std::string store_option_of(std::string_view key) {
  for (const std::string_view prefix : {"iceberg.hadoop.", "hadoop."}) {
    if (key.starts_with(prefix)) key.remove_prefix(prefix.size());
  }
  for (const auto& [theirs, ours] : kCatalogStoreKeys) {
    if (key == theirs) return std::string(ours);
  }
  constexpr std::string_view kSasPrefix = "adls.sas-token.";
  if (key.starts_with(kSasPrefix)) return sas_option_of(key.substr(kSasPrefix.size()));
  // Azure's options may end in an account, so not all of them have a row.
  if (key.starts_with("azure.")) return fmt::format("fs.{}", key);
  if (key.starts_with("fs.azure.")) return std::string(key);
  key = current_option_key(key);
  const bool known = std::ranges::find(option_rows(), key, &OptionRow::key) != option_rows().end();
  return known && store_kind_of_option(key) ? std::string(key) : std::string();
}

Properties options_of_connection_string(std::string_view text) {
  Properties options;
  for (const std::string_view part : split(text, ';')) {
    const size_t equals = part.find('=');
    if (equals == std::string_view::npos) continue;
    const std::string name = to_lower(part.substr(0, equals));
    const std::string value = without_final_slashes(part.substr(equals + 1));
    if (name == "accountkey") options.set("fs.azure.account.key", part.substr(equals + 1));
    if (name == "sharedaccesssignature") options.set("fs.azure.sas.fixed.token", part.substr(equals + 1));
    // Only an emulator or a gateway has the account in the path.
    if (name == "blobendpoint" && std::ranges::count(value, '/') > 2)
      options.set("strom.azure.endpoint", value.substr(0, value.rfind('/')));
  }
  return options;
}

bool is_store_address(std::string_view key, std::string_view value) {
  return strom::contains(kStoreAddressKeys, key) ||
         (key == "fs.gs.auth.type" && equal_ignoring_case(value, "UNAUTHENTICATED"));
}

bool has_store_login(const Properties& settings, StoreKind kind) {
  return std::ranges::any_of(settings, [&](const Properties::Entry& entry) {
    return !entry.second.empty() && store_kind_of_option(entry.first) == kind &&
           starts_with_one_of(entry.first, kStoreLoginKeys);
  });
}

void override_store_settings(Properties& settings, const Properties& upper) {
  Properties merged;
  for (const auto& [key, value] : settings) {
    const std::optional<StoreKind> kind = store_kind_of_option(key);
    const bool is_login =
        starts_with_one_of(key, kStoreLoginKeys) || starts_with_one_of(key, kStoreLoginParts);
    if (!is_login || !kind || !has_store_login(upper, *kind)) merged.set(key, value);
  }
  for (const auto& [key, value] : upper) merged.set(key, value);
  settings = std::move(merged);
}

}  // namespace strom::model
