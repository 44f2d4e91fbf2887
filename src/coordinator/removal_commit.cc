#include "coordinator/removal_commit.h"

#include <iterator>

#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using metastore::Operation;

namespace {

bool removes_tree(const Operation& write) { return write.kind == Operation::Kind::kDeleteTree; }

// The index of the median remove_tree after the first write, or 0 if there is none.
size_t bisection_point(const std::vector<Operation>& writes) {
  std::vector<size_t> points;
  for (size_t i = 1; i < writes.size(); ++i) {
    if (removes_tree(writes[i])) points.push_back(i);
  }
  return points.empty() ? 0 : points[points.size() / 2];
}

// `writes` is one remove_tree and the writes that belong to it.
Task<Status> remove_from_leaves(metastore::Metastore& store, const CommitTransaction& commit,
                                std::vector<Operation> writes) {
  const std::string root = writes.front().path;
  if (model::node_paths::parse_table(root)) {
    writes.front() = Operation::put(root, {});
    STROM_CO_TRY(co_await commit(std::exchange(writes, {Operation::remove_tree(root)})));
  }
  const auto names = STROM_CO_TRY(co_await store.children(root));
  std::vector<Operation> subtrees;
  subtrees.reserve(names.size());
  for (const std::string& name : names)
    subtrees.push_back(Operation::remove_tree(fmt::format("{}/{}", root, name)));
  STROM_CO_TRY(co_await commit_removals(store, commit, std::move(subtrees)));
  co_return co_await commit(std::move(writes));
}

}  // namespace

Task<Status> commit_removals(metastore::Metastore& store, const CommitTransaction& commit,
                             std::vector<Operation> writes) {
  if (writes.empty()) co_return Status();
  Status whole = co_await commit(writes);
  if (whole.code() != ErrorCode::kRecordTooLarge) co_return whole;
  const size_t point = bisection_point(writes);
  if (point == 0) {
    if (!removes_tree(writes.front())) co_return whole;
    co_return co_await remove_from_leaves(store, commit, std::move(writes));
  }
  std::vector<Operation> second(std::make_move_iterator(writes.begin() + static_cast<ptrdiff_t>(point)),
                                std::make_move_iterator(writes.end()));
  writes.resize(point);
  STROM_CO_TRY(co_await commit_removals(store, commit, std::move(writes)));
  co_return co_await commit_removals(store, commit, std::move(second));
}

}  // namespace strom::coordinator
