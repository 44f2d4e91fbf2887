#include "process/executable.h"

#include <cstdlib>
#include <filesystem>

#include <unistd.h>

namespace strom::process {

Result<std::string> find_strom_lake(const std::string& configured) {
  if (!configured.empty()) return configured;
  std::error_code ignored;
  const std::string own = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
  const char* search = std::getenv("PATH");
  const std::string directories = own + ":" + (search != nullptr ? search : "");
  for (std::string_view rest = directories; !rest.empty();) {
    const std::string_view directory = rest.substr(0, rest.find(':'));
    rest.remove_prefix(std::min(rest.size(), directory.size() + 1));
    std::string path = fmt::format("{}/strom-lake", directory);
    if (!directory.empty() && access(path.c_str(), X_OK) == 0) return path;
  }
  return make_error(ErrorCode::kLakeStorageNotConfigured,
                    "this needs the executable strom-lake, which is neither in {} nor on PATH; copy it from "
                    "Strom's package",
                    own);
}

}  // namespace strom::process
