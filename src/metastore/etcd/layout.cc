#include "metastore/etcd/layout.h"

#include <algorithm>
#include <charconv>

#include "base/strings.h"
#include "metastore/tree.h"

namespace strom::metastore::etcd {

namespace {

constexpr size_t kMaxRootBytes = 100;

Error foreign_key(std::string_view key) {
  return make_error(ErrorCode::kUnknownServerError,
                    "the etcd key {:?} was not written by Strom; restore the metadata", key);
}

}  // namespace

size_t depth_of(std::string_view path) { return path == "/" ? 0 : std::ranges::count(path, '/'); }

Result<Layout> Layout::of_root(std::string_view root) {
  if (root.size() > kMaxRootBytes || root.contains(':')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "invalid strom.etcd.root '{}'; expected a path of at most {} bytes without ':'", root,
                      kMaxRootBytes);
  }
  return Layout(fmt::format("/{}", trim(root, "/")));
}

std::string Layout::level(size_t depth) const { return fmt::format("{}:{:02}", root_, depth); }

// It sorts before all nodes, so that a deletion in key order first ends the sessions.
std::string Layout::session_key(int64_t lease) const { return fmt::format("{}:-session/{:x}", root_, lease); }

KeyRange Layout::below(std::string_view path, size_t distance) const {
  const std::string prefix = level(depth_of(path) + distance).append(path == "/" ? "" : path);
  return {prefix + '/', prefix + static_cast<char>('/' + 1)};
}

Result<std::string> Layout::path_of(std::string_view key) const {
  std::string path(key.substr(std::min(key.size(), level(0).size())));
  if (is_valid_path(path) && this->key(path) == key) return path;
  return foreign_key(key);
}

Result<Node> Layout::node_of(const KeyValue& stored) {
  const std::string_view value = stored.value;
  int32_t version = 0;
  const auto [end, error] = std::from_chars(value.begin(), value.end(), version);
  if (error != std::errc() || end == value.end() || *end != ':') return foreign_key(stored.key);
  return Node{Buffer(end + 1, value.end()), version};
}

std::string Layout::value_of(const Node& node) {
  return fmt::format("{}:", node.version).append(as_text(node.data));
}

}  // namespace strom::metastore::etcd
