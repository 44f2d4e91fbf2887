// Layout: nodes as keys and values of etcd. A key starts with its node's depth, so the children of a node are
// one range. Pure; any thread. Format: docs/formats/etcd.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "metastore/etcd/messages.h"
#include "metastore/metastore.h"

namespace strom::metastore::etcd {

inline constexpr size_t kMaxDepth = 32;

// Returns 0 for "/" and 2 for "/a/b".
size_t depth_of(std::string_view path);

class Layout {
 public:
  // kInvalidConfig if the keys of this root could be mistaken for those of another.
  static Result<Layout> of_root(std::string_view root);

  std::string key(std::string_view path) const { return level(depth_of(path)).append(path); }
  std::string session_key(int64_t lease) const;
  // Returns the descendants at one distance: the children for 1.
  KeyRange below(std::string_view path, size_t distance) const;
  // Returns all nodes of the depths from `first` to `last`.
  KeyRange levels(size_t first, size_t last) const { return {level(first), level(last + 1)}; }

  // These fail for a key or value that Strom has not written.
  Result<std::string> path_of(std::string_view key) const;
  static Result<Node> node_of(const KeyValue& stored);
  static std::string value_of(const Node& node);

 private:
  explicit Layout(std::string root) : root_(std::move(root)) {}
  std::string level(size_t depth) const;

  std::string root_;
};

}  // namespace strom::metastore::etcd
