#include "tests/sim/stalls/stall_cluster.h"

#include <gtest/gtest.h>

#include "base/contains.h"
#include "tests/sim/seeds.h"

namespace strom::sim {

using namespace std::chrono_literals;

namespace {

// With the shorter lags, a stalled leader tries to evict its followers before the verdict.
ServerSettings stall_server_settings(uint64_t seed, const StallSettings& settings, SimObjectStore& store) {
  constexpr std::array kMaxLags = {"30 s", "4 s", "10 s", "4 s", "10 s"};
  return {.shards = 1 + seed % 2,
          .sync_before_ack = seed % 4 == 3,
          .min_in_sync = settings.min_in_sync,
          .replication_factor = StallCluster::kHosts,
          .max_lag = kMaxLags[seed % kMaxLags.size()],
          .flush_interval = "20 s",
          .object_store = &store,
          .fast_failover = seed % 7 != 0,
          .preferred_leader_delay = "2 s",
          .kafka = true,
          .writes_descriptors = true,
          .options = {{"strom.stall.timeout", fmt::format("{} s", settings.timeout.count())},
                      {"strom.group.buckets", "3"},
                      {"strom.scrub.interval", "1 h"},
                      {"strom.wal.flush-interval", "100 ms"},
                      {"strom.wal.consolidation-interval", "15 s"},
                      {"remote.log.task-interval-duration", "5 s"},
                      {"log.replica.high-watermark.checkpoint-interval", "5 s"},
                      {"kv.snapshot.interval", "15 s"}}};
}

}  // namespace

StallCluster::StallCluster(uint64_t seed, const StallSettings& settings)
    : world(seed), servers(world, kHosts, stall_server_settings(seed, settings, store)), settings_(settings) {
  set_up_logging();
  history.set_slow_until(async::Instant::never());
  servers.metadata().set_session_time(10s);
  servers.start().value();
  servers.standby().start().value();
  replicated = add_tables("replicated");
  diskless = add_tables("object");
  auditor_.watch(replicated);
  add_groups();
  EXPECT_EQ(blocked_writers(world.now(), 30s), "");
  for (int32_t host = 0; host < kHosts; ++host)
    EXPECT_TRUE(leads_any(host, replicated) && leads_any(host, diskless));
  world.run_for(Millis(world.random(0, 2000)));
}

StallCluster::~StallCluster() {
  for (int32_t host = 0; host < kHosts; ++host) {
    for (const StallFault fault : kStallFaults) set_fault(host, fault, false);
  }
  EXPECT_EQ(blocked_writers(world.now(), 30s), "") << "after the fault";
  for (const auto& canary : canaries_) canary->stop();
  EXPECT_TRUE(eventually([this] { return auditor_.all_same(); }, 3min)) << auditor_.out_of_sync();
  auditor_.read();
  inspector_.read_all(Loss::kNothing);
  EXPECT_EQ(history.violation(), "");
  inspector_.close();
  EXPECT_TRUE(servers.stop().ok());
}

StallCluster::Buckets StallCluster::add_tables(const std::string& storage) {
  inspector_.client().set_table_properties({{"table.storage", storage}});
  Buckets added;
  for (const bool keyed : {false, true}) {
    const model::TablePath path{
        "sim", fmt::format("{}{}", storage == "object" ? "diskless_" : "", keyed ? "keyed" : "log")};
    for (const auto& bucket :
         keyed ? inspector_.create_keyed(path, kHosts) : inspector_.create(path, kHosts)) {
      canaries_.push_back(std::make_unique<BucketCanary>(world, history, servers, path.table, bucket, keyed));
      canaries_.back()->start(settings_.write_interval);
      added.push_back(bucket);
      all.push_back(bucket);
    }
  }
  return added;
}

void StallCluster::add_groups() {
  std::set<std::string> coordinators;
  for (int number = 0; coordinators.size() < kHosts; ++number) {
    ASSERT_LT(number, 30) << "a server coordinates no group";
    auto group = std::make_unique<GroupCanary>(world, history, servers, fmt::format("group-{}", number));
    group->start(settings_.write_interval);
    EXPECT_TRUE(world.run_until([&] { return group->first_success_after({}) <= world.now(); }, 30s))
        << group->describe();
    coordinators.insert(group->coordinator());
    canaries_.push_back(std::move(group));
  }
}

bool StallCluster::eventually(const std::function<bool()>& holds, async::Duration limit) {
  for (const async::Instant end = world.now() + limit; !holds(); auditor_.look()) {
    if (world.now() >= end) return false;
    world.run_for(settings_.write_interval);
  }
  return true;
}

std::string StallCluster::blocked_writers(async::Instant fault, async::Duration limit) {
  std::string blocked;
  const auto all_write = [&] {
    blocked.clear();
    for (const auto& canary : canaries_) {
      // A full disk takes writes until the server has noticed it.
      if (canary->first_success_after(fault + 1s) > fault + limit) blocked += canary->describe() + "\n";
    }
    return blocked.empty();
  };
  eventually(all_write, fault + limit - world.now());
  return blocked;
}

std::vector<int32_t> StallCluster::leaders(const Buckets& buckets) {
  std::vector<int32_t> ids;
  for (const model::TableBucket& bucket : buckets) ids.push_back(servers.leadership(bucket)->leader.value);
  return ids;
}

bool StallCluster::leads_any(int32_t server, const Buckets& buckets) {
  return contains(leaders(buckets), server);
}

std::vector<int32_t> StallCluster::misleading_servers() {
  const auto is_stale = [this](const BucketState& state) {
    return state.leader != servers.leadership(state.bucket)->leader.value;
  };
  std::vector<int32_t> misleading;
  for (int32_t id = 0; id < kHosts; ++id) {
    SimClient client(world, fmt::format("asks-{}-at-{}", id, world.now().ns), machines_of_host(id).front());
    const bool misleads =
        std::ranges::any_of(inspector_.tables(), [&](const model::PhysicalTablePath& table) {
          const auto told = run(world, client.loop(), client.buckets(table));
          return told.ok() && std::ranges::any_of(*told, is_stale);
        });
    if (misleads) misleading.push_back(id);
    run(world, client.loop(), client.close());
  }
  return misleading;
}

std::string StallCluster::health() {
  const auto issues = run(world, inspector_.client().loop(), inspector_.client().health());
  return issues.ok() ? *issues : issues.error().message;
}

Status StallCluster::readiness(int32_t server) {
  const server::Server& process = servers.tablet_server(server).server();
  async::EventLoop& loop = process.services().loop();
  return run(world, loop, process.check_ready(loop));
}

}  // namespace strom::sim
