#include "fs/uri.h"

#include <algorithm>

namespace strom::fs {

std::string_view scheme_of(std::string_view uri) {
  const size_t colon = uri.find(':');
  return colon < uri.find('/') ? uri.substr(0, colon) : std::string_view();
}

Result<std::string> local_path(std::string_view uri) {
  const std::string_view scheme = scheme_of(uri);
  if (scheme.empty()) return std::string(uri);
  std::string_view path = uri.substr(scheme.size() + 1);
  if (path.starts_with("//")) {
    const size_t slash = std::min(path.find('/', 2), path.size());
    const std::string_view host = path.substr(2, slash - 2);
    if (!host.empty() && host != "localhost")
      return make_error(ErrorCode::kStorage, "invalid file URI {}: remote host {} is not supported", uri,
                        host);
    path.remove_prefix(slash);
  }
  if (scheme != "file" || !path.starts_with('/')) {
    return make_error(ErrorCode::kStorage, "invalid local path {}: expected an absolute path or file:/PATH",
                      uri);
  }
  return std::string(path);
}

}  // namespace strom::fs
