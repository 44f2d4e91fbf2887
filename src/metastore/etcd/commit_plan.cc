#include "metastore/etcd/commit_plan.h"

#include <set>

#include "metastore/tree.h"

namespace strom::metastore::etcd {

namespace {

std::set<std::string> operands_of(const std::vector<Operation>& operations) {
  std::set<std::string> paths;
  for (const Operation& operation : operations) paths.insert(operation.path);
  return paths;
}

}  // namespace

// Commits that create or remove nodes depend on more than their operands, and always read.
bool CommitPlan::assume(const VersionCache& cache) {
  using Kind = Operation::Kind;
  for (const Operation& operation : operations_) {
    if (operation.kind != Kind::kPut && operation.kind != Kind::kSet && operation.kind != Kind::kCheck)
      return false;
  }
  for (const Operation& operation : operations_) {
    if (operation.kind != Kind::kPut) continue;
    if (auto known = cache.find(layout_.key(operation.path)))
      assumed_.emplace(operation.path, *std::move(known));
  }
  for (const Operation& operation : operations_) {
    if (operation.kind != Kind::kPut) assumed_.erase(operation.path);
  }
  return !assumed_.empty();
}

std::vector<Read> CommitPlan::reads() const {
  std::vector<Read> reads;
  std::set<std::string> parents{"/"};
  const std::set<std::string> operands = operands_of(operations_);
  for (const Operation& operation : operations_) {
    if (operation.kind == Operation::Kind::kCreate ||
        (operation.kind == Operation::Kind::kPut && reads_put_parents_ &&
         !assumed_.contains(operation.path))) {
      for (std::string path = parent_of(operation.path); parents.insert(path).second;
           path = parent_of(path)) {
        if (!operands.contains(path)) reads.push_back({{layout_.key(path)}, true});
      }
    }
    size_t levels = operation.kind == Operation::Kind::kDelete ? 1 : 0;
    if (operation.kind == Operation::Kind::kDeleteTree) levels = tree_levels_;
    // A range that reaches the limit has more nodes than one transaction can remove.
    for (size_t distance = 1; distance <= levels; ++distance)
      reads.push_back({layout_.below(operation.path, distance), true, kMaxOperations});
  }
  // These come last, so that their values replace those of the reads above.
  for (const std::string& path : operands) {
    if (!assumed_.contains(path)) reads.push_back({{layout_.key(path)}});
  }
  return reads;
}

Result<bool> CommitPlan::learn(std::vector<KeyValues> results, int64_t revision) {
  found_.clear();
  revision_ = revision;
  for (KeyValues& range : results) {
    for (KeyValue& stored : range) {
      KeyValue& place = found_[stored.key];
      place = std::move(stored);
    }
  }
  for (const auto& [path, known] : assumed_) found_[known.key] = known;
  bool deeper = false;
  bool put_creates = false;
  for (const Operation& operation : operations_) {
    if (depth_of(operation.path) > kMaxDepth)
      return make_error(ErrorCode::kRecordTooLarge, "the path {} is deeper than {} levels", operation.path,
                        kMaxDepth);
    if (operation.kind == Operation::Kind::kDeleteTree && has_below(operation.path, tree_levels_))
      deeper = true;
    if (operation.kind == Operation::Kind::kPut && found(operation.path).created == 0) put_creates = true;
  }
  const bool enough = !deeper && (reads_put_parents_ || !put_creates);
  if (deeper) tree_levels_ *= 2;
  reads_put_parents_ = reads_put_parents_ || put_creates;
  return enough;
}

const KeyValue& CommitPlan::found(const std::string& path) const {
  static const KeyValue kMissing;
  const auto stored = found_.find(layout_.key(path));
  return stored == found_.end() ? kMissing : stored->second;
}

bool CommitPlan::has_below(const std::string& path, size_t distance) const {
  const KeyRange range = layout_.below(path, distance);
  const auto first = found_.lower_bound(range.key);
  return first != found_.end() && first->first < range.end;
}

// A range guard notices new nodes but not removed ones, which a removal can ignore. Below an empty level
// there can be no new node without one in that level.
void CommitPlan::guard_operands(Transaction& transaction) const {
  for (const std::string& path : operands_of(operations_))
    transaction.guards.push_back({{layout_.key(path)}, Guard::Kind::kModifiedAt, found(path).modified});
  for (const Operation& operation : operations_) {
    const bool whole_tree = operation.kind == Operation::Kind::kDeleteTree;
    if (!whole_tree && operation.kind != Operation::Kind::kDelete) continue;
    for (size_t distance = 1;; ++distance) {
      transaction.guards.push_back(
          {layout_.below(operation.path, distance), Guard::Kind::kCreatedBefore, revision_ + 1});
      if (!whole_tree || !has_below(operation.path, distance)) break;
    }
  }
}

Result<CommitOutcome> CommitPlan::decide(int64_t lease, Transaction& transaction) const {
  std::set<std::string> guarded = operands_of(operations_);
  Tree tree;
  for (const auto& [key, stored] : found_) {
    const std::string path = STROM_TRY(layout_.path_of(key));
    Node node;
    if (guarded.contains(path)) node = STROM_TRY(Layout::node_of(stored));
    tree.load(path, std::move(node));
  }
  std::vector<Tree::Change> changes;
  const CommitOutcome outcome = tree.plan(operations_, changes);
  if (!outcome.committed()) return outcome;

  guard_operands(transaction);
  guarded.insert("/");
  std::map<std::string, int64_t> created;  // with their leases
  for (const Operation& operation : operations_) {
    if (operation.kind == Operation::Kind::kCreate) created[operation.path] = operation.ephemeral ? lease : 0;
  }
  for (const Tree::Change& change : changes) {
    const KeyValue& before = found(change.path);
    // This also covers a node that the commit creates and removes again, since it leaves its parents behind.
    const std::string parent = parent_of(change.path);
    if (before.created == 0 && guarded.insert(parent).second)
      transaction.guards.push_back({{layout_.key(parent)}, Guard::Kind::kCreatedAt, found(parent).created});
    if (!change.node) {
      if (before.created != 0) transaction.writes.push_back({before.key});
      continue;
    }
    int64_t owner = change.ephemeral ? lease : 0;
    if (change.node->version != 0)
      owner = created.contains(change.path) ? created[change.path] : before.lease;
    transaction.writes.push_back({layout_.key(change.path), Layout::value_of(*change.node), owner});
  }
  return outcome;
}

}  // namespace strom::metastore::etcd
