// Plans against a model of etcd's keys must do what the same commits do to a Tree, whatever happens between a
// plan's read and its write.
#include "metastore/etcd/commit_plan.h"

#include <random>

#include <gtest/gtest.h>

#include "metastore/tree.h"

namespace strom::metastore::etcd {
namespace {

class KeySpace {
 public:
  KeyValues read(const Read& read) const {
    KeyValues found;
    const std::string end = read.range.end.empty() ? read.range.key + '\0' : read.range.end;
    for (auto at = keys_.lower_bound(read.range.key); at != keys_.end() && at->first < end; ++at) {
      found.push_back(at->second);
      if (read.keys_only) found.back().value.clear();
    }
    return found;
  }

  CommitOutcome prepare(const Layout& layout, const std::vector<Operation>& operations,
                        Transaction& transaction, const VersionCache& cache = {}) const {
    CommitPlan plan(layout, operations);
    plan.assume(cache);
    for (bool enough = false; !enough;) {
      std::vector<KeyValues> results;
      for (const Read& one : plan.reads()) results.push_back(read(one));
      enough = plan.learn(std::move(results), revision_).value();
    }
    return plan.decide(1, transaction).value();
  }

  bool write(const Transaction& transaction) {
    if (!std::ranges::all_of(transaction.guards, [this](const Guard& guard) { return holds(guard); }))
      return false;
    ++revision_;
    std::set<std::string> written;
    for (const Write& write : transaction.writes) {
      EXPECT_TRUE(written.insert(write.key).second) << "etcd refuses two writes to " << write.key;
      KeyValue& stored = keys_[write.key];
      stored = {write.key, write.value.value_or(""), stored.created == 0 ? revision_ : stored.created,
                revision_};
      if (!write.value) keys_.erase(write.key);
    }
    return true;
  }

  int64_t revision() const { return revision_; }

  std::map<std::string, std::string> values() const {
    std::map<std::string, std::string> all;
    for (const auto& [key, stored] : keys_) all[key] = stored.value;
    return all;
  }

 private:
  bool holds(const Guard& guard) const {
    KeyValues found = read({guard.range});
    if (found.empty()) found.emplace_back();
    return std::ranges::all_of(found, [&guard](const KeyValue& stored) {
      if (guard.kind == Guard::Kind::kModifiedAt) return stored.modified == guard.revision;
      return guard.kind == Guard::Kind::kCreatedAt ? stored.created == guard.revision
                                                   : stored.created < guard.revision;
    });
  }

