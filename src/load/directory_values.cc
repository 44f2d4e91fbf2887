#include "load/directory_values.h"

#include <filesystem>

#include "s3/address.h"

namespace strom::load {

namespace {

// Unlike in a URL's query, + does not stand for a space.
std::string unescape_directory_name(std::string_view text) {
  std::string escaped;
  for (const char c : text) escaped += c == '+' ? std::string_view("%2B") : std::string_view(&c, 1);
  return s3::percent_decode(escaped);
}

}  // namespace

std::vector<DirectoryValue> directory_values(std::string_view path) {
  std::vector<DirectoryValue> values;
  for (const std::filesystem::path& part : std::filesystem::path(path).lexically_normal().parent_path()) {
    const std::string_view name = part.native();
    const size_t equals = name.find('=');
    if (equals == 0 || equals == std::string_view::npos) continue;
    DirectoryValue value{.key = unescape_directory_name(name.substr(0, equals))};
    const std::string_view text = name.substr(equals + 1);
    if (text != "__HIVE_DEFAULT_PARTITION__") value.text = unescape_directory_name(text);
    std::erase_if(values, [&](const DirectoryValue& outer) { return outer.key == value.key; });
    values.push_back(std::move(value));
  }
  return values;
}

}  // namespace strom::load
