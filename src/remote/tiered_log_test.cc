#include "remote/tiered_log.h"

#include <random>
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fs/distant_files_testing.h"
#include "log/log_testing.h"
#include "remote/log_audit.h"
#include "remote/log_uploader.h"
#include "remote/segment_reader.h"
#include "remote/tiering_testing.h"

namespace strom::remote {
namespace {

using async::Task;
using model::Offset;
using model::RemoteLogManifest;
using Outcome = CommitResult::Outcome;
namespace logs = log::testing;

// Random crashes during rounds, cancelled rounds, and commits that are lost, late or unacknowledged.
void run_faulty_rounds(Tiering& tiering, std::mt19937_64& random, int64_t& end) {
  std::vector<ManifestCommit> delayed;
  const auto reliable = tiering.commit;
  auto maybe_crash = [&] {
    if (random() % 40 == 0) tiering.site.machine.crash(async::Crash::kPowerLoss);
  };
  tiering.before_step = [&] { return maybe_crash(), random() % 40 == 0; };
  tiering.commit = [&](const ManifestCommit& commit) {
    const uint64_t fault = random() % 8;
    if (fault == 0) delayed.push_back(commit);
    if (fault == 1) tiering.apply(commit);
    maybe_crash();
    return fault < 2 ? CommitResult{Outcome::kUnknown} : reliable(commit);
  };
  for (int step = 0; step < 12; ++step) {
    const auto count = static_cast<int64_t>(random() % 40);
    logs::fill_ids(tiering.site, *tiering.local, end, end + count);
    end += count;
    tiering.site.run(tiering.local->flush()).value();
    (void)tiering.round();
    if (tiering.site.runtime->crashed() || random() % 5 == 0) tiering.restart(async::Crash::kPowerLoss);
    if (!delayed.empty() && random() % 2 == 0) tiering.apply(delayed[random() % delayed.size()]);
    EXPECT_EQ(tiering.ids(random() % 2000).value(), logs::numbers(0, end));
  }
  tiering.before_step = [] { return false; };
  tiering.commit = reliable;
}

TEST(TieredLog, EveryOffsetStaysReadableAndNoOrphanRemains) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Tiering tiering(seed);
    int64_t end = 0;
    run_faulty_rounds(tiering, random, end);
    (void)tiering.round();  // may learn of a late commit
    tiering.round().value();
    EXPECT_EQ(tiering.ids().value(), logs::numbers(0, end));
    EXPECT_EQ(tiering.local->segments().size(), 1u);
    const auto remote = tiering.committed();
    EXPECT_EQ(tiering.count_entries(remote->directory), remote->manifest.segments.size() + 1);
  }
}

// The writer IDs of all batches in the segments below `directory`.
void collect_ids(async::Disk& disk, const std::string& directory, std::set<int64_t>& ids) {
  for (const async::DirectoryEntry& entry : disk.list(directory).value()) {
    const std::string path = async::join_path(directory, entry.name);
    if (entry.is_directory) collect_ids(disk, path, ids);
    if (!path.ends_with(".log")) continue;
    for (const auto& header : logs::headers_of(Slice::own(disk.read_file(path, 1 << 20).value())))
      ids.insert(header.writer.value);
  }
}

