#include "strom/server/private_files.h"

#include <algorithm>
#include <filesystem>

#include <sys/stat.h>

#include "backup_copy/vault.h"
#include "base/data_dirs.h"
#include "base/logging.h"
#include "base/remote_dirs.h"
#include "cli/file_access.h"
#include "model/store_settings.h"

namespace strom::app {
namespace {

// Returns nothing unless some listener requires a login or ACLs apply.
std::vector<std::string> data_dirs_to_protect(const Options& options) {
  const std::string protocols = to_lower(options.get(option::kSecurityProtocolMap));
  const bool secured =
      options.get(option::kAuthorizerEnabled) || protocols.contains("sasl") || protocols.contains("mtls");
  const auto directories = data_dirs(options);
  return secured && directories.ok() ? *directories : std::vector<std::string>();
}

}  // namespace

std::vector<std::string> protect_data_dirs(const Options& options) {
  std::vector<std::string> warnings;
  for (const std::string& directory : data_dirs_to_protect(options)) {
    const std::filesystem::path with_slash = (std::filesystem::path(directory) / "").lexically_normal();
    std::error_code ignored;
    std::filesystem::create_directories(with_slash.parent_path().parent_path(), ignored);
    ::mkdir(directory.c_str(), 0750);
    if (!is_open_to_all(directory)) continue;
    warnings.push_back("all local users can read the rows in a data directory; run chmod o= on it path=" +
                       directory);
  }
  return warnings;
}

std::vector<std::string> table_locations(const Options& options) {
  std::vector<std::string> locations{options.get(option::kRemoteDataDir)};
  if (const auto listed = remote_dirs(options); listed.ok()) {
    for (const RemoteDir& remote : *listed) locations.push_back(remote.path);
  }
  for (const auto& [key, value] : model::lake_settings(options)) {
    // A warehouse without a slash may be a name in a catalog.
    if (key.ends_with(".warehouse") && value.contains('/')) locations.push_back(value);
  }
  return locations;
}

std::vector<std::string> server_locations(const Options& options) {
  const auto directories = data_dirs(options);
  std::vector<std::string> locations = directories.ok() ? *directories : std::vector<std::string>();
  std::ranges::move(table_locations(options), std::back_inserter(locations));
  locations.push_back(options.get(option::kBackupDir));
  locations.push_back(backup_copy::Address::parse(options.get(option::kBackupCopyDir)).directory);
  return locations;
}

void warn_of_open_secrets(std::span<const std::string> configs, const Options& options) {
  const auto warn = [](const std::string& path) {
    log_warn("server", "all local users can read the secrets in a file; run chmod o= on it path={}", path);
  };
  for (const std::string& path : configs) {
    if (exposes_secrets(path)) warn(path);
  }
  const std::string& key = options.get(option::kSslKeyPath);
  const std::string& key_file = key.empty() ? options.get(option::kSslCertificatePath) : key;
  if (is_open_to_all(key_file)) warn(key_file);
  if (is_open_to_all(options.get(option::kEtcdKeyPath))) warn(options.get(option::kEtcdKeyPath));
}

}  // namespace strom::app
