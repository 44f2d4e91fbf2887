// The group commit journal: its records, and logs that share it on a machine that loses power.
#include "log/journal.h"

#include <random>

#include <gtest/gtest.h>

#include "async/join.h"
#include "log/journal_record.h"
#include "log/log_testing.h"
#include "model/local_paths.h"

namespace strom::log {
namespace {

constexpr int32_t kJournaledLogs = 5;

// Logs that are appended to together, with the IDs of the batches that each has acknowledged.
struct JournalSite {
  explicit JournalSite(uint64_t seed, uint64_t journal_bytes = kMaxJournalBytes)
      : site(seed, testing::small_segments(), true) {
    site.stop(true);
    site.journal_bytes = journal_bytes;
    site.boot();
    open();
  }
  JournalSite(const JournalSite&) = delete;
  JournalSite& operator=(const JournalSite&) = delete;
  ~JournalSite() { close(); }

  void open() {
    for (int32_t number = 0; number < kJournaledLogs; ++number) logs.push_back(site.log(number));
  }
  void close() {
    for (auto& log : logs) std::ignore = site.run(log->close());
    logs.clear();
    site.world.run_for(std::chrono::milliseconds(1));
  }
  async::Task<bool> append(size_t number) {
    const int64_t id = next_id++;
    sent[number].push_back(id);
    const auto result =
        co_await logs[number]->append_as_leader(testing::batch({.writer = id, .sequence = 0}));
    if (result.ok()) acknowledged[number] = sent[number].size();
    --in_flight;
    co_return result.ok();
  }
  // Starts one append to every log in the same turn of the loop.
  void start_round() {
    in_flight += logs.size();
    site.loop().post([this] {
      for (size_t number = 0; number < logs.size(); ++number)
        started.push_back(async::start(site.loop(), append(number)));
    });
  }
  void finish_round() {
    ASSERT_TRUE(site.world.run_until([this] { return in_flight == 0; }, std::chrono::hours(1)));
    started.clear();
  }
  void round() {
    start_round();
    finish_round();
  }
  void crash(async::Crash kind) {
    site.machine.crash(kind);
    finish_round();
    close();
    site.stop(false);
  }
  void cut(size_t number, size_t end) {
    sent[number].resize(end);
    acknowledged[number] = end;
  }
  void restart_and_verify() {
    site.boot();
    open();
    for (size_t number = 0; number < logs.size(); ++number) {
      const auto found = testing::read_ids(site, *logs[number]).value();
      const auto end = static_cast<size_t>(logs[number]->end_offset().value);
      ASSERT_GE(end, acknowledged[number]) << "log " << number;
      ASSERT_LE(end, sent[number].size()) << "log " << number;
      cut(number, end);
      ASSERT_EQ(found,
                std::vector(sent[number].begin() + logs[number]->start_offset().value, sent[number].end()));
    }
  }
  size_t journaled() {
    const Buffer content = site.runtime->disk().read_file(journal_path("/data", 0)).value();
    return parse_journal(content).size();
  }

  testing::SimSite site;
  std::vector<std::unique_ptr<Log>> logs;
  std::array<std::vector<int64_t>, kJournaledLogs> sent;
  std::array<size_t, kJournaledLogs> acknowledged{};
  std::vector<async::Started<bool>> started;
  size_t in_flight = 0;
  int64_t next_id = 0;
};

void change_one_log(JournalSite& test) {
  testing::SimSite& site = test.site;
  const size_t number = site.world.random(0, kJournaledLogs - 1);
  Log& log = *test.logs[number];
  switch (site.world.random(0, 4)) {
    case 0: {
      const size_t end = site.world.random(log.start_offset().value, log.end_offset().value);
      site.run(log.truncate_to(model::Offset(static_cast<int64_t>(end)))).value();
      return test.cut(number, end);
    }
    case 1:
      site.run(log.remove()).value();
      test.logs[number] = site.log(static_cast<int32_t>(number));
      return test.cut(number, 0);
    case 2:
      site.run(log.delete_segments_before(log.end_offset(), [](const SegmentInfo&) { return true; })).value();
      return;
    case 3:
      site.run(log.flush()).value();
      return site.run(site.directory->checkpoint_recovery_points(site.loop())).value();
    default:
      site.run(log.roll()).value();
  }
}

async::Task<bool> wipe_journals_of(testing::SimSite& site) {
  co_await site.directory->wipe_journals(site.loop());
  co_return true;
}

TEST(JournalTest, AWipeLeavesOnlyZerosAndLosesNoBatch) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    SCOPED_TRACE(seed);
    JournalSite test(seed, seed % 2 == 0 ? 3000 : kMaxJournalBytes);
    const auto wipe = [&site = test.site] { site.run(wipe_journals_of(site)); };
    for (uint64_t round = 0; round <= seed; ++round) test.round();
    test.start_round();
    wipe();
    test.finish_round();
    wipe();
    const Buffer content = test.site.runtime->disk().read_file(journal_path("/data", 0)).value();
    ASSERT_FALSE(content.empty());
    EXPECT_EQ(content, Buffer(content.size()));
    test.round();
    test.crash(async::Crash::kPowerLoss);
    test.restart_and_verify();
  }
}

