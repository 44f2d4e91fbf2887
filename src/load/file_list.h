// Expands files, directories and globs into the list of files to load. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace strom::load {

inline constexpr size_t kMaxInputFiles = 100'000;

struct FileList {
  std::vector<std::string> paths;
  std::vector<std::string> warnings;
};

// Lists each file once, in the order of the arguments and then by name, with numbers compared by value. An
// argument that exists is never a glob. kInvalidConfig if an argument yields no file, or if a directory
// cannot be listed completely.
Result<FileList> list_files(const std::vector<std::string>& arguments);

}  // namespace strom::load
