#include "tests/sim/keyed_cluster.h"

#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "model/node_paths.h"
#include "tests/sim/seeds.h"

namespace strom::sim {

using namespace std::chrono_literals;

namespace {

ServerSettings keyed_cluster_settings(ServerSettings settings, int32_t replicas, SimObjectStore& store) {
  settings.replication_factor = replicas;
  settings.object_store = &store;
  return settings;
}

KeyedCluster::View view_on_shard(server::TabletShard& shard, const model::TableBucket& bucket) {
  const auto found = shard.replicas.find(bucket);
  if (!found.ok()) return {};
  const replica::Replica& replica = **found;
  const kv::KvTablet* tablet = replica.state_if_open();
  return {replica.log().start_offset(), replica.high_watermark(), replica.standby_offset(),
          tablet != nullptr ? tablet->mark().row_count : std::nullopt};
}

}  // namespace

KeyedCluster::KeyedCluster(uint64_t seed, ServerSettings settings, int32_t replicas)
    : world_(seed), cluster_(world_, 3, keyed_cluster_settings(std::move(settings), replicas, store_)) {
  set_up_logging();
  cluster_.metadata().set_session_time(1h);
  EXPECT_TRUE(cluster_.start().ok());
  EXPECT_TRUE(cluster_.standby().start().ok());
  EXPECT_TRUE(run(world_, client_.loop(), client_.create_database(path_.database)).ok());
  EXPECT_TRUE(run(world_, client_.loop(), client_.create_keyed_table(path_, 1)).ok());
  bucket_ = {run(world_, client_.loop(), client_.table_id(path_)).value(), std::nullopt, model::BucketId(0)};
}

KeyedCluster::~KeyedCluster() {
  run(world_, client_.loop(), client_.close());
  EXPECT_TRUE(cluster_.stop().ok());
}

bool KeyedCluster::is_registered(int32_t id) {
  return cluster_.metadata().tree().find(model::node_paths::tablet_server(model::ServerId(id))) != nullptr;
}

void KeyedCluster::feign_crash(int32_t id) {
  const std::string machine = fmt::format("server-{}", id);
  world_.fabric().cut("coordinator", machine);
  world_.fabric().heal("coordinator", machine);
  world_.fabric().refuse("coordinator", machine);
}

Status KeyedCluster::submit(coordinator::Event event) {
  server::Server& active = cluster_.coordinator().server();
  return run(world_, active.services().loop(), active.coordinator().submit(std::move(event)));
}

Status KeyedCluster::try_put(int32_t id, int64_t value, int32_t acks) {
  rpc::PutKvRequest request{.acks = acks, .table = bucket_.table, .timeout = 1s};
  request.buckets.push_back(
      {.bucket = bucket_.bucket, .records = table_.batch(model::kNoWriter, model::kNoSequence, id, value)});
  const auto response = STROM_TRY(run(world_, client_.loop(), client_.put(std::move(request))));
  if (response.buckets.at(0).error) return *response.buckets[0].error;
  if (acks != -1) return {};
  if (KeyedTable::is_gone(value)) {
    model_.erase(id);
  } else {
    model_[id] = value;
  }
  return {};
}

void KeyedCluster::write(int count) {
  for (int i = 0; i < count; ++i) {
    const auto id = static_cast<int32_t>(world_.random(1, kKeys));
    const int64_t value = next_value_++;
    ASSERT_TRUE(eventually([&] { return try_put(id, value).ok(); })) << state().to_json();
  }
}

void KeyedCluster::expect_rows() {
  rpc::LookupRequest request{.table = bucket_.table};
  request.buckets.push_back({.bucket = bucket_.bucket});
  for (int32_t id = 0; id <= kKeys; ++id) request.buckets[0].keys.push_back(table_.key(id));
  std::map<int32_t, int64_t> found;
  ASSERT_TRUE(eventually([&] {
    const auto response = run(world_, client_.loop(), client_.lookup(request));
    if (!response.ok() || response->buckets.at(0).error) return false;
    for (int32_t id = 0; id <= kKeys; ++id) {
      const auto& stored = response->buckets[0].values.at(static_cast<size_t>(id));
      if (stored) found[id] = table_.value(stored->view()).value();
    }
    return true;
  })) << state().to_json();
  EXPECT_EQ(found, model_);
  EXPECT_EQ(view(leader()).rows, std::ssize(model_));
}

KeyedCluster::View KeyedCluster::view(int32_t id) {
  const server::Services& services = server(id).server().services();
  const auto read = [bucket = bucket_](server::TabletShard& shard) { return view_on_shard(shard, bucket); };
  return run(world_, services.loop(), services.tablet(services.owner(bucket_), read, View()));
}

bool KeyedCluster::eventually(const std::function<bool()>& holds, async::Duration limit) {
  const async::Instant end = world_.now() + limit;
  while (!holds()) {
    if (world_.now() > end) return false;
    world_.run_for(20ms);
  }
  return true;
}

bool KeyedCluster::is_standby_current() {
  const model::LeaderAndIsr now = state();
  if (now.standby_replicas.empty()) return false;
  return view(now.standby_replicas[0].value).standby == view(now.leader.value).watermark;
}

}  // namespace strom::sim
