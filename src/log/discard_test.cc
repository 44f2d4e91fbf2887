#include "log/discard.h"

#include <gmock/gmock.h>

#include "log/log_testing.h"

namespace strom::log {
namespace {

using model::Offset;

// Returns the writers of the batches in all segments below `directory`. Each batch has its own.
std::set<int64_t> ids_below(testing::SimSite& site, const std::string& directory) {
  std::set<int64_t> ids;
  for (const std::string& path : site.disk().files()) {
    if (!path.starts_with(directory) || !path.ends_with(".log")) continue;
    const Buffer content = site.runtime->disk().read_file(path).value();
    format::LogBatchIterator batches(content, format::PartialTail::kError);
    for (auto more = batches.next(); more.ok() && *more; more = batches.next())
      ids.insert(batches.batch().header().writer.value);
  }
  return ids;
}

TEST(Discard, OnlyProofDeletesAndAFailedReadPermitsNothing) {
  EXPECT_EQ(decide_discard({}).value(), Disposal::kSetAside);
  EXPECT_EQ(decide_discard({.proof = Proof::kStoredElsewhere}).value(), Disposal::kDelete);
  Evidence tail{.proof = Proof::kUnacknowledged, .from = Offset(5), .high_watermark = Offset(5)};
  EXPECT_EQ(decide_discard(tail).value(), Disposal::kDelete);
  tail.from = Offset(4);
  EXPECT_EQ(decide_discard(tail).value(), Disposal::kSetAside);
  for (const Proof proof : {Proof::kNone, Proof::kUnacknowledged, Proof::kStoredElsewhere}) {
    for (const ErrorCode code : {ErrorCode::kRequestTimeOut, ErrorCode::kStorage, ErrorCode::kLogStorage,
                                 ErrorCode::kUnknownServerError})
      EXPECT_EQ(decide_discard({.proof = proof, .reads = Error{code, "failed"}}).code(), code);
    EXPECT_EQ(decide_discard({.proof = proof, .reads = Error{ErrorCode::kCorruptRecord, "corrupt"}}).value(),
              Disposal::kSetAside);
  }
}

// From a random call on the disk fails, and then loses power.
TEST(Discard, EveryRowIsInTheLogOrSetAsideWhereverACutStops) {
  int completed = 0;
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    testing::SimSite site(seed, testing::small_segments(), seed % 2 == 0);
    auto log = site.log();
    testing::fill_ids(site, *log, 0, 35);
    site.run(log->flush()).value();
    const bool cuts_all = seed % 3 == 0;
    const Offset from(cuts_all ? 0 : static_cast<int64_t>(site.world.random(0, 34)));
    site.disk().fails = [left = static_cast<int>(site.world.random(0, 200))](
                            std::string_view, const std::string&) mutable { return --left < 0; };
    const Evidence evidence{.reason = "a test"};
    const Status cut =
        site.run(cuts_all ? discard_and_start_at(*log, {Offset(50), ""}, evidence, WithStore::kYes)
                          : discard_from(*log, from, evidence, WithStore::kYes));
    site.disk().fails = nullptr;
    site.crash(async::Crash::kPowerLoss, std::move(log));
    site.boot();
    site.close(site.log());
    ASSERT_EQ(ids_below(site, "/data/").size(), 35U);
    if (!cut.ok()) continue;
    ++completed;
    EXPECT_EQ(std::ssize(ids_below(site, "/data/db/")), from.value);
    EXPECT_EQ(std::ssize(ids_below(site, "/data/orphaned.logs/")), 35 - from.value);
    EXPECT_THAT(site.directory->aside().describe().value(), ::testing::EndsWith("log-0: a test"));
  }
  EXPECT_GT(completed, 10);
}

TEST(Discard, AFullDiskLeavesTheLogAsItIs) {
  testing::SimSite site(1);
  auto log = site.log();
  testing::fill_ids(site, *log, 0, 35);
  site.disk().set_capacity(site.disk().used_bytes() + 300);
  const Status refused = site.run(discard_from(*log, Offset(1), {.reason = "a test"}, WithStore::kNo));
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message, ::testing::EndsWith("free disk space"));
  EXPECT_EQ(testing::read_ids(site, *log).value(), testing::numbers(0, 35));
  site.disk().set_capacity(UINT64_MAX);
  site.run(discard_from(*log, Offset(1), {.reason = "a test"}, WithStore::kNo)).value();
  EXPECT_THAT(site.directory->aside().describe().value(), ::testing::StartsWith("/data/orphaned.logs/"));
  site.close(std::move(log));
}

TEST(Discard, RecoveryKeepsWhatFollowsACorruptBatchButNoPartialWrite) {
  for (const bool is_corrupt : {true, false}) {
    testing::SimSite site(1);
    auto log = site.log();
    testing::fill_ids(site, *log, 0, 10);
    const std::string path = site.path_of("00000000000000000000.log");
    const uint64_t size = log->size_bytes();
    if (!is_corrupt)
      site.runtime->disk().open(path, async::OpenMode::kReadWrite).value()->truncate(size - 1).value();
    site.disk().sync_all();
    site.crash(async::Crash::kPowerLoss, std::move(log));
    if (is_corrupt) site.disk().flip_bit(path, size / 2 - 1, 1);
    site.boot();
    site.close(site.log());
    EXPECT_EQ(ids_below(site, "/data/db/").size(), is_corrupt ? 4U : 9U);
    EXPECT_EQ(ids_below(site, "/data/orphaned.logs/").size(), is_corrupt ? 6U : 0U);
    EXPECT_EQ(site.directory->aside().describe().value().empty(), !is_corrupt);
  }
}

TEST(Discard, RecoveryKeepsNeitherZerosNorEmptySegments) {
  testing::SimSite site(1);
  auto log = site.log();
  testing::fill_ids(site, *log, 0, 10);
  async::Disk& disk = site.runtime->disk();
  const std::string path = site.path_of("00000000000000000000.log");
  disk.open(path, async::OpenMode::kReadWrite).value()->write(log->size_bytes(), Buffer(500)).value();
  disk.replace_file(site.path_of("00000000000000000020.log"), Buffer()).value();
  site.disk().sync_all();
  site.crash(async::Crash::kPowerLoss, std::move(log));
  site.boot();
  site.close(site.log());
  EXPECT_EQ(ids_below(site, "/data/db/").size(), 10U);
  EXPECT_FALSE(site.runtime->disk().exists("/data/orphaned.logs"));
}

}  // namespace
}  // namespace strom::log