// No acknowledged batch is lost, and none returns after a truncation or a deletion of its log, whether the
// crash meets a round, a checkpoint of a full journal or a failed fsync (INV-1).
TEST(JournalTest, CrashesKeepExactlyTheAcknowledgedBatches) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    JournalSite test(seed, seed % 2 == 0 ? 3000 : kMaxJournalBytes);
    async::SimWorld& world = test.site.world;
    for (int life = 0; life < 4; ++life) {
      for (uint64_t step = world.random(0, 25); step > 0; --step)
        world.chance(0.25) ? change_one_log(test) : test.round();
      test.site.disk().fail_next_sync(world.chance(0.2));
      test.start_round();
      world.run_for(std::chrono::microseconds(world.random(0, 1500)));
      test.crash(world.chance(0.2) ? async::Crash::kProcess : async::Crash::kPowerLoss);
      test.site.disk().fail_next_sync(false);
      ASSERT_NO_FATAL_FAILURE(test.restart_and_verify());
    }
  }
}

// Starts a process while every access to one file fails. The disk then recovers, and the process is killed.
void start_with_failing_file(testing::SimSite& site, const std::string& file) {
  site.disk().break_directory(file);
  site.runtime = site.machine.boot();
  site.files = std::make_unique<FileCache>(site.runtime->disk(), 8);
  auto opened =
      DataDirectories::open(*site.runtime, *site.files,
                            {.paths = site.paths, .server = model::ServerId(0), .sync_before_ack = true});
  if (opened.ok()) {
    site.directories = *std::move(opened);
    site.directory = site.directories->all().front().get();
    for (int32_t number = 0; number < kJournaledLogs; ++number) {
      if (const auto log = site.open(number); log.ok()) std::ignore = site.run((*log)->close());
    }
  }
  site.crash(async::Crash::kProcess, nullptr);
  site.disk().break_directory("");
}

TEST(JournalTest, AFileThatFailsDuringOneStartupLosesNoBatch) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    JournalSite test(seed);
    for (uint64_t round = test.site.world.random(1, 15); round > 0; --round) test.round();
    test.crash(async::Crash::kPowerLoss);
    const std::vector<std::string> files = test.site.disk().files();
    const std::string& file = files[test.site.world.random(0, files.size() - 1)];
    SCOPED_TRACE(fmt::format("seed {}, {}", seed, file));
    start_with_failing_file(test.site, file);
    ASSERT_NO_FATAL_FAILURE(test.restart_and_verify());
  }
}

TEST(JournalTest, IsReplayedWithoutGroupCommitToo) {
  JournalSite test(1);
  for (int i = 0; i < 4; ++i) test.round();
  EXPECT_EQ(test.journaled(), 4u * kJournaledLogs);
  test.crash(async::Crash::kPowerLoss);
  test.site.sync_before_ack = false;
  test.restart_and_verify();
  EXPECT_LT(test.site.directory->life().intact_since, test.site.directory->life().incarnation);
  EXPECT_FALSE(test.site.runtime->disk().exists(journal_path("/data", 0)));
}

TEST(JournalTest, GracefulShutdownLeavesNoJournal) {
  JournalSite test(1);
  test.round();
  test.close();
  test.site.stop(true);
  for (const std::string& file : test.site.disk().files()) EXPECT_FALSE(file.contains("journal")) << file;
  test.restart_and_verify();
  EXPECT_TRUE(test.site.directory->started_clean());
}

TEST(JournalTest, MissingJournalCountsAsALoss) {
  JournalSite test(1);
  test.round();
  ASSERT_TRUE(test.site.runtime->disk().remove(journal_path("/data", 0)).ok());
  ASSERT_TRUE(test.site.runtime->disk().sync_directory("/data").ok());
  test.crash(async::Crash::kPowerLoss);
  test.site.boot();
  EXPECT_EQ(test.site.directory->life().intact_since, test.site.directory->life().incarnation);
}

TEST(JournalTest, CorruptRecordCountsAsALoss) {
  JournalSite test(1);
  test.round();
  test.round();
  {
    const auto file =
        test.site.runtime->disk().open(journal_path("/data", 0), async::OpenMode::kReadWrite).value();
    ASSERT_TRUE(file->write(kJournalHeaderBytes, Buffer(4, 0xff)).ok() && file->sync().ok());
  }
  test.crash(async::Crash::kPowerLoss);
  test.site.boot();
  EXPECT_EQ(test.site.directory->life().intact_since, test.site.directory->life().incarnation);
  const SetAside aside = test.site.directory->aside();
  const Buffer kept = aside.disk.read_file(journal_path(aside.day() + "/log-journal", 0)).value();
  EXPECT_TRUE(find_journal_damage(kept).has_value());
  EXPECT_TRUE(aside.describe().value().contains("could not be replayed"));
}