// A round uploads segments but commits none. The leader may then lose rows, and reuse their offsets.
TEST(TieredLog, UncommittedUploadsAreSetAsideIfTheLogLacksTheirRows) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Tiering tiering(seed);
    logs::fill_ids(tiering.site, *tiering.local, 0, 170);
    const int64_t uploaded = tiering.local->segments().back().base_offset.value;
    const auto reliable = tiering.commit;
    tiering.commit = [&](const ManifestCommit& one) {
      return one.end > Offset(0) ? CommitResult{Outcome::kUnknown} : reliable(one);
    };
    EXPECT_FALSE(tiering.round().ok());
    tiering.commit = reliable;
    const int64_t kept = seed % 3 == 0 ? 170 : static_cast<int64_t>(random() % 100);
    tiering.site.run(tiering.local->truncate_to(Offset(kept))).value();
    if (seed % 2 == 0) logs::fill_ids(tiering.site, *tiering.local, 1000, 1200);
    if (seed % 4 == 0) {  // The cleanup comes late, when the reused offsets have left the local log.
      tiering.site.run(tiering.uploader().run(false)).value();
      tiering.site.run(tiering.tiers->verify_copies(tiering.retention())).value();
      EXPECT_GT(tiering.site.run(tiering.tiers->delete_local_segments(tiering.retention())).value(), 0U);
    }
    tiering.round().value();

    const auto remote = tiering.committed();
    EXPECT_EQ(tiering.count_entries(remote->directory), remote->manifest.segments.size() + 1);
    const log::SetAside aside = tiering.local->directory().aside();
    EXPECT_EQ(aside.describe().value().empty(), kept == 170);
    if (kept == 170) continue;
    std::set<int64_t> ids;
    collect_ids(aside.disk, aside.day(), ids);
    EXPECT_THAT(ids, ::testing::IsSupersetOf(logs::numbers(kept, uploaded)));
  }
}

TEST(TieredLog, ALogKeepsItsWritersIfTheirSnapshotIsUnreadableForAWhile) {
  Tiering tiering(1);
  logs::fill_ids(tiering.site, *tiering.local, 0, 170);
  tiering.site.run(tiering.local->flush()).value();
  tiering.upload().value();
  tiering.site.run(tiering.local->truncate_fully_and_start_at(Offset(0), "")).value();
  tiering.restart(async::Crash::kProcess);
  tiering.use(std::make_unique<fs::DistantFiles>(*tiering.site.runtime));
  auto& store = static_cast<fs::DistantFiles&>(tiering.files());
  const auto restart = [&] { return tiering.site.run(tiering.tiers->restart_at(tiering.node->end)); };
  async::Disk& disk = tiering.site.runtime->disk();
  disk.rename(store.root(), "/unmounted").value();
  EXPECT_FALSE(restart().ok());
  disk.rename("/unmounted", store.root()).value();
  store.serves_whole_files = false;
  EXPECT_FALSE(restart().ok());
  store.serves_whole_files = true;
  for (const std::string_view suffix : {".manifest", ".writer_snapshot"}) {
    store.denies = [suffix](const std::string& path) { return path.ends_with(suffix); };
    EXPECT_FALSE(restart().ok()) << suffix;
    EXPECT_EQ(tiering.local->end_offset(), Offset(0));
  }
  store.denies = [](const std::string&) { return false; };
  disk.rename(store.root(), "/unmounted").value();  // The manifest is in memory by now.
  EXPECT_FALSE(restart().ok());
  disk.rename("/unmounted", store.root()).value();
  restart().value();
  EXPECT_EQ(tiering.local->end_offset(), tiering.node->end);
  EXPECT_GT(tiering.local->writer_count(), 0u);
}

TEST(TieredLog, SegmentsBeforeAFailedUploadAreCommitted) {
  Tiering tiering(1);
  logs::fill_ids(tiering.site, *tiering.local, 0, 170);
  const std::vector<log::SegmentInfo> segments = tiering.local->segments();
  const std::string index = log::segment_paths(tiering.local->path(), segments[5].base_offset)->time_index;
  tiering.site.run(tiering.local->flush()).value();
  tiering.site.runtime->disk().rename(index, "/data/hidden").value();
  EXPECT_FALSE(tiering.round().ok());
  const auto first = tiering.committed();
  EXPECT_EQ(first->manifest.end(), segments[5].base_offset);
  EXPECT_EQ(tiering.count_entries(first->directory), 5u + 1);

  tiering.site.runtime->disk().rename("/data/hidden", index).value();
  tiering.round().value();
  EXPECT_EQ(tiering.committed()->manifest.segments[4], first->manifest.segments[4]);
  EXPECT_EQ(tiering.count_entries(first->directory), segments.size());
}

