#include "strom/server/private_files.h"

#include <filesystem>

#include <sys/stat.h>
#include <unistd.h>

#include "base/data_dirs.h"
#include "base/logging.h"
#include "base/remote_dirs.h"
#include "cli/file_access.h"
#include "fs/uri.h"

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

std::vector<std::string> foreign_data_dir_warnings(const Options& options) {
  auto directories = data_dirs(options);
  if (::geteuid() != 0 || !directories.ok()) return {};
  std::vector<std::string> locations{options.get(option::kRemoteDataDir), options.get(option::kBackupDir)};
  if (const auto listed = remote_dirs(options); listed.ok()) {
    for (const RemoteDir& remote : *listed) locations.push_back(remote.path);
  }
  for (const std::string& location : locations) {
    if (const auto path = strom::fs::local_path(location); path.ok()) directories->push_back(*path);
  }
  std::vector<std::string> warnings;
  for (const std::string& directory : *directories) {
    std::error_code error;
    const std::string path = std::filesystem::canonical(directory, error);  // chown -R follows no link.
    struct stat status = {};
    if (error || ::stat(path.c_str(), &status) != 0 || status.st_uid == 0) continue;
    warnings.push_back(
        fmt::format("running as root in another user's directory; before that user starts a server again, "
                    "run chown -R --from=0 {} on it path={}",
                    status.st_uid, path));
  }
  return warnings;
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