  std::map<std::string, KeyValue> keys_;
  int64_t revision_ = 1;
};

std::vector<Operation> any_commit(std::mt19937& random) {
  // Some names sort next to "a/".
  constexpr std::array kNames{"/a", "/a", "/a", "/a", "/a", "/a.", "/a0"};
  std::vector<Operation> operations(1 + random() % 3);
  for (Operation& operation : operations) {
    operation.kind = random() % 3 == 0 ? Operation::Kind::kPut : static_cast<Operation::Kind>(random() % 6);
    for (size_t depth = 1 + random() % (random() % 4 == 0 ? 7 : 3); depth > 0; --depth)
      operation.path += kNames[random() % kNames.size()];
    operation.data = {static_cast<uint8_t>(random())};
    if (random() % 4 == 0) operation.version = static_cast<int32_t>(random() % 2);
  }
  return operations;
}

void collect_values(const Tree& tree, const Layout& layout, const std::string& parent,
                    std::map<std::string, std::string>& all) {
  for (const std::string& name : tree.find(parent.empty() ? "/" : parent)->children) {
    const std::string path = fmt::format("{}/{}", parent, name);
    all[layout.key(path)] = Layout::value_of(tree.find(path)->node);
    collect_values(tree, layout, path, all);
  }
}

TEST(EtcdCommitPlan, OverlappingCommitsAreSerial) {
  const Layout layout = Layout::of_root("strom").value();
  int conflicts = 0;
  int overlapped = 0;
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    KeySpace keys;
    Tree tree;
    std::vector<Tree::Change> changes;
    for (int round = 0; round < 30; ++round) {
      std::vector<std::pair<std::vector<Operation>, Transaction>> pending(4);
      for (auto& [operations, transaction] : pending) {
        operations = any_commit(random);
        const CommitOutcome outcome = keys.prepare(layout, operations, transaction);
        const CommitOutcome expected = tree.plan(operations, changes);
        ASSERT_EQ(std::pair(outcome.failure, outcome.failed), std::pair(expected.failure, expected.failed))
            << seed;
        if (outcome.committed() && transaction.writes.empty()) tree.apply(changes, kNoSession);
      }
      bool first = true;
      for (const auto& [operations, transaction] : pending) {
        if (transaction.writes.empty()) continue;
        const bool applied = keys.write(transaction);
        ASSERT_TRUE(applied || !first) << seed;
        if (!std::exchange(first, false)) ++(applied ? overlapped : conflicts);
        if (!applied) continue;
        ASSERT_TRUE(tree.plan(operations, changes).committed()) << seed;
        tree.apply(changes, kNoSession);
      }
      std::map<std::string, std::string> expected;
      collect_values(tree, layout, "", expected);
      ASSERT_EQ(keys.values(), expected) << seed;
    }
  }
  EXPECT_GT(conflicts, 100);
  EXPECT_GT(overlapped, 100);
}

// Other sessions change and remove nodes without the cache's knowledge.
TEST(EtcdCommitPlan, AnOutdatedCacheOnlyCausesAConflict) {
  const Layout layout = Layout::of_root("strom").value();
  int assumed = 0;
  int outdated = 0;
  for (uint32_t seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    KeySpace keys;
    VersionCache cache;
    Tree tree;
    std::vector<Tree::Change> changes;
    for (int round = 0; round < 100; ++round) {
      const std::vector<Operation> operations = any_commit(random);
      const bool is_own = random() % 3 != 0;
      Transaction transaction;
      bool applied = false;
      if (is_own && CommitPlan(layout, operations).assume(cache)) {
        applied = keys.prepare(layout, operations, transaction, cache).committed() && keys.write(transaction);
        ++(applied ? assumed : outdated);
      }
      if (!applied) {
        transaction = {};
        applied = keys.prepare(layout, operations, transaction).committed() && keys.write(transaction);
      }
      ASSERT_EQ(tree.plan(operations, changes).committed(), applied) << seed;
      if (applied) tree.apply(changes, kNoSession);
      if (applied && is_own) cache.note_written(transaction.writes, keys.revision());
      std::map<std::string, std::string> expected;
      collect_values(tree, layout, "", expected);
      ASSERT_EQ(keys.values(), expected) << seed;
    }
  }
  EXPECT_GT(assumed, 100);
  EXPECT_GT(outdated, 50);
}

TEST(EtcdCommitPlan, ReplacingCachedNodesReadsOnlyTheFence) {
  const Layout layout = Layout::of_root("strom").value();
  KeySpace keys;
  VersionCache cache;
  std::vector<Operation> operations{Operation::put("/epoch", {})};
  for (int i = 0; i < 1000; ++i)
    operations.push_back(Operation::put(fmt::format("/buckets/{}/leader", i), {1}));
  Transaction first;
  ASSERT_TRUE(keys.prepare(layout, operations, first).committed() && keys.write(first));
  cache.note_written(first.writes, keys.revision());

  operations.front() = Operation::check("/epoch", 0);
  CommitPlan plan(layout, operations);
  EXPECT_EQ(plan.reads().size(), 1001U);
  ASSERT_TRUE(plan.assume(cache));
  ASSERT_EQ(plan.reads().size(), 1U);
  EXPECT_EQ(plan.reads().front().range.key, layout.key("/epoch"));
  Transaction second;
  ASSERT_TRUE(keys.prepare(layout, operations, second, cache).committed() && keys.write(second));
  EXPECT_EQ(keys.values().at(layout.key("/buckets/999/leader")), Layout::value_of({Buffer{1}, 1}));
}

// Stored clusters depend on these bytes.
TEST(EtcdLayout, IsStable) {
  const Layout layout = Layout::of_root("/strom/").value();
  EXPECT_EQ(layout.key("/metadata/databases"), "/strom:02/metadata/databases");
  EXPECT_EQ(Layout::value_of({Buffer{'{', '}'}, 7}), "7:{}");
  EXPECT_FALSE(layout.path_of("/strom:01/metadata/databases").ok());
  EXPECT_FALSE(Layout::node_of({.value = "{}"}).ok());
  EXPECT_EQ(Layout::of_root("/strom:01").code(), ErrorCode::kInvalidConfig);
}

}  // namespace
}  // namespace strom::metastore::etcd