TEST(TieredLog, LocalSegmentStaysIfItsCopyDiffers) {
  Tiering tiering(1);
  logs::fill_ids(tiering.site, *tiering.local, 0, 50);
  tiering.round().value();
  tiering.site.run(tiering.local->truncate_fully_and_start_at(Offset(0))).value();
  tiering.tiers->invalidate();
  logs::fill_ids(tiering.site, *tiering.local, 100, 150);
  EXPECT_THAT(tiering.round().error().message, ::testing::HasSubstr("differ at offset"));
  EXPECT_EQ(tiering.ids().value(), logs::numbers(100, 150));
}

Task<void> expire_before(log::Log* local, Offset bound) {
  (void)co_await local->delete_segments_before(bound, [](const log::SegmentInfo&) { return true; });
}

Task<Status> stop_scope(async::TaskScope* scope) {
  co_await scope->stop();
  co_return Status();
}

TEST(TieredLog, SegmentThatRetentionDeletesDuringItsUploadIsSkipped) {
  for (int step = 0; step < 8; ++step) {
    SCOPED_TRACE(step);
    Tiering tiering(1);
    logs::fill_ids(tiering.site, *tiering.local, 0, 100);
    const Offset kept = tiering.local->segments()[1].base_offset;
    async::TaskScope scope(tiering.loop());
    int calls = 0;
    tiering.before_step = [&] {
      if (calls++ == step) scope.spawn(expire_before(tiering.local.get(), kept));
      return false;
    };
    const Status uploaded = tiering.round();
    tiering.site.run(stop_scope(&scope)).value();
    ASSERT_TRUE(uploaded.ok()) << uploaded.error().message;
    EXPECT_LE(tiering.site.run(tiering.tiers->start()).value(), kept);
    EXPECT_EQ(tiering.local->segments().size(), 1u);
  }
}

// Damages one random segment, and returns the offsets that it had.
OffsetRange damage_a_segment(Tiering& tiering, const RemoteLog& remote, std::mt19937_64& random) {
  const model::RemoteSegment& segment = remote.manifest.segments[random() % remote.manifest.segments.size()];
  const std::string path = tiering.records_of(segment);
  Buffer content = tiering.read(path);
  switch (random() % 4) {
    case 0:
      tiering.remove(async::parent_path(path));
      break;
    case 1:
      tiering.remove(path);
      break;
    case 2:
      content.resize(random() % content.size());
      tiering.write(path, content);
      break;
    default:
      std::fill_n(content.begin() + static_cast<ptrdiff_t>(random() % (content.size() - 40)), 40, 0xA5);
      tiering.write(path, content);
  }
  return {segment.start, segment.end};
}

void scrub(Tiering& tiering) {
  tiering.audit().value();
  tiering.tiers->audit().start_scrub();
  tiering.audit().value();
}

// Whatever is damaged, and with or without the manifest, only offsets of the damaged segment are lost, only
// if the local log lacks them, and only after they are accepted.
TEST(RemoteLoss, RandomDamageIsRepairedOrGivenUp) {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Tiering tiering(seed);
    tiering.write("/remote/.strom_cluster");
    logs::fill_ids(tiering.site, *tiering.local, 0, 80);
    tiering.round().value();
    logs::fill_ids(tiering.site, *tiering.local, 80, 140);
    tiering.upload().value();
    const auto remote = tiering.committed();
    const Offset local_start = tiering.local->start_offset();
    const OffsetRange damaged = damage_a_segment(tiering, *remote, random);
    if (random() % 2 == 0) tiering.remove(remote->committed_path);
    if (random() % 2 == 0) tiering.restart(async::Crash::kProcess);
    scrub(tiering);
    const auto loss = tiering.tiers->audit().loss();
    ASSERT_EQ(loss.has_value(), damaged.from < local_start);
    int64_t start = 0;
    if (loss) {
      EXPECT_GE(loss->lost.front().from, damaged.from);
      EXPECT_LE(loss->start(), damaged.to);
      tiering.round().value();
      EXPECT_FALSE(tiering.ids().ok());
      EXPECT_EQ(tiering.accept_loss()->lost, loss->lost);
      EXPECT_EQ(tiering.accept_loss()->lost, loss->lost);
      EXPECT_FALSE(tiering.accept_loss(2));
      start = loss->start().value;
    }
    logs::fill_ids(tiering.site, *tiering.local, 140, 170);
    tiering.round().value();
    EXPECT_EQ(tiering.local->segments().size(), 1u);
    tiering.restart(async::Crash::kProcess);
    scrub(tiering);
    EXPECT_FALSE(tiering.tiers->audit().has_damage());
    EXPECT_EQ(tiering.ids().value(), logs::numbers(start, 170));
  }
}

