#include "load/directory_values.h"

#include <filesystem>

#include "base/strings.h"

namespace strom::load {

std::vector<DirectoryValue> directory_values(std::string_view path) {
  std::vector<DirectoryValue> values;
  for (const std::filesystem::path& part : std::filesystem::path(path).lexically_normal().parent_path()) {
    const std::string_view name = part.native();
    const size_t equals = name.find('=');
    if (equals == 0 || equals == std::string_view::npos) continue;
    DirectoryValue value{.key = percent_decode(name.substr(0, equals))};
    const std::string_view text = name.substr(equals + 1);
    if (text != "__HIVE_DEFAULT_PARTITION__") value.text = percent_decode(text);
    std::erase_if(values, [&](const DirectoryValue& outer) { return outer.key == value.key; });
    values.push_back(std::move(value));
  }
  return values;
}

}  // namespace strom::load
