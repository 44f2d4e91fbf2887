#include "fs/ownership.h"

#include <algorithm>
#include <filesystem>

#include <sys/stat.h>
#include <unistd.h>

#include "fs/uri.h"

namespace strom::fs {

std::vector<std::string> ownership_warnings(const std::vector<std::string>& locations) {
  if (::geteuid() != 0) return {};
  std::vector<std::string> warnings;
  std::vector<std::pair<std::string, uid_t>> named;
  for (const std::string& location : locations) {
    const Result<std::string> local = local_path(location);
    if (!local.ok()) continue;
    std::error_code error;
    const std::string path = std::filesystem::canonical(*local, error);  // chown -R follows no link.
    struct stat status = {};
    if (error || ::stat(path.c_str(), &status) != 0 || status.st_uid == 0) continue;
    const std::string with_slash = path + "/";
    const auto covers = [&](const auto& one) {
      return with_slash.starts_with(one.first) && one.second == status.st_uid;
    };
    if (std::ranges::any_of(named, covers)) continue;
    named.emplace_back(with_slash, status.st_uid);
    warnings.push_back(
        fmt::format("running as root in another user's directory; when this command has ended, "
                    "run chown -R --from=0 {} on it path={}",
                    status.st_uid, path));
  }
  return warnings;
}

}  // namespace strom::fs
