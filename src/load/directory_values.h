// The column values in Hive-style directory names such as day=2030-03-17. Pure. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace strom::load {

struct DirectoryValue {
  std::string key;
  std::optional<std::string> text;  // This is unset for null.

  friend bool operator==(const DirectoryValue&, const DirectoryValue&) = default;
};

// Returns the decoded values of the directories in a file's path, outermost first. The keys are distinct: the
// innermost directory takes precedence.
std::vector<DirectoryValue> directory_values(std::string_view path);

}  // namespace strom::load
