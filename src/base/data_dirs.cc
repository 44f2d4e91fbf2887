#include "base/data_dirs.h"

#include <filesystem>

namespace strom {

namespace {

// With a slash at the end, so that what lies in a directory begins with its name.
std::string whole_path(const std::string& path) {
  std::error_code unknown;  // where this process is
  const std::filesystem::path whole = std::filesystem::absolute(path, unknown);
  return ((unknown ? std::filesystem::path(path) : whole) / "").lexically_normal().string();
}

}  // namespace

Result<std::vector<std::string>> data_dirs(const Options& options) {
  const std::string& several = options.get(option::kDataDirs);
  const std::string_view key = several.empty() ? "data.dir" : "data.dirs";
  std::vector<std::string> dirs;
  if (several.empty()) {
    dirs.push_back(options.get(option::kDataDir));
  } else {
    for (std::string_view path : split(several, ',')) dirs.emplace_back(path);
  }
  for (size_t i = 0; i < dirs.size(); ++i) {
    if (dirs[i].empty()) {
      return make_error(ErrorCode::kInvalidConfig, "{} {}; expected a directory path", key,
                        several.empty() ? "is empty" : "has an empty entry");
    }
    for (size_t j = 0; j < i; ++j) {
      const std::string one = whole_path(dirs[i]), other = whole_path(dirs[j]);
      if (!one.starts_with(other) && !other.starts_with(one)) continue;
      return make_error(ErrorCode::kInvalidConfig,
                        "{} has overlapping directories {} and {}; expected separate directories", key,
                        dirs[j], dirs[i]);
    }
  }
  return dirs;
}

}  // namespace strom
