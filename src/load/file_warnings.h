// FileWarnings: the warnings about several files, without a line for each file that has the same one. One
// thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "load/row_source.h"

namespace strom::load {

class FileWarnings {
 public:
  // `out` outlives this object.
  explicit FileWarnings(std::vector<std::string>& out) : out_(out) {}

  void add(std::string_view file, const std::string& warning) {
    if (++files_[warning] <= kNamedFiles) out_.push_back(fmt::format("{}: {}", file, warning));
  }
  // Adds the number of files that were not named.
  void finish() {
    for (const auto& [warning, files] : files_) {
      if (files > kNamedFiles)
        out_.push_back(fmt::format("{}: {}", quantity_of(files - kNamedFiles, "more file"), warning));
    }
    files_.clear();
  }

 private:
  static constexpr uint64_t kNamedFiles = 3;

  std::vector<std::string>& out_;
  std::map<std::string, uint64_t> files_;
};

}  // namespace strom::load
