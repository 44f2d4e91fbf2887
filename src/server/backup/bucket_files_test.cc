#include "server/backup/bucket_files.h"

#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fs/distant_files_testing.h"
#include "remote/tiering_testing.h"

namespace strom::server::backup {
namespace {

using model::Offset;
using remote::CommitResult;
using remote::ManifestCommit;
using remote::Tiering;

// Searches as a restore without metadata does.
BucketFiles search(Tiering& tiering) {
  const std::vector<std::string> roots{tiering.files().root()};
  const model::RemoteLogManifest manifest = tiering.committed()->manifest;
  const BucketQuery query{.path = manifest.path, .bucket = manifest.bucket};
  return tiering.site.run(find_bucket_files(tiering.files(), tiering.loop(), roots, query)).value();
}

fs::DistantFiles& use_faulty_store(Tiering& tiering) {
  tiering.use(std::make_unique<fs::DistantFiles>(*tiering.site.runtime));
  return static_cast<fs::DistantFiles&>(tiering.files());
}

void append(Tiering& tiering, int64_t count) {
  const int64_t end = tiering.local->end_offset().value;
  log::testing::fill_ids(tiering.site, *tiering.local, end, end + count);
}

// Commits fail, deletions stop halfway, and the manifests of deposed leaders arrive after their cleanup.
TEST(BucketFiles, AnUncommittedUploadIsNeverReportedAsDamage) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    Tiering tiering(seed);
    tiering.round().value();
    use_faulty_store(tiering).keeps = [&](const std::string&) { return random() % 4 == 0; };
    std::map<std::string, Buffer> written;
    const auto reliable = tiering.commit;
    for (int step = 0; step < 12; ++step) {
      append(tiering, static_cast<int64_t>(random() % 80));
      const Offset committed = tiering.node ? tiering.node->end : Offset(0);
      tiering.commit = [&](const ManifestCommit& one) {
        if (one.end <= committed || random() % 3 == 0) return reliable(one);
        if (random() % 2 == 0) return CommitResult{CommitResult::Outcome::kRejected};
        written[one.path] = tiering.site.runtime->disk().read_file(one.path, 1 << 20).value();
        return CommitResult{CommitResult::Outcome::kUnknown};
      };
      (void)tiering.round();
      if (!written.empty() && random() % 2 == 0) {
        const auto late = written.extract(written.begin());
        tiering.write(late.key(), late.mapped());
      }
      const BucketFiles found = search(tiering);
      EXPECT_THAT(found.damage, ::testing::IsEmpty());
      EXPECT_GE(found.end(), tiering.node ? tiering.node->end : Offset(0));
    }
  }
}

TEST(BucketFiles, ALostSegmentIsDamageAlsoBesideEarlierManifests) {
  Tiering tiering(1);
  use_faulty_store(tiering).keeps = [](const std::string&) { return true; };
  for (int step = 0; step < 3; ++step) {
    append(tiering, 80);
    (void)tiering.round();
  }
  const auto committed = tiering.committed();
  ASSERT_GT(tiering.count_entries(committed->directory + "/metadata"), 2U);
  const std::string lost = tiering.records_of(committed->manifest.segments.back());
  tiering.remove(lost);
  const BucketFiles found = search(tiering);
  EXPECT_THAT(found.damage, ::testing::ElementsAre(::testing::HasSubstr(lost + " is missing")));
  EXPECT_EQ(found.end(), committed->manifest.end());
}

// The manifests of cleanups whose commits never took effect must not pass for later ones.
TEST(BucketFiles, ALostSegmentIsDamageAlsoBesideUncommittedManifests) {
  for (const int failing_commit : {1, 2}) {
    Tiering tiering(1);
    append(tiering, 80);
    tiering.round().value();
    tiering.write(tiering.committed()->directory + "/orphan/file");
    const auto reliable = tiering.commit;
    int commits = 0;
    tiering.commit = [&](const ManifestCommit& one) {
      return ++commits == failing_commit ? CommitResult{CommitResult::Outcome::kUnknown} : reliable(one);
    };
    EXPECT_FALSE(tiering.site.run(tiering.uploader().run(true)).ok());
    append(tiering, 80);
    tiering.site.run(tiering.uploader().run(false)).value();
    tiering.remove(tiering.records_of(tiering.committed()->manifest.segments.back()));
    EXPECT_THAT(search(tiering).damage, ::testing::ElementsAre(::testing::HasSubstr("is missing")));
  }
}

// A restore has adopted an earlier generation, and the other branch's last manifest cannot be deleted.
void lose_a_segment_beside_another_branch(bool cleans_up) {
  Tiering tiering(1);
  append(tiering, 80);
  tiering.round().value();
  model::RemoteLogManifest other = tiering.committed()->manifest;
  other.generation += 9;
  const std::string json = other.to_json();
  tiering.write(tiering.committed()->directory + "/metadata/other.manifest",
                Buffer(json.begin(), json.end()));
  use_faulty_store(tiering).keeps = [](const std::string& path) { return path.ends_with("other.manifest"); };
  append(tiering, 80);
  (void)tiering.site.run(tiering.uploader(true).run(cleans_up));
  ASSERT_GT(tiering.committed()->manifest.copied_end, other.copied_end);
  tiering.remove(tiering.records_of(tiering.committed()->manifest.segments.back()));
  EXPECT_THAT(search(tiering).damage, ::testing::ElementsAre(::testing::HasSubstr("is missing")));
}

TEST(BucketFiles, ALostSegmentIsDamageAlsoBesideAnotherBranch) { lose_a_segment_beside_another_branch(true); }

// The leader of a damaged log removes no orphans.
TEST(BucketFiles, ALeaderLeavesAForkedSeriesWithoutACleanup) { lose_a_segment_beside_another_branch(false); }

TEST(BucketFiles, GenerationsOfAnotherSeriesProveNothing) {
  const model::RemoteLogManifest further{
      .path = {}, .bucket = {}, .copied_end = Offset(200), .generation = (int64_t{3} << 32) + 1};
  model::RemoteLogManifest other{
      .path = {}, .bucket = {}, .copied_end = Offset(100), .generation = further.generation + 50};
  EXPECT_TRUE(other.disproves(further));
  other.generation += int64_t{1} << 32;
  EXPECT_FALSE(other.disproves(further));
}

}  // namespace
}  // namespace strom::server::backup
