#include "server/backup/mirror.h"

#include <algorithm>

#include "base/contains.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"
#include "model/node_table.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

std::vector<std::string> mirrored_roots() { return model::node_roots(model::InBackup::kFollowed); }

bool is_mirrored(const std::string& path) {
  static const std::vector<std::string> kRoots = mirrored_roots();
  return std::ranges::any_of(kRoots, [&](const std::string& root) {
    return path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
  });
}

Task<Status> read_one_node(metastore::Metastore& store, std::string path, Nodes& nodes,
                           std::vector<std::string>& children) {
  const auto node = STROM_CO_TRY(co_await store.get(path));
  if (!node) co_return Status();
  if (path != "/") nodes[path] = as_text(node->data);
  for (const std::string& name : STROM_CO_TRY(co_await store.children(path)))
    children.push_back(async::join_path(path, name));
  co_return Status();
}

}  // namespace

Task<Result<Nodes>> read_subtrees(metastore::Metastore& store, async::EventLoop& loop,
                                  std::vector<std::string> roots, std::vector<std::string> skipped) {
  Nodes nodes;
  while (!roots.empty()) {
    std::vector<std::string> children;
    const auto read = [&](std::string path) {
      return read_one_node(store, std::move(path), nodes, children);
    };
    for (Status& done : co_await async::for_each(loop, std::move(roots), coordinator::kNodesAtOnce, read))
      STROM_CO_TRY(std::move(done));
    std::erase_if(children, [&](const std::string& path) { return contains(skipped, path); });
    roots = std::move(children);
  }
  co_return nodes;
}

void Mirror::apply(const std::vector<Operation>& writes) {
  if (missed_) missed_->insert(missed_->end(), writes.begin(), writes.end());
  if (!nodes_) return;
  for (const Operation& write : writes) {
    if (write.kind == Operation::Kind::kCheck || !is_mirrored(write.path)) continue;
    if (write.kind == Operation::Kind::kDelete || write.kind == Operation::Kind::kDeleteTree) {
      erase_subtree(*nodes_, write.path);
    } else {
      (*nodes_)[write.path] = as_text(write.data);
    }
  }
}

// Events go on during the reads. Replaying their writes over whatever was read gives the state after them.
Task<Status> Mirror::load() {
  STROM_CHECK(!missed_ && !nodes_, "the metadata is mirrored twice");
  missed_.emplace();
  auto read = co_await read_subtrees(coordinator_.store(), loop_, mirrored_roots());
  // This event changes nothing, and ends after the one whose writes the reads may have seen in part.
  const Status drained = co_await coordinator_.submit(coordinator::GarbageDeleted{});
  const std::vector<Operation> missed = *std::exchange(missed_, std::nullopt);
  STROM_CO_TRY(drained);
  nodes_ = STROM_CO_TRY(std::move(read));
  apply(missed);
  co_return Status();
}

Task<Result<Nodes>> Mirror::capture() {
  if (!nodes_) STROM_CO_TRY(co_await load());
  std::vector<std::string> skipped = mirrored_roots();
  std::ranges::copy(model::node_roots(model::InBackup::kOmitted), std::back_inserter(skipped));
  Nodes nodes = *nodes_;
  std::vector<std::string> roots{"/"};
  for (const auto& [path, table] : coordinator_.state().tables) {
    if (!table.schema.auto_increment_columns().empty())
      roots.push_back(node_paths::auto_increment_counters(path));
  }
  for (auto& [path, data] : STROM_CO_TRY(
           co_await read_subtrees(coordinator_.store(), loop_, std::move(roots), std::move(skipped))))
    nodes[path] = std::move(data);
  co_return nodes;
}

}  // namespace strom::server::backup
