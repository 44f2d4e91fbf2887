// Followers' fetch sessions in a whole cluster: what an append costs beside quiet buckets, and that no bucket
// is left behind when a session breaks. A session never reads a bucket that it has not been told of, and no
// follower leaves the ISR within these tests' patience, so a lost wake-up shows as a write that times out.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "format/log_batch_builder.h"
#include "server/core/fetch_session_pool.h"
#include "tests/sim/replicated_log.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

// A ReplicatedLog, and further tables whose buckets are replicated to the same three servers.
class SessionCluster {
 public:
  SessionCluster(uint64_t seed, std::map<std::string, std::string> options)
      : log(seed, {.shards = 2, .max_lag = "1 h", .options = std::move(options)}),
        client_(log.world(), "session-client", &log.cluster()) {}
  SessionCluster(const SessionCluster&) = delete;
  SessionCluster& operator=(const SessionCluster&) = delete;
  ~SessionCluster() { run(log.world(), client_.loop(), client_.close()); }

  void add_table(int32_t count) {
    const model::TablePath path{"db", fmt::format("quiet{}", buckets.size())};
    EXPECT_TRUE(run(log.world(), client_.loop(), client_.create_table(path, count, false)).ok());
    const model::TableId table = run(log.world(), client_.loop(), client_.table_id(path)).value();
    for (int32_t i = 0; i < count; ++i) buckets.push_back({table, std::nullopt, model::BucketId(i)});
  }

  // Appends a row with acks=-1, and waits until all three replicas know that it is committed.
  bool replicates_within(const model::TableBucket& bucket, async::Duration time) {
    const async::Instant until = log.world().now() + time;
    std::optional<model::Offset> row;
    while (!(row = append(bucket))) {
      if (log.world().now() > until) return false;
      log.world().run_for(20ms);
    }
    for (int32_t id = 0; id < 3; ++id) {
      while (watermark_on(id, bucket) <= *row && log.world().now() <= until) log.world().run_for(2ms);
    }
    return log.world().now() <= until;
  }

  bool all_have_isr_of(size_t size) {
    return std::ranges::all_of(buckets, [&](const auto& bucket) {
      return log.cluster().leadership(bucket).value().isr.size() == size;
    });
  }

  const server::Services& services(int32_t id) { return log.cluster().tablet_server(id).server().services(); }
  // Of all tablet servers.
  double metric(const std::string& name) {
    double total = 0;
    for (int32_t id = 0; id < 3; ++id) {
      for (const auto& [labels, value] : services(id).facts().metric_registry->values(name)) total += value;
    }
    return total;
  }
  double bucket_visits() {
    return metric("strom_fetch_bucket_reads_total") + metric("strom_fetch_follower_bucket_visits_total");
  }
  double bytes_between_servers() {
    size_t total = 0;
    for (int32_t from = 0; from < 3; ++from) {
      for (int32_t to = 0; to < 3; ++to) total += log.world().fabric().bytes_sent(machine(from), machine(to));
    }
    return static_cast<double>(total);
  }
  static std::string machine(int32_t id) { return fmt::format("server-{}", id); }

  ReplicatedLog log;
  std::vector<model::TableBucket> buckets;  // of the further tables

 private:
  std::optional<model::Offset> append(const model::TableBucket& bucket) {
    format::LogBatchBuilder builder({});
    builder.add_row(format::ChangeType::kAppendOnly, as_bytes(std::string_view("row")));
    rpc::ProduceLogRequest request{.acks = -1, .table = bucket.table, .timeout = Millis(1000)};
    request.buckets.push_back({.bucket = bucket.bucket, .records = Slice::own(std::move(builder).finish())});
    const auto response = run(log.world(), client_.loop(), client_.produce(std::move(request)));
    if (!response.ok() || response->buckets.at(0).error) return std::nullopt;
    return response->buckets[0].base_offset;
  }

