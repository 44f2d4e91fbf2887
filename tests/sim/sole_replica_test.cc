// A server without peers whose files are removed, rolled back or corrupted: a read returns every acknowledged
// row or an error, and health is not green while rows are unavailable (INV-13).
#include <gtest/gtest.h>

#include "async/sim_disk.h"
#include "tests/sim/clients.h"
#include "tests/sim/file_faults.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using namespace std::chrono_literals;

class SoleReplicaRun {
 public:
  explicit SoleReplicaRun(uint64_t seed)
      : world_(seed),
        server_(world_, {.shards = 1 + seed % 2,
                         .segment_bytes = "1kb",
                         .sync_before_ack = seed % 3 == 0,
                         .snapshot_interval = "400 ms"}) {}

  // Returns how many buckets were unavailable.
  size_t run() {
    EXPECT_TRUE(server_.start().ok());
    buckets_ = clients_.start(inspector_, false);
    world_.run_for(500ms);
    // In the same run of the server or an earlier one.
    const FileCopies older = copy_files(server_, kDataDir);
    if (world_.chance(0.5)) restart([] {});
    world_.run_for(500ms);
    clients_.finish();
    clients_.stop();
    world_.run_for(1500ms);  // the inventory and the snapshots catch up
    for (const model::TableBucket& bucket : inspector_.keyed()) rows_[bucket] = look_up(bucket).value();
    restart([&] { damage(older); });
    world_.run_for(2s);  // one round of the scrub
    const size_t unavailable = check();
    restart([] {});
    world_.run_for(2s);
    EXPECT_GE(check(), unavailable) << "a restart hides the loss";
    accept_losses();
    inspector_.close();
    EXPECT_TRUE(server_.stop().ok());
    EXPECT_EQ(history_.violation(), "");
    return unavailable;
  }

  // The high watermark's checkpoint is older than the crash, and commits wait for the disk after it.
  void fetch_after_crash(bool disk_recovers) {
    EXPECT_TRUE(server_.start().ok());
    buckets_ = clients_.start(inspector_, false);
    world_.run_for(500ms);
    clients_.finish();
    clients_.stop();
    SimClient& client = inspector_.client();
    const model::TableBucket bucket = buckets_.front();
    const model::Offset end = sim::run(world_, client.loop(), client.latest_offset(bucket)).value();
    EXPECT_GT(end, model::Offset(0));
    server_.crash(async::Crash::kProcess);
    const async::Instant writable = world_.now() + (disk_recovers ? 300ms : 3600s);
    server_.machine().disk_image().fails = [this, writable](std::string_view, const std::string& path) {
      return path.ends_with(".strom_isr_changes.tmp") && world_.now() < writable;
    };
    EXPECT_TRUE(server_.start().ok());
    std::optional<model::Offset> first;
    for (int attempt = 0; attempt < 100 && !first; ++attempt) first = fetch_watermark(bucket);
    EXPECT_TRUE(first && (disk_recovers ? *first == end : *first <= end));
    server_.machine().disk_image().fails = nullptr;
    inspector_.close();
    EXPECT_TRUE(server_.stop().ok());
  }

 private:
  using Values = std::vector<std::optional<std::string>>;

  void restart(const std::function<void()>& while_down) {
    if (world_.chance(0.5)) {
      EXPECT_TRUE(server_.stop().ok());
    } else {
      server_.crash(world_.seed() % 3 == 0 ? async::Crash::kPowerLoss : async::Crash::kProcess);
    }
    while_down();
    EXPECT_TRUE(server_.start().ok());
  }

  void damage(const FileCopies& older) {
    const std::string directory = any_log_or_parent(world_, server_);
    switch (world_.seed() % 4) {
      case 0:
        flip_a_bit(world_, server_);
        break;
      case 1:
        replace_files(server_, directory, older);
        break;
      default:
        replace_files(server_, directory, {});
    }
    if (world_.chance(0.4)) replace_files(server_, "remote/kv", {});
  }

