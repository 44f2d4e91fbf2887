#include "server/storage/original_roots.h"

#include <sstream>

#include "fs/uri.h"

namespace strom::server {

std::string canonical_location(const fs::FileSystem& files, const std::string& uri) {
  const Result<std::string> resolved = files.resolve_root(uri);
  std::string location = resolved.ok() ? *resolved : uri;
  if (const std::string_view scheme = fs::scheme_of(location); scheme.starts_with("s3"))
    location.replace(0, scheme.size(), "s3");
  return location;
}

std::vector<std::string> split_locations(std::string_view lines) {
  std::vector<std::string> locations;
  std::istringstream in{std::string(lines)};
  for (std::string line; std::getline(in, line);) {
    if (!line.empty()) locations.push_back(line);
  }
  return locations;
}

}  // namespace strom::server