TEST(RemoteLoss, RebuildPassesOverTheSegmentsOfADeposedLeader) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    Tiering tiering(seed);
    tiering.write("/remote/.strom_cluster");
    logs::fill_ids(tiering.site, *tiering.local, 1000, 1100);
    tiering.upload().value();
    std::map<std::string, Buffer> uncommitted;
    for (const auto& segment : tiering.committed()->manifest.segments)
      uncommitted[tiering.records_of(segment)] = tiering.read(tiering.records_of(segment));
    tiering.remove("/remote/log");
    tiering.node.reset();
    tiering.site.world.run_for(std::chrono::seconds(1));
    tiering.site.run(tiering.local->truncate_fully_and_start_at(Offset(0))).value();
    tiering.tiers->invalidate();
    logs::fill_ids(tiering.site, *tiering.local, 0, static_cast<int64_t>(seed));
    tiering.site.run(tiering.local->roll()).value();
    logs::fill_ids(tiering.site, *tiering.local, static_cast<int64_t>(seed), 70);
    tiering.round().value();
    for (const auto& [path, content] : uncommitted) tiering.write(path, content);
    tiering.remove(tiering.committed()->committed_path);
    tiering.restart(async::Crash::kProcess);
    tiering.audit().value();
    tiering.round().value();
    EXPECT_FALSE(tiering.committed()->rebuilt);
    EXPECT_EQ(tiering.ids().value(), logs::numbers(0, 70));
    for (const auto& [path, content] : uncommitted) EXPECT_EQ(tiering.read(path), content);
  }
}

TEST(RemoteLoss, DirectoryWithoutTheClusterMarkerHasLostNothing) {
  Tiering tiering(1);
  logs::fill_ids(tiering.site, *tiering.local, 0, 80);
  tiering.round().value();
  tiering.remove("/remote");
  EXPECT_THAT(tiering.audit().error().message, ::testing::HasSubstr("no cluster marker"));
  EXPECT_FALSE(tiering.tiers->audit().has_damage());
  tiering.restart(async::Crash::kProcess);
  EXPECT_THAT(tiering.audit().error().message, ::testing::HasSubstr("no cluster marker"));
  EXPECT_FALSE(tiering.tiers->audit().has_damage());
}

TEST(RemoteLoss, SegmentWhoseEntryIsCorruptIsFoundAgain) {
  Tiering tiering(1);
  tiering.write("/remote/.strom_cluster");
  logs::fill_ids(tiering.site, *tiering.local, 0, 80);
  tiering.round().value();
  RemoteLogManifest manifest = tiering.committed()->manifest;
  manifest.segments[0].id = "flipped";
  manifest.segments[1].bytes -= 8;
  const std::string json = manifest.to_json();
  tiering.write(tiering.committed()->committed_path, Buffer(json.begin(), json.end()));
  tiering.restart(async::Crash::kProcess);
  tiering.audit().value();
  EXPECT_FALSE(tiering.tiers->audit().has_damage());
  EXPECT_EQ(tiering.ids().value(), logs::numbers(0, 80));
}

