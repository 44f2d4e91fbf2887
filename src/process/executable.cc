#include "process/executable.h"

#include <cstdlib>
#include <filesystem>

#include <unistd.h>

#include "process/program.h"

namespace strom::process {

namespace {

std::string own_directory() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
}

}  // namespace

std::optional<std::string> find_program(std::string_view name) {
  const char* search = std::getenv("PATH");
  const std::string directories = own_directory() + ":" + (search != nullptr ? search : "");
  for (std::string_view rest = directories; !rest.empty();) {
    const std::string_view directory = rest.substr(0, rest.find(':'));
    rest.remove_prefix(std::min(rest.size(), directory.size() + 1));
    std::string path = fmt::format("{}/{}", directory, name);
    if (!directory.empty() && access(path.c_str(), X_OK) == 0) return path;
  }
  return std::nullopt;
}

Result<std::string> find_strom_lake(const std::string& configured) {
  if (!configured.empty()) return configured;
  if (auto path = find_program("strom-lake")) return *path;
  return make_error(ErrorCode::kLakeStorageNotConfigured,
                    "this needs the executable strom-lake, which is neither in {} nor on PATH; copy it from "
                    "Strom's package",
                    own_directory());
}

}  // namespace strom::process
