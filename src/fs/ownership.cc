#include "fs/ownership.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <utility>

#include <sys/stat.h>
#include <unistd.h>

#include "fs/uri.h"

namespace strom::fs {
namespace {

struct OwnedDirectory {
  std::string path;
  uid_t owner = 0;
};

// For a missing location, returns the first directory that will be created, with the owner of its parent.
std::optional<OwnedDirectory> find_owned_directory(const std::string& location) {
  const Result<std::string> local = local_path(location);
  if (!local.ok() || local->empty()) return std::nullopt;
  std::error_code error;
  // chown -R follows no link.
  std::filesystem::path at =
      std::filesystem::weakly_canonical(std::filesystem::absolute(*local, error), error);
  if (error) return std::nullopt;
  std::filesystem::path top = at;
  struct stat status = {};
  while (::stat(at.c_str(), &status) != 0) {
    if (errno != ENOENT || !at.has_relative_path()) return std::nullopt;
    top = std::exchange(at, at.parent_path());
  }
  if (!S_ISDIR(status.st_mode)) return std::nullopt;
  return OwnedDirectory{top, status.st_uid};
}

}  // namespace

std::vector<std::string> ownership_warnings(const std::vector<std::string>& locations) {
  if (::geteuid() != 0) return {};
  std::vector<std::string> warnings;
  std::vector<OwnedDirectory> named;
  for (const std::string& location : locations) {
    const std::optional<OwnedDirectory> found = find_owned_directory(location);
    if (!found || found->owner == 0) continue;
    const OwnedDirectory& directory = *found;
    const auto covers = [&](const OwnedDirectory& one) {
      return (directory.path + "/").starts_with(one.path + "/") && one.owner == directory.owner;
    };
    if (std::ranges::any_of(named, covers)) continue;
    named.push_back(directory);
    warnings.push_back(
        fmt::format("running as root in another user's directory; when this command has ended, "
                    "run chown -R --from=0 {} on it path={}",
                    directory.owner, directory.path));
  }
  return warnings;
}

}  // namespace strom::fs