TEST(RemoteLoss, ManifestNameRecordsTheFirstReadableOffset) {
  RemoteLogManifest manifest;
  EXPECT_EQ(start_in_manifest_name(manifest_file_name("id", manifest)), std::nullopt);
  for (const int64_t start : {0, 20, 30})
    manifest.append({"id", Offset(start), Offset(start + 10), Offset(start), Offset(start + 10)});
  EXPECT_EQ(start_in_manifest_name("/a.from-1/" + manifest_file_name("id", manifest)), Offset(20));
  for (const char* name : {"/a.from-1/b.manifest", "a.from-", "a.from--1", "a.from-99999999999999999999"})
    EXPECT_EQ(start_in_manifest_name(name), std::nullopt) << name;
}

RemoteLogManifest manifest_of(std::string_view segments) {
  return RemoteLogManifest::parse_json(
             fmt::format(R"({{"version":1,"database":"d","table":"t","table_id":1,"bucket_id":0,)"
                         R"("remote_log_segments":[{}]}})",
                         segments))
      .value();
}

std::string segment_json(std::string_view id, int start, int end, std::string_view more = "") {
  return fmt::format(
      R"({{"segment_id":"{}","start_offset":{},"end_offset":{},{}"max_timestamp":{},"size_in_bytes":9}})", id,
      start, end, more, end);
}

TEST(RemoteLogManifest, OverlappingSegmentsLoadInEitherOrder) {
  const std::string shorter = segment_json("a", 0, 100);
  const std::string longer = segment_json("b", 0, 130);
  const std::string last = segment_json("c", 120, 200);
  const RemoteLogManifest manifest = manifest_of(shorter + "," + longer + "," + last);
  EXPECT_EQ(manifest, manifest_of(last + "," + longer + "," + shorter));
  EXPECT_EQ(manifest.find(Offset(129))->id, "b");
  EXPECT_EQ(manifest.find(Offset(130))->id, "c");
  EXPECT_EQ(LogRanges::of(manifest, Offset(200)).start, Offset(0));
  EXPECT_EQ(LogRanges::of(manifest, Offset(201)).start, Offset(201));
  EXPECT_EQ(RemoteLogManifest::parse_json(manifest.to_json()).value(), manifest);
}

TEST(RemoteLogManifest, OffsetsOutsideTheLogicalRangeAreHidden) {
  const auto manifest =
      manifest_of(segment_json("a", 5, 25, R"("logical_start_offset":10,"logical_end_offset":20,)"));
  EXPECT_EQ(manifest.start(), Offset(10));
  EXPECT_EQ(manifest.end(), Offset(20));
  EXPECT_EQ(manifest.find(Offset(7)), nullptr);
}

TEST(RemoteLogManifest, SegmentIdCannotLeaveTheDirectory) {
  RemoteLogManifest manifest = manifest_of(segment_json("a", 0, 1));
  manifest.segments[0].id = "..";
  EXPECT_EQ(RemoteLogManifest::parse_json(manifest.to_json()).code(), ErrorCode::kCorruptRecord);
}

TEST(Retention, RemoteChangelogStaysFromTheOldestSnapshotOn) {
  const auto manifest = manifest_of(segment_json("a", 0, 10) + "," + segment_json("b", 10, 20));
  Retention retention{
      .ttl = Millis(1), .local_ttl = Millis(1), .now = model::Timestamp(99), .keep_from = Offset(19)};
  EXPECT_EQ(retention.expired_count(manifest), 1u);
  retention.keep_from = Offset(20);
  EXPECT_EQ(retention.expired_count(manifest), 2u);
}

TEST(BlockCache, EvictsTheLeastRecentlyUsedWithinItsBound) {
  BlockCache cache(3000);
  cache.add("a", Slice::own(Buffer(1000)));
  cache.add("b", Slice::own(Buffer(1000)));
  EXPECT_TRUE(cache.find("a"));
  cache.add("c", Slice::own(Buffer(1000)));
  cache.add("too large", Slice::own(Buffer(3000)));
  EXPECT_TRUE(cache.find("a") && cache.find("c"));
  EXPECT_FALSE(cache.find("b") || cache.find("too large"));
  EXPECT_LE(cache.bytes(), 3000u);
}

}  // namespace
}  // namespace strom::remote
