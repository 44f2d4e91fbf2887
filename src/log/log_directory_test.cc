#include "log/log_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/join.h"
#include "log/log_testing.h"

namespace strom::log {
namespace {

using async::Crash;
using model::Offset;
using testing::batch;
using testing::bucket;
using testing::SimSite;

LogDirectoryConfig config_of(int32_t server) { return {.path = "/data", .server = model::ServerId(server)}; }

// A second process that wants the same directory is refused, until the first is gone.
TEST(LogDirectory, Lock) {
  SimSite site(1);
  auto second = LogDirectory::open(*site.runtime, *site.files, config_of(0));
  ASSERT_EQ(second.code(), ErrorCode::kInvalidConfig);
  EXPECT_THAT(second.error().message, ::testing::HasSubstr("another process"));
  site.restart(true);
}

// The identity is made once and kept; another server is refused.
TEST(LogDirectory, Identity) {
  SimSite site(2);
  const std::string id = site.directory->disk_id();
  EXPECT_EQ(id.size(), 36u);
  site.restart(true);
  EXPECT_EQ(site.directory->disk_id(), id);
  site.directories.reset();
  auto other = LogDirectory::open(*site.runtime, *site.files, config_of(1));
  ASSERT_EQ(other.code(), ErrorCode::kInvalidConfig);
  EXPECT_THAT(other.error().message, ::testing::HasSubstr("to server 0, but this is server 1"));
}

// A start is clean after an orderly shutdown only: once, and not if a log was left open, not opened after an
// unclean start, or the process died.
TEST(LogDirectory, CleanShutdown) {
  SimSite site(3);
  EXPECT_FALSE(site.directory->started_clean());
  auto log = site.log(0);
  site.run(log->append_as_leader(batch({}))).value();
  site.close(std::move(log));
  site.restart(true);
  EXPECT_TRUE(site.directory->started_clean());
  site.crash(Crash::kProcess, nullptr);
  site.boot();
  EXPECT_FALSE(site.directory->started_clean());  // the marker is gone with the first start
  site.restart(true);
  EXPECT_FALSE(site.directory->started_clean());  // nobody recovered the log
  site.close(site.log(0));
  site.restart(true);
  EXPECT_TRUE(site.directory->started_clean());
}

// A sync that failed may cost what the process wrote before. The next one recovers the logs, and from then on
// a kill costs nothing again, also when a log is removed instead.
TEST(LogDirectory, FailureIsOverWhenAllLogsAreRecovered) {
  SimSite site(8);
  const auto lost_something = [&site] {
    site.boot();
    const model::ServerLife& life = site.directory->life();
    return life.intact_since == life.incarnation;
  };
  std::vector<std::unique_ptr<Log>> logs;
  for (int32_t i = 0; i < 3; ++i) logs.push_back(site.log(i));
  for (auto& log : logs) site.run(log->append_as_leader(batch({}))).value();
  site.disk().fail_next_sync();
  EXPECT_FALSE(site.run(logs[0]->flush()).ok());
  site.disk().fail_next_sync(false);
  for (auto& log : logs) (void)site.run(log->close());
  site.world.run_for(std::chrono::seconds(1));  // it is noted beside all else
  site.crash(Crash::kProcess, nullptr);
  EXPECT_TRUE(lost_something());

  site.close(site.log(0));
  site.crash(Crash::kProcess, nullptr);
  EXPECT_TRUE(lost_something());  // others were not recovered

  site.close(site.log(0));
  site.close(site.log(1));
  site.run(site.directory->remove_bucket(site.loop(), bucket(2), *site.directory->find(bucket(2)))).value();
  site.crash(Crash::kProcess, nullptr);
  EXPECT_FALSE(lost_something());
  EXPECT_TRUE(site.directory->kept_by_system());
}

// D-3, D-4: the directories that are there are listed with what their names say; those of dropped tables are
// removed without being read, with what is empty above them.
TEST(LogDirectory, FindsAndRemovesBuckets) {
  SimSite site(4);
  const model::PhysicalTablePath partition{{"db", "orders"}, "2024"};
  const model::TableBucket partitioned{model::TableId(12), model::PartitionId(3), model::BucketId(1)};
  const std::string path = site.directory->bucket_path(partition, partitioned);
  EXPECT_EQ(path, "/data/db/orders-12/2024-p3/log-1");
  auto log = site.run(Log::open(*site.directory, site.loop(), {partitioned, path, {}})).value();
  site.close(std::move(log));
  site.close(site.log(0));
  site.close(site.log(2));
  ASSERT_TRUE(site.runtime->disk().create_directories("/data/db/t-7/log-5.deleted").ok());
  ASSERT_TRUE(site.runtime->disk().create_directories("/data/remote-log-index-cache/x").ok());
  site.restart(true);

  std::map<model::TableBucket, std::pair<std::string, std::string>> found;
  for (const FoundBucket& one : site.directory->found_buckets()) {
    found[one.bucket] = {one.table.to_string(), one.path};
  }
  EXPECT_EQ(found.size(), 3u);
  EXPECT_EQ(found[partitioned], (std::pair<std::string, std::string>("db.orders(p=2024)", path)));
  EXPECT_EQ(found[bucket(2)], (std::pair<std::string, std::string>("db.t", "/data/db/t-7/log-2")));
  EXPECT_FALSE(site.runtime->disk().exists("/data/db/t-7/log-5.deleted"));

  // Damage does not matter to what is removed.
  const std::string segment = path + "/00000000000000000000.log";
  ASSERT_TRUE(site.files->open(segment).value()->write(0, as_bytes("garbage")).ok());
  site.run(site.directory->remove_bucket(site.loop(), partitioned, path)).value();
  EXPECT_EQ(site.files->find(segment), nullptr);
  EXPECT_FALSE(site.runtime->disk().exists("/data/db/orders-12"));
  EXPECT_TRUE(site.runtime->disk().exists("/data/db/t-7/log-0"));
  site.restart(true);
  EXPECT_TRUE(site.directory->started_clean());
  EXPECT_EQ(site.directory->found_buckets().size(), 2u);
}

// A log that is set aside is out of the way of a new one, and can be taken back until its time has come. It
// does not stand in the way of a clean shutdown.
TEST(LogDirectory, SetsLogsAside) {
  constexpr int64_t kDay = 86'400'000;
  SimSite site(7);
  auto log = site.log(0);
  site.run(log->append_as_leader(batch({}))).value();
  site.crash(Crash::kProcess, std::move(log));
  site.boot();
  const FoundBucket orphan = site.directory->found_buckets().at(0);
  const model::Timestamp day(20'000 * kDay + 5);
  ASSERT_TRUE(site.directory->set_aside(orphan, day).ok());
  async::Disk& disk = site.runtime->disk();
  EXPECT_TRUE(disk.exists("/data/orphaned.logs/2024-10-04/db/t-7/log-0/00000000000000000000.log"));
  EXPECT_FALSE(disk.exists("/data/db"));
  log = site.log(0);
  EXPECT_EQ(log->end_offset(), model::Offset(0));
  site.close(std::move(log));
  EXPECT_EQ(site.directory->remove_set_aside(day).value(), 1u);
  site.restart(true);
  EXPECT_TRUE(site.directory->started_clean());
  EXPECT_EQ(site.directory->found_buckets().size(), 1u);
  EXPECT_EQ(site.directory->remove_set_aside(day + kDay).value(), 0u);
  EXPECT_TRUE(site.runtime->disk().list("/data/orphaned.logs").value().empty());
}

// D-68: the state of a primary-key table is removed and set aside with the log beside it; a start removes one
// that has no log.
TEST(LogDirectory, StatesGoWithTheirLogs) {
  SimSite site(9);
  async::Disk* disk = &site.runtime->disk();
  for (int32_t number : {0, 1, 2}) site.close(site.log(number));
  for (int32_t number : {0, 1, 2, 3}) {
    const std::string state = site.directory->state_path(testing::table(), bucket(number));
    EXPECT_EQ(state, fmt::format("/data/db/t-7/kv-{}", number));
    ASSERT_TRUE(disk->create_directories(state + "/db").ok());
  }
  site.restart(true);
  disk = &site.runtime->disk();
  EXPECT_FALSE(disk->exists("/data/db/t-7/kv-3"));
  EXPECT_TRUE(disk->exists("/data/db/t-7/kv-2/db"));
  site.run(site.directory->remove_bucket(site.loop(), bucket(1), "/data/db/t-7/log-1")).value();
  EXPECT_FALSE(disk->exists("/data/db/t-7/kv-1"));
  for (const FoundBucket& orphan : site.directory->found_buckets()) {
    if (orphan.bucket != bucket(1)) ASSERT_TRUE(site.directory->set_aside(orphan, model::Timestamp(0)).ok());
  }
  EXPECT_FALSE(disk->exists("/data/db"));
  EXPECT_TRUE(disk->exists("/data/orphaned.logs/1970-01-01/db/t-7/kv-0/db"));
}

// Watermarks and recovery points come back with the next start.
TEST(LogDirectory, Checkpoints) {
  SimSite site(5);
  auto log = site.log(0);
  for (int i = 0; i < 5; ++i) site.run(log->append_as_leader(batch({}))).value();
  site.run(log->flush()).value();
  site.directory->high_watermarks().set(bucket(0), Offset(4));
  site.run(site.directory->checkpoint_high_watermarks(site.loop())).value();
  site.run(site.directory->checkpoint_recovery_points(site.loop())).value();
  site.crash(Crash::kPowerLoss, std::move(log));
  site.boot();
  EXPECT_EQ(site.directory->high_watermarks().get(bucket(0)), Offset(4));
  EXPECT_EQ(site.directory->recovery_points().get(bucket(0)), Offset(5));
  EXPECT_EQ(site.directory->high_watermarks().get(bucket(1)), std::nullopt);
}

// A log that is removed and made again starts without the recovery point of the first, also after a crash:
// with it the new log would look as if it had lost data.
TEST(LogDirectory, RemovedLogLeavesNoRecoveryPoint) {
  SimSite site(6);
  auto log = site.log(0);
  for (int i = 0; i < 5; ++i) site.run(log->append_as_leader(batch({}))).value();
  site.run(log->flush()).value();
  site.run(site.directory->checkpoint_recovery_points(site.loop())).value();
  site.run(log->remove()).value();
  log = site.log(0);
  site.run(log->append_as_leader(batch({}))).value();
  site.crash(Crash::kPowerLoss, std::move(log));
  site.boot();
  log = site.log(0);
  EXPECT_LE(log->end_offset(), Offset(1));
  site.close(std::move(log));
}

// A new bucket costs a sync of the directory it is in; those above are synced when they are new, and after an
// unclean start, which may have followed the making of a directory.
TEST(LogDirectory, SyncsNewDirectoriesOnly) {
  SimSite site(8);
  const auto& syncs = site.disk().directory_syncs();
  site.close(site.log(0));
  const auto first = syncs;
  EXPECT_GE(first.at("/data/db"), 1);
  site.close(site.log(1));
  site.close(site.log(2));
  EXPECT_EQ(syncs.at("/data/db/t-7"), first.at("/data/db/t-7") + 2);
  EXPECT_EQ(syncs.at("/data/db"), first.at("/data/db"));
  EXPECT_EQ(syncs.at("/data"), first.at("/data"));

  site.crash(Crash::kProcess, nullptr);
  const auto before = syncs;
  site.boot();
  EXPECT_GT(syncs.at("/data/db/t-7"), before.at("/data/db/t-7"));
  EXPECT_GT(syncs.at("/data/db"), before.at("/data/db"));
}

// The next segment of one log keeps no other waiting: its directory is synced by the flush that follows.
TEST(LogDirectory, NewSegmentsAreSyncedByTheFlush) {
  SimSite site(11);
  auto log = site.log(0);
  site.run(log->append_as_leader(batch({}))).value();
  const auto before = site.disk().directory_syncs();
  site.run(log->roll()).value();
  EXPECT_EQ(log->segments().size(), 2u);
  EXPECT_EQ(site.disk().directory_syncs(), before);
  site.run(log->flush()).value();
  EXPECT_NE(site.disk().directory_syncs(), before);
  site.run(log->append_as_leader(batch({}))).value();
  site.run(log->flush()).value();
  site.crash(Crash::kPowerLoss, std::move(log));
  site.boot();
  log = site.log(0);
  EXPECT_EQ(log->segments().size(), 2u);
  site.close(std::move(log));
}

// Who writes faster than the disk waits before a third segment is not synced, in order; other logs don't.
TEST(LogDirectory, HoldsBackWhoOutrunsTheDisk) {
  constexpr int kAppends = 200;
  SimSite site(12, testing::small_segments());
  auto log = site.log(0);
  auto other = site.log(1);
  std::vector<int64_t> bases;
  const auto append = [&]() -> async::Task<void> {
    const Slice records = batch({});
    if (log->outruns_disk(records.size())) co_await log->wait_for_disk(records.size());
    bases.push_back((co_await log->append_as_leader(records)).value().base_offset.value);
  };
  const auto append_to_other = [&]() -> async::Task<void> {
    (co_await other->append_as_leader(batch({}))).value();
    EXPECT_LT(bases.size(), size_t{kAppends});
  };
  const auto behind = [&] {
    return std::ranges::count_if(log->segments(), [&](const SegmentInfo& segment) {
      return !segment.active && segment.end_offset > log->durable_offset();
    });
  };
  async::TaskScope scope(site.loop());
  site.loop().post([&] {
    for (int i = 0; i < kAppends; ++i) scope.spawn(append());
    EXPECT_LT(log->next_offset().value, kAppends);
    scope.spawn(append_to_other());
  });
  EXPECT_TRUE(site.world.run_until(
      [&] {
        EXPECT_LE(behind(), 1);
        return bases.size() == kAppends;
      },
      std::chrono::hours(1)));
  EXPECT_EQ(bases, testing::numbers(0, kAppends));
  EXPECT_GT(log->segments().size(), 10u);
  site.run(log->close()).value();
  const auto wait = [&]() -> async::Task<bool> {
    co_await log->wait_for_disk(1);
    co_return true;
  };
  EXPECT_TRUE(site.run(wait())) << "nothing will happen to a closed log";
  site.close(std::move(other));
}

// A log without batches is whole as it was made: its end costs nothing, however many there are.
TEST(LogDirectory, EmptyLogsNeedNoClosing) {
  SimSite site(9);
  auto log = site.log(0);
  const auto syncs = site.disk().directory_syncs();
  const auto files = site.disk().files();
  site.close(std::move(log));
  EXPECT_EQ(site.disk().directory_syncs(), syncs);
  EXPECT_EQ(site.disk().files(), files);
  site.restart(true);
  EXPECT_TRUE(site.directory->started_clean());
  log = site.log(0);
  site.run(log->append_as_leader(batch({}))).value();
  site.close(std::move(log));
}

// A process that dies between making a segment's file and syncing its directory leaves a name that is not
// durable. What is flushed after the restart survives a power loss nevertheless.
TEST(LogDirectory, NamesOfADeadProcessBecomeDurable) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimSite site(seed);
    auto log = site.log(0);
    site.run(log->append_as_leader(batch({}))).value();
    site.crash(Crash::kProcess, std::move(log));
    site.boot();
    async::Disk& disk = site.runtime->disk();
    const std::string file = site.path_of("00000000000000000000.log");
    const Buffer content = disk.read_file(file).value();
    ASSERT_TRUE(disk.remove(file).ok());
    ASSERT_TRUE(disk.open(file, async::OpenMode::kCreate).value()->write(0, content).ok());

    log = site.log(0);
    site.run(log->append_as_leader(batch({}))).value();
    site.run(log->flush()).value();
    site.crash(Crash::kPowerLoss, std::move(log));
    site.boot();
    log = site.log(0);
    EXPECT_EQ(log->end_offset(), Offset(2)) << "seed " << seed;
    site.close(std::move(log));
  }
}

// Appends of many logs are written in rounds: one turn of the writer takes all that waits.
TEST(LogDirectory, ManyLogsInOneRound) {
  SimSite site(7);
  std::vector<std::unique_ptr<Log>> logs;
  for (int32_t i = 0; i < 10; ++i) logs.push_back(site.log(i));
  std::vector<async::Started<Result<AppendResult>>> appends;
  site.loop().post([&] {
    for (int round = 0; round < 5; ++round) {
      for (auto& log : logs) appends.push_back(async::start(site.loop(), log->append_as_leader(batch({}))));
    }
    EXPECT_GT(site.directory->pending_bytes(), 0u);
  });
  // One turn of a simulated worker takes at most 400 microseconds.
  site.world.run_for(std::chrono::microseconds(400));
  for (auto& log : logs) EXPECT_EQ(log->end_offset(), Offset(5));
  EXPECT_EQ(site.directory->pending_bytes(), 0u);
  for (auto& append : appends) EXPECT_TRUE(site.run(append.join()).ok());
  for (auto& log : logs) site.close(std::move(log));
}

}  // namespace
}  // namespace strom::log
