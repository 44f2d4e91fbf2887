#include "log/disk_properties.h"

#include <map>

#include <fmt/format.h>

#include "base/parse_integer.h"
#include "base/strings.h"

namespace strom::log {
namespace {

std::map<std::string, std::string> parse_properties(std::string_view text) {
  std::map<std::string, std::string> properties;
  for (const std::string_view line : split(text, '\n', " \t\r\f")) {
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    size_t separator = std::min(line.find_first_of("=:"), line.size());
    std::string_view value = line.substr(std::min(separator + 1, line.size()));
    properties[std::string(trim(line.substr(0, separator), " \t\r\f"))] = trim(value, " \t\r\f");
  }
  return properties;
}

}  // namespace

std::string render_disk_properties(const DiskProperties& properties) {
  return fmt::format("version=1\ndisk.id={}\nserver.id={}\n", properties.disk_id, properties.server);
}

Result<DiskProperties> parse_disk_properties(std::string_view text) {
  auto properties = parse_properties(text);
  if (properties["version"] != "1") {
    return make_error(ErrorCode::kLogStorage, "expected version=1, found '{}'", properties["version"]);
  }
  DiskProperties parsed{.disk_id = properties["disk.id"]};
  if (parsed.disk_id.empty()) return make_error(ErrorCode::kLogStorage, "disk.id is missing");
  const std::string& server = properties["server.id"];
  const auto id = parse_integer<int32_t>(server);
  if (!id) return make_error(ErrorCode::kLogStorage, "expected a number for server.id, found '{}'", server);
  parsed.server = model::ServerId(*id);
  return parsed;
}

}  // namespace strom::log