  Result<Values> look_up(const model::TableBucket& bucket) {
    rpc::LookupRequest request{.table = bucket.table};
    request.buckets.push_back({.bucket = bucket.bucket});
    for (int32_t id = 0; id < KeyedTable::kRows; ++id) request.buckets[0].keys.push_back(table_.key(id));
    SimClient& client = inspector_.client();
    (void)sim::run(world_, client.loop(), client.latest_offset(bucket));  // replaces a broken connection
    const auto answer = STROM_TRY(sim::run(world_, client.loop(), client.lookup(std::move(request))));
    if (answer.buckets.at(0).error) return *answer.buckets[0].error;
    Values values;
    for (const auto& value : answer.buckets[0].values)
      values.push_back(value ? std::optional(to_string(value->view())) : std::nullopt);
    return values;
  }

  std::optional<model::Offset> fetch_watermark(const model::TableBucket& bucket) {
    rpc::FetchLogRequest request;
    rpc::FetchLogRequest::Table& table = request.tables.emplace_back();
    table.table = bucket.table;
    table.buckets.push_back({bucket.partition, bucket.bucket, model::Offset(0), 0, std::nullopt});
    SimClient& client = inspector_.client();
    const auto answer = sim::run(world_, client.loop(), client.fetch(std::move(request)));
    if (!answer.ok() || answer->tables.at(0).buckets.at(0).error) return std::nullopt;
    return answer->tables[0].buckets[0].high_watermark;
  }

  bool has_all_rows(const model::TableBucket& bucket) {
    const auto found = rows_.contains(bucket) ? look_up(bucket) : Result<Values>(Values());
    if (!found.ok()) return false;
    if (rows_.contains(bucket)) {
      EXPECT_EQ(*found, rows_[bucket]) << fmt::format("bucket {}", bucket);
      return true;
    }
    SimClient& client = inspector_.client();
    (void)sim::run(world_, client.loop(), client.latest_offset(bucket));
    return sim::run(world_, client.loop(), inspector_.read_log(bucket, Loss::kNothing)).ok();
  }

  bool is_green() {
    return server_.server().coordinator().health().status() == coordinator::HealthStatus::kGreen;
  }

  size_t check() {
    const auto unavailable = std::ranges::count_if(buckets_, [&](auto one) { return !has_all_rows(one); });
    EXPECT_TRUE(unavailable == 0 || !is_green());
    return static_cast<size_t>(unavailable);
  }

  void accept_losses() {
    const server::Services& services = server_.server().services();
    for (const model::TableBucket& bucket : buckets_) {
      const auto elected = sim::run(world_, services.loop(), services.home([bucket](server::Home& home) {
        return home.salvage->elect(bucket, model::kNoServer, true);
      }));
      EXPECT_TRUE(elected.ok()) << elected.error().message;
    }
    EXPECT_TRUE(world_.run_until([&] { return is_green(); }, 10s));
  }

  async::SimWorld world_;
  History history_{world_};
  SimServer server_;
  Inspector inspector_{world_, history_};
  Clients clients_{world_, history_};
  const KeyedTable table_;
  std::vector<model::TableBucket> buckets_;
  std::map<model::TableBucket, Values> rows_;  // of the primary-key table, before the damage
};

TEST(SoleReplica, ServesAllRowsOrAnError) {
  set_up_logging();
  size_t unavailable = 0;
  for (const uint64_t seed : seeds(8, 400)) {
    SCOPED_TRACE(run_again(seed));
    unavailable += SoleReplicaRun(seed).run();
    if (HasFailure()) return;
  }
  if (many_seeds()) EXPECT_GT(unavailable, 0u);
}

TEST(SoleReplica, FirstFetchAfterACrashSeesAllRows) {
  set_up_logging();
  for (const uint64_t seed : seeds(8, 100)) {
    SCOPED_TRACE(run_again(seed));
    SoleReplicaRun(seed).fetch_after_crash(true);
    if (HasFailure()) return;
  }
}

TEST(SoleReplica, ServesCommittedRowsWhileItsDiskFails) {
  set_up_logging();
  SoleReplicaRun(1).fetch_after_crash(false);
}

}  // namespace
}  // namespace strom::sim
