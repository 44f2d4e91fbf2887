// What tablet servers say about the lake of a table that release 0.4 has restored, before a coordinator has
// checked it for a damaged copy.
#include <gtest/gtest.h>

#include "client/admin.h"
#include "client/lake_record.h"
#include "model/node_paths.h"
#include "tests/sim/seeds.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class UncheckedTable : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    set_up_logging();
    ASSERT_TRUE(cluster_.start().ok());
    connection_ =
        await(client::Connection::open(*runtime_, loop(), {.servers = {{"server-0", 9123}}}, until()))
            .value();
  }

  void TearDown() override {
    run(world_, loop(), connection_->close());
    EXPECT_TRUE(cluster_.stop().ok());
  }

  // The coordinator does not see these nodes, so it never checks the table.
  model::TableInfo create_old_table(const std::string& name, bool is_restored) {
    const model::TablePath path{"fluss", name};
    model::SchemaBuilder schema;
    schema.column("id", model::DataType::big_int()).column("part", model::DataType::big_int());
    model::TableDescriptor descriptor{.schema = schema.primary_key({"id", "part"}).build().value()};
    descriptor.distribution = model::Distribution{.bucket_count = 2};
    if (GetParam()) descriptor.partition_keys = {"part"};
    client::Admin admin(*connection_);
    await(admin.create_table(path, descriptor, client::IfExists::kFail, until())).value();
    const model::TableInfo table = await(admin.table(path, until())).value();
    model::TableBucket bucket{table.table_id, std::nullopt, model::BucketId(1)};
    if (GetParam()) {
      await(admin.create_partition(path, {{{"part", "2"}}}, client::IfExists::kFail, until())).value();
      await(admin.create_partition(path, {{{"part", "1"}}}, client::IfExists::kFail, until())).value();
      const auto partitions = await(admin.list_partitions(path, {}, until())).value();
      bucket.partition = std::ranges::max(partitions, {}, &client::PartitionInfo::id).id;
    }
    world_.run_for(1s);
    const model::LakeTableNode lake{.snapshots = {{4, "a", "a"}}, .may_lack_losses = true};
    put(model::node_paths::lake_table(table.table_id), lake.to_json());
    const std::string node = model::node_paths::leader_and_isr(bucket);
    auto state =
        model::LeaderAndIsr::parse_json(as_text(cluster_.metadata().tree().find(node)->node.data)).value();
    if (is_restored) state.loss_epoch = state.leader_epoch;
    put(node, state.to_json());
    return table;
  }

  bool lake_may_be_newer(const model::TableInfo& table) {
    return await(client::read_lake_node(*connection_, table, until())).value().may_outlive_state();
  }

 private:
  async::EventLoop& loop() { return runtime_->loop(0); }
  async::Deadline until() { return async::Deadline::after(loop(), 1min); }
  template <class T>
  T await(async::Task<T> task) {
    return run(world_, loop(), std::move(task));
  }
  void put(const std::string& path, const std::string& text) {
    const auto store = cluster_.metadata().connect(loop());
    EXPECT_TRUE(await(store->commit({metastore::Operation::put(path, Buffer(text.begin(), text.end()))}))
                    .value()
                    .committed());
    await(store->close()).value();
  }

  async::SimWorld world_{1};
  SimCluster cluster_{world_, 1, {}};
  std::unique_ptr<async::SimRuntime> runtime_ = world_.add_machine("user").boot();
  std::unique_ptr<client::Connection> connection_;
};

TEST_P(UncheckedTable, CountsAsSalvagedOnlyIfItWasRestored) {
  const model::TableInfo restored = create_old_table("restored", true);
  const model::TableInfo upgraded = create_old_table("upgraded", false);
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(lake_may_be_newer(restored));
    EXPECT_FALSE(lake_may_be_newer(upgraded));
  }
}

INSTANTIATE_TEST_SUITE_P(Partitioned, UncheckedTable, ::testing::Bool());

}  // namespace
}  // namespace strom::sim