  model::Offset watermark_on(int32_t id, const model::TableBucket& bucket) {
    const auto read = [bucket](server::TabletShard& shard) {
      const auto replica = shard.replicas.find(bucket);
      return replica.ok() ? (*replica)->high_watermark() : model::Offset(0);
    };
    const server::Services& home = services(id);
    return run(log.world(), home.loop(), watermark_of(home, bucket, read));
  }
  template <class Read>
  static async::Task<model::Offset> watermark_of(const server::Services& home, model::TableBucket bucket,
                                                 Read read) {
    co_return co_await home.tablet(home.owner(bucket), read, model::Offset(0));
  }

  SimClient client_;
};

class FetchSessions : public ::testing::Test {
 protected:
  FetchSessions() { set_up_logging(); }

  struct Cost {
    double bytes = 0;
    double visits = 0;
  };
  // Per append. No poll times out in the time that an append may take, so each wake-up must come by itself.
  static Cost cost_of_append(int32_t quiet, const std::string& memory) {
    constexpr int kAppends = 40;
    SessionCluster site(1, {{"log.replica.fetch.wait-max-time", "3 s"},
                            {"strom.memory.fetch-sessions", memory},
                            {"strom.scrub.interval", "1 h"}});
    site.add_table(1);
    if (quiet > 0) site.add_table(quiet);
    EXPECT_TRUE(site.replicates_within(site.buckets.back(), 1min));
    site.log.world().run_for(12s);
    EXPECT_TRUE(site.replicates_within(site.buckets.front(), 1s));
    const Cost before{site.bytes_between_servers(), site.bucket_visits()};
    for (int i = 0; i < kAppends; ++i) EXPECT_TRUE(site.replicates_within(site.buckets.front(), 300ms));
    return {(site.bytes_between_servers() - before.bytes) / kAppends,
            (site.bucket_visits() - before.visits) / kAppends};
  }
};

TEST_F(FetchSessions, AnAppendCostsTheSameBesideQuietBuckets) {
  const Cost alone = cost_of_append(0, "64mb");
  const Cost beside = cost_of_append(seeds(1, 2).size() > 1 ? 3000 : 300, "64mb");
  EXPECT_LE(beside.bytes, alone.bytes * 1.1);
  EXPECT_LE(beside.visits, alone.visits * 1.1);
  EXPECT_LE(alone.visits, 24) << "of one leader and two followers";
  const Cost without_sessions = cost_of_append(60, "0");
  EXPECT_GT(without_sessions.bytes, alone.bytes * 2);
  EXPECT_GT(without_sessions.visits, alone.visits * 2);
}

// No write comes to the buckets in this test.
TEST_F(FetchSessions, QuietBucketsLeaveAndRejoinTheIsrWithTheirFollower) {
  SessionCluster site(1, {{"log.replica.max-lag-time", "3 s"}, {"strom.stall.timeout", "10 min"}});
  async::SimWorld& world = site.log.world();
  site.add_table(12);
  world.run_for(5s);
  const double visits = site.bucket_visits();
  world.run_for(20s);
  EXPECT_EQ(site.bucket_visits(), visits);
  EXPECT_TRUE(site.all_have_isr_of(3));

  // The pause is shorter than a request's timeout, so the sessions outlast it.
  const double opened = site.metric("strom_fetch_sessions_opened_total");
  std::erase_if(site.buckets, [&](const auto& bucket) {
    return site.log.cluster().leadership(bucket).value().leader == model::ServerId(2);
  });
  for (const char* leader : {"server-0", "server-1"}) world.fabric().block_ports("server-2", leader);
  world.run_for(7s);
  EXPECT_TRUE(site.all_have_isr_of(2));
  EXPECT_EQ(site.metric("strom_fetch_sessions_opened_total"), opened);
  for (const char* leader : {"server-0", "server-1"}) world.fabric().unblock_ports("server-2", leader);
  world.run_for(1s);
  EXPECT_TRUE(site.all_have_isr_of(3));
}

enum class SessionBreak : uint8_t { kReconnect, kLostRequest, kLostResponse, kCancel, kNoMemory, kNewEpoch };

