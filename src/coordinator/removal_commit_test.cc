#include "coordinator/removal_commit.h"

#include <random>

#include "coordinator/coordinator_testing.h"
#include "coordinator/plan.h"

namespace strom::coordinator {
namespace {

using metastore::Operation;

class RemovalCommit : public CoordinatorTest {
 protected:
  size_t nodes_below(const std::string& path) {
    const auto* entry = service_.tree().find(path);
    if (entry == nullptr) return 0;
    size_t count = 1;
    for (const std::string& child : entry->children) count += nodes_below(fmt::format("{}/{}", path, child));
    return count;
  }

  // A store that takes `limit_` nodes per transaction, and a coordinator that crashes after `commits_left_`.
  async::Task<Status> commit_limited(metastore::Metastore& store, std::vector<Operation> writes) {
    size_t nodes = 0;
    for (const Operation& write : writes)
      nodes += write.kind == Operation::Kind::kDeleteTree ? nodes_below(write.path) : 1;
    if (nodes > limit_) co_return make_error(ErrorCode::kRecordTooLarge, "{} nodes", nodes);
    if (commits_left_-- == 0) co_return make_error(ErrorCode::kNetwork, "crashed");
    const auto outcome = STROM_CO_TRY(co_await store.commit(std::move(writes)));
    EXPECT_TRUE(outcome.committed());
    co_return Status();
  }

  // Returns the number of partitions of each table.
  std::map<TablePath, size_t> populate(Coordinator& coordinator, std::mt19937& random) {
    std::map<TablePath, size_t> tables;
    const auto schema = model::SchemaBuilder()
                            .column("k", model::DataType::integer())
                            .column("p", model::DataType::string())
                            .primary_key({"k", "p"})
                            .build();
    const auto descriptor = model::normalize({.schema = schema.value(), .partition_keys = {"p"}}).value();
    run(coordinator.submit(CreateDatabase{"db", {}, false})).value();
    for (int i = 0; i < 3; ++i) {
      const TablePath path{"db", fmt::format("t{}", i)};
      run(coordinator.submit(CreateTable{path, descriptor})).value();
      tables[path] = random() % 8;
      for (size_t p = 0; p < tables[path]; ++p)
        run(coordinator.submit(CreatePartition{path, {{{"p", fmt::to_string(p)}}}})).value();
    }
    return tables;
  }

  size_t limit_ = 0;
  int commits_left_ = 0;
};

// Wherever a cascading drop is interrupted, the next coordinator has each table whole or not at all.
TEST_F(RemovalCommit, InterruptedDropLeavesWholeTablesOnly) {
  server_up(0);
  Instance active = start();
  int interrupted = 0;
  constexpr int kSeeds = 30;
  for (uint32_t seed = 0; seed < kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto tables = populate(*active.coordinator, random);
    Plan drop = plan_drop_database(active.coordinator->state(), {}, {"db", false, true});
    stop(active);

    limit_ = 3 + random() % 10;
    commits_left_ = static_cast<int>(random() % 16);
    const auto store = service_.connect(loop());
    const CommitTransaction commit = [&](std::vector<Operation> writes) {
      return commit_limited(*store, std::move(writes));
    };
    const Status dropped = run(commit_removals(*store, commit, std::move(drop.writes)));
    ASSERT_NE(dropped.code(), ErrorCode::kRecordTooLarge);
    interrupted += dropped.ok() ? 0 : 1;
    run(store->close()).value();

    active = start();
    const State& state = active.coordinator->state();
    EXPECT_EQ(state.databases.contains("db"), !dropped.ok());
    for (const auto& [path, partitions] : tables) {
      const TableState* table = state.find_table(path);
      if (table == nullptr) {
        EXPECT_EQ(nodes_below(model::node_paths::table(path)), 0u);
        continue;
      }
      EXPECT_EQ(table->partitions.size(), partitions);
      EXPECT_FALSE(state.garbage.contains(fmt::format("table-{}", table->id())));
    }
    run(active.coordinator->submit(DropDatabase{"db", true, true})).value();
    // Each dropped table's snapshots are scheduled for deletion.
    EXPECT_EQ(state.garbage.size(), 3 * (seed + 1));
  }
  EXPECT_GT(interrupted, 0);
  EXPECT_LT(interrupted, kSeeds);
  stop(active);
}

}  // namespace
}  // namespace strom::coordinator
