// Drops that are kept, in the coordinator's shell: their several commits, and takeovers between them.
#include "coordinator/coordinator_testing.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/restore_election.h"

namespace strom::coordinator {
namespace {

class KeptDrops : public CoordinatorTest {
 protected:
  static constexpr int kPartitions = 12;
  const TablePath path_{"fluss", "t"};
  const std::string counter_ = model::node_paths::auto_increment_counter(path_, 1);

  // The partitions' nodes are so large that a drop and an undrop take several commits.
  Instance start_with_large_table() {
    server_up(0);
    Instance made = make({.remote_data_dir = "/" + std::string(50'000, 'r')});
    run(made.coordinator->start()).value();
    CreateTable create = table("t");
    create.descriptor.schema = model::SchemaBuilder()
                                   .column("id", model::DataType::integer())
                                   .column("day", model::DataType::string())
                                   .build()
                                   .value();
    create.descriptor.partition_keys = {"day"};
    run(made.coordinator->submit(create)).value();
    for (int i = 0; i < kPartitions; ++i)
      run(made.coordinator->submit(CreatePartition{path_, {{{"day", fmt::format("d{}", i)}}}})).value();
    return made;
  }

  DropTable kept_drop() const {
    return {.path = path_, .keep = KeepDropped{.expires = Timestamp(INT64_MAX)}};
  }
  const metastore::Tree::Entry* node(const std::string& path) { return service_.tree().find(path); }
  bool is_dropped() {
    const auto* own = node(model::node_paths::table(path_));
    return own == nullptr || own->node.data.empty();
  }

  // Ends the coordinator's session after `steps` steps of the event, and returns whether the event had ended.
  bool take_over_during(Instance& instance, Event event, int steps) {
    std::optional<Status> answer;
    begin(instance.coordinator->submit(std::move(event)), answer);
    world_.run_until([&] { return answer.has_value() || --steps < 0; }, std::chrono::minutes(1));
    const bool has_ended = answer.has_value();
    change_at_once(metastore::Operation::remove(std::string(model::node_paths::kActiveCoordinator)));
    const std::string epoch(model::node_paths::kCoordinatorEpoch);
    change_at_once(metastore::Operation::set(epoch, node(epoch)->node.data));
    stop(instance);
    instance = start();
    return has_ended;
  }

  // Returns whether the table exists. It is whole either way, and no replica is being deleted.
  bool expect_table_or_entry(const State& state) {
    const TableState* live = state.find_table(path_);
    EXPECT_EQ(state.dropped.size(), live != nullptr ? 0U : 1U);
    EXPECT_EQ(node(model::node_paths::dropped_entry(TableId(0))) == nullptr, live != nullptr);
    EXPECT_EQ(node(model::node_paths::table(path_)) == nullptr, live == nullptr);
    const TableState& whole = live != nullptr ? *live : state.dropped.at(TableId(0)).table;
    size_t buckets = 0;
    each_bucket_of(whole, [&](const TableBucket&, const BucketState&) { ++buckets; });
    EXPECT_EQ(buckets, size_t{kPartitions});
    EXPECT_TRUE(state.deletions.empty() && state.garbage.empty());
    return live != nullptr;
  }
};

TEST_F(KeptDrops, ATakeoverAtAnyStepLeavesTheTableOrItsEntry) {
  Instance instance = start_with_large_table();
  change_at_once(metastore::Operation::put(counter_, model::encode_counter(70)));
  std::set<std::pair<bool, bool>> outcomes;
  bool has_ended = false;
  for (int steps = 0; !has_ended && !HasFailure(); ++steps) {
    SCOPED_TRACE(steps);
    has_ended = take_over_during(instance, kept_drop(), steps);
    const bool stays = expect_table_or_entry(instance.coordinator->state());
    if (stays) run(instance.coordinator->submit(kept_drop())).value();
    has_ended &= take_over_during(instance, UndropTable{TableId(0)}, steps);
    const bool is_back = expect_table_or_entry(instance.coordinator->state());
    if (!is_back) run(instance.coordinator->submit(UndropTable{TableId(0)})).value();
    EXPECT_EQ(model::decode_counter(node(counter_)->node.data).value(), 70);
    outcomes.insert({{false, stays}, {true, is_back}});
  }
  EXPECT_EQ(outcomes.size(), 4U);
  stop(instance);
}

// A tablet server may reserve a range for as long as the table's node is not empty.
TEST_F(KeptDrops, AnUndroppedTableIssuesNoAutoIncrementIdAgain) {
  Instance instance = start_with_large_table();
  int64_t reserved = 0;
  std::optional<Status> answer;
  begin(instance.coordinator->submit(kept_drop()), answer);
  const auto reserve = [&] {
    if (!is_dropped()) change_at_once(metastore::Operation::put(counter_, model::encode_counter(++reserved)));
    return answer.has_value();
  };
  ASSERT_TRUE(world_.run_until(reserve, std::chrono::minutes(1)));
  ASSERT_TRUE(answer->ok());
  run(instance.coordinator->submit(UndropTable{TableId(0)})).value();
  EXPECT_GT(reserved, 3);
  EXPECT_EQ(model::decode_counter(node(counter_)->node.data).value(), reserved);
  stop(instance);
}

TEST_F(KeptDrops, AClosedReplicaDoesNotCountAsDeleted) {
  server_up(0);
  Instance instance = start();
  run(instance.coordinator->submit(table("t"))).value();
  std::optional<Status> dropped, deleted;
  begin(instance.coordinator->submit(kept_drop()), dropped);
  begin(instance.coordinator->submit(ChangeDropped{TableId(0), ChangeDropped::Kind::kDeleteData}), deleted);
  const State& state = instance.coordinator->state();
  ASSERT_TRUE(world_.run_until([&] { return !state.deletions.empty(); }, std::chrono::minutes(1)));
  ASSERT_TRUE(world_.run_until([&] { return state.deletions.empty(); }, std::chrono::minutes(1)));
  EXPECT_EQ(std::ranges::count(control_.arrived(0), std::string("stop 0/b0 epoch=0")), 2);
  stop(instance);
}

TEST_F(KeptDrops, AnAttachedTableGetsReplicasAndAwaitsItsElection) {
  server_up(0);
  Instance instance = start();
  Coordinator& active = *instance.coordinator;
  run(active.submit(table("model"))).value();
  AttachTable event{*active.state().find_table(TableId(0)), {}, "table-1"};
  event.table.path = path_;
  event.table.registration.table_id = TableId(1);
  event.table.buckets[BucketId(0)] = {{}, {.leader_epoch = LeaderEpoch(7)}, {}, {{"/m", model::Offset(9)}}};
  event.nodes[model::node_paths::schema(path_, model::SchemaId(1))] = event.table.schema.to_json();
  EXPECT_EQ(run(active.submit(event)).code(), ErrorCode::kInvalidTable);
  run(active.submit(ReserveTable{path_, "attempt", 0, Timestamp(INT64_MAX)})).value();
  run(active.submit(event)).value();
  stop(instance);
  instance = start();
  const State& state = instance.coordinator->state();
  const BucketState& attached = *state.find_bucket(bucket(1))->bucket;
  EXPECT_EQ(attached.replicas, std::vector{ServerId(0)});
  EXPECT_TRUE(awaits_restore_election(attached.leadership));
  EXPECT_EQ(attached.leadership.leader_epoch, LeaderEpoch(8));
  EXPECT_EQ(attached.remote_log->end, model::Offset(9));
  EXPECT_TRUE(state.garbage.empty());
  run(instance.coordinator->submit(kept_drop())).value();
  run(instance.coordinator->submit(UndropTable{TableId(1)})).value();
  EXPECT_TRUE(awaits_restore_election(state.find_bucket(bucket(1))->bucket->leadership));
  stop(instance);
}

}  // namespace
}  // namespace strom::coordinator