void drop_connections(async::SimFabric& fabric, const std::string& a, const std::string& b) {
  fabric.cut(a, b);
  fabric.heal(a, b);
}

// Breaks the sessions between the log's leader and one of its followers.
void break_session(SessionCluster& site, SessionBreak kind) {
  async::SimWorld& world = site.log.world();
  const int32_t id = site.log.leader();
  const std::string leader = SessionCluster::machine(id);
  const std::string follower = SessionCluster::machine(site.log.others(id).at(world.random(0, 1)));
  switch (kind) {
    case SessionBreak::kReconnect:
      return drop_connections(world.fabric(), leader, follower);
    case SessionBreak::kLostRequest:
    case SessionBreak::kLostResponse: {
      const auto [from, to] =
          kind == SessionBreak::kLostRequest ? std::pair(follower, leader) : std::pair(leader, follower);
      world.fabric().stall(from, to);
      world.run_for(20ms);
      drop_connections(world.fabric(), from, to);
      return world.fabric().release(from, to);
    }
    case SessionBreak::kCancel:  // New replicas interrupt the polls of their shards.
      return site.add_table(6);
    case SessionBreak::kNoMemory: {
      server::FetchSessionPool& pool = *site.services(id).facts().fetch_sessions;
      drop_connections(world.fabric(), leader, follower);
      size_t taken = 0;
      for (const async::Instant until = world.now() + 200ms; world.now() < until; world.run_for(1ms)) {
        while (pool.take(1024, true)) taken += 1024;
      }
      return pool.give_back(taken);
    }
    case SessionBreak::kNewEpoch:
      site.log.crash(id, async::Crash::kProcess);
      site.log.expect_another_leads(id);
      site.log.start(id);
      return site.log.expect_in_sync(3);
  }
}

// An append takes about a millisecond to be committed, and its high watermark follows 5 ms later.
void break_at_every_step(uint64_t seed, SessionBreak kind, async::Duration step) {
  SessionCluster site(seed, {{"strom.memory.fetch-sessions", "1mb"}});
  site.add_table(6);
  const std::vector<model::TableBucket> quiet = site.buckets;
  for (async::Duration delay = 0us; delay < 8ms; delay += delay < 2ms ? step : 5 * step) {
    SCOPED_TRACE(fmt::format("break {} after {} ns", static_cast<int>(kind), delay.count()));
    site.log.next_batch();
    site.log.begin_to_send(site.log.leader());
    site.log.world().run_for(delay);
    break_session(site, kind);
    if (!site.log.finish_to_send()) site.log.deliver();
    site.log.expect_same();
    for (const model::TableBucket& bucket : quiet) ASSERT_TRUE(site.replicates_within(bucket, 10s));
    site.log.watch(4ms);
    ASSERT_EQ(site.log.violation(), "");
  }
  site.log.check();
  EXPECT_EQ(site.log.violation(), "");
  EXPECT_EQ(site.log.state().isr.size(), 3u);
  if (kind == SessionBreak::kNoMemory) EXPECT_GT(site.metric("strom_fetch_sessions_refused_total"), 0);
  // The followers are back in sessions.
  site.log.world().run_for(5s);
  const double visits = site.bucket_visits();
  site.log.world().run_for(5s);
  EXPECT_EQ(site.bucket_visits(), visits);
}

TEST_F(FetchSessions, NoBucketStallsWhenASessionBreaksAtAnyStep) {
  using enum SessionBreak;
  for (const uint64_t seed : seeds(1, 20)) {
    SCOPED_TRACE(run_again(seed));
    for (const SessionBreak kind : {kReconnect, kLostRequest, kLostResponse, kNoMemory})
      break_at_every_step(seed, kind, 100us);
    for (const SessionBreak kind : {kCancel, kNewEpoch}) break_at_every_step(seed, kind, 250us);
    if (HasFailure()) break;
  }
}

}  // namespace
}  // namespace strom::sim