TEST(JournalTest, SegmentThatLostFsyncedBytesCountsAsALoss) {
  JournalSite test(1);
  testing::try_append(test.site, *test.logs[0], 1000).value();
  test.round();
  const auto segment = segment_paths(test.logs[0]->path(), model::Offset(0))->log;
  {
    const auto file = test.site.runtime->disk().open(segment, async::OpenMode::kReadWrite).value();
    ASSERT_TRUE(file->truncate(0).ok() && file->sync().ok());
  }
  test.crash(async::Crash::kPowerLoss);
  test.site.boot();
  EXPECT_EQ(test.site.directory->life().intact_since, test.site.directory->life().incarnation);
}

// The system drops the rows of a segment whose write-back fails, and tells only another descriptor.
TEST(JournalTest, CheckpointSurvivesAWriteErrorThatItIsNotTold) {
  JournalSite test(1);
  test.round();
  const auto segment = segment_paths(test.logs[0]->path(), model::Offset(0))->log;
  test.site.disk().fail_next_sync();
  ASSERT_FALSE(test.site.runtime->disk().open(segment, async::OpenMode::kRead).value()->sync().ok());
  ASSERT_TRUE(test.site.run(test.logs[1]->truncate_to(model::Offset(0))).ok());
  test.cut(1, 0);
  ASSERT_EQ(test.journaled(), 0u);
  test.crash(async::Crash::kPowerLoss);
  test.restart_and_verify();
}

// An older release ignores the journal, may change the segments, and rewrites the incarnation file.
TEST(JournalTest, IsDiscardedAfterAnOlderReleaseUsedTheDirectory) {
  JournalSite test(1);
  test.round();
  async::Disk& disk = test.site.runtime->disk();
  const std::string incarnation = async::join_path("/data", model::local_paths::kIncarnation);
  EXPECT_TRUE(as_text(disk.read_file(incarnation).value()).contains(R"("synced":false)"));
  const DirectoryLife older{.life = test.site.directory->life()};
  ASSERT_TRUE(disk.replace_file(incarnation, as_bytes(older.to_json())).ok());
  const auto segment = segment_paths(test.logs[0]->path(), model::Offset(0))->log;
  ASSERT_TRUE(disk.open(segment, async::OpenMode::kReadWrite).value()->truncate(0).ok());
  test.cut(0, 0);
  test.crash(async::Crash::kProcess);
  test.restart_and_verify();
  EXPECT_TRUE(test.site.runtime->disk().exists(journal_path("/data", 0) + ".stale"));
}

// Whatever follows or interrupts the records of one generation, the parser returns whole records before it.
TEST(JournalRecordTest, ParsingStopsAtADamagedOrOlderRecord) {
  std::mt19937_64 random(7);
  for (int attempt = 0; attempt < 300; ++attempt) {
    const Buffer rows(random() % 100, 'r');
    const std::vector<JournalEntry> entries(1 + random() % 3, {"db/t-1/log-0/0.log", random() % 1000, rows});
    const Buffer record = encode_journal_record(5, entries);
    const size_t records = 1 + random() % 4;
    Buffer journal;
    for (size_t i = 0; i < records; ++i) strom::append(journal, record);
    strom::append(journal, encode_journal_record(4, entries));
    const auto parsed = parse_journal(journal);
    ASSERT_EQ(parsed.size(), records * entries.size());
    EXPECT_EQ(parsed.back().segment, entries.back().segment);
    EXPECT_EQ(parsed.back().position, entries.back().position);
    EXPECT_TRUE(std::ranges::equal(parsed.back().bytes, rows));

    const size_t at = random() % (records * record.size());
    EXPECT_EQ(parse_journal(ByteView(journal).first(at)).size(), at / record.size() * entries.size());
    EXPECT_EQ(find_journal_damage(journal), std::nullopt);
    EXPECT_EQ(find_journal_damage(ByteView(journal).first(at)), std::nullopt);
    journal[at] ^= 1U << random() % 8;
    EXPECT_EQ(parse_journal(journal).size(), at / record.size() * entries.size());
    // Without the first record's generation, the later records cannot be told from older ones.
    if (at >= 8 && at < 16) continue;
    const size_t damaged = at / record.size();
    EXPECT_EQ(find_journal_damage(journal),
              damaged + 1 < records ? std::optional(damaged * record.size()) : std::nullopt);
  }
}

}  // namespace
}  // namespace strom::log
