#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "async/runtime_testing.h"
#include "async/sim_disk.h"
#include "fs/distant_files_testing.h"
#include "remote/snapshot_directory.h"
#include "remote/snapshot_restore.h"
#include "remote/snapshot_upload.h"

namespace strom::remote {
namespace {

using async::Task;
using model::KvSnapshot;
using model::Offset;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

using Contents = std::map<std::string, std::string>;  // by file name

constexpr model::TableBucket kBucket{model::TableId(7), std::nullopt, model::BucketId(0)};
const std::string kBucketDir = "/remote/kv/db/t-7/0";

// A simulated machine with a remote directory: makes checkpoints, uploads and commits them, restores.
class SnapshotTest : public ::testing::Test {
 protected:
  template <class T>
  T run(Task<T> task) {
    std::optional<T> result;
    async::TaskScope scope(loop());
    loop().post([&] { scope.spawn(keep(std::move(task), &result)); });
    EXPECT_TRUE(world_.run_until([&] { return result.has_value(); }, std::chrono::hours(1)));
    return *std::move(result);
  }
  template <class T>
  static Task<void> keep(Task<T> task, std::optional<T>* result) {
    result->emplace(co_await std::move(task));
  }

  SnapshotUpload upload_of(int64_t id, const Contents& contents) {
    EXPECT_TRUE(disk().remove_all("/local/checkpoint").ok());
    EXPECT_TRUE(disk().create_directories("/local/checkpoint").ok());
    for (const auto& [name, content] : contents)
      EXPECT_TRUE(disk().replace_file("/local/checkpoint/" + name, as_bytes(content)).ok());
    return {.bucket = kBucket,
            .id = id,
            .bucket_dir = kBucketDir,
            .checkpoint = "/local/checkpoint",
            .mark = {.applied = Offset(id * 100), .row_count = id, .ids = kv::IdRange{2, id, id + 10}}};
  }
  Result<KvSnapshot> upload(SnapshotUpload what) {
    return run(upload_snapshot(*runtime_, *files_, loop(), std::move(what)));
  }
  // What the coordinator does.
  KvSnapshot commit(KvSnapshot snapshot) {
    const std::string json = snapshot.to_json();
    EXPECT_TRUE(run(files_->write(loop(), snapshot.document(), Buffer(json.begin(), json.end()))).ok());
    committed_.insert(committed_.begin(), {snapshot.id, snapshot.log_offset, snapshot.document()});
    return snapshot;
  }
  std::optional<kv::StateMark> restore(Offset log_end = Offset(1 << 30)) {
    return try_restore(log_end).value();
  }
  Result<std::optional<kv::StateMark>> try_restore(Offset log_end = Offset(1 << 30),
                                                   bool has_changelog = true) {
    std::vector<std::string> descriptions;
    for (const model::KvSnapshotNode& one : committed_) descriptions.push_back(one.metadata_path);
    return run(restore_newest(*runtime_, *files_, loop(),
                              {.bucket = kBucket,
                               .descriptions = std::move(descriptions),
                               .directory = "/local/restored",
                               .log_end = log_end,
                               .has_changelog = has_changelog}));
  }
  Contents restored() {
    Contents contents;
    for (const auto& entry : disk().list("/local/restored").value())
      contents[entry.name] = to_string(disk().read_file("/local/restored/" + entry.name).value());
    return contents;
  }
  BucketListing list() { return run(list_bucket(*files_, loop(), kBucketDir)); }
  std::optional<KvSnapshot> tidy() { return tidy(list(), committed_); }
  std::optional<model::KvSnapshot> tidy(BucketListing there, std::vector<model::KvSnapshotNode> known) {
    DirectorySurvey found =
        run(survey_directory(*files_, loop(), kBucket, std::move(there), std::move(known)));
    run(remove_orphans(fs::ReleasePermit::from_coordinator(), *files_, loop(), found.orphans));
    return found.base;
  }
  std::vector<std::string> remote_files() {
    std::vector<std::string> found;
    for (std::string& name : machine_.disk_image().files())
      if (name.starts_with("/remote")) found.push_back(std::move(name));
    return found;
  }
  async::Disk& disk() { return runtime_->disk(); }
  async::EventLoop& loop() { return runtime_->loop(0); }

  async::SimWorld world_{1};
  async::SimMachine& machine_ = world_.add_machine("a");
  std::unique_ptr<async::SimRuntime> runtime_ = machine_.boot();
  std::unique_ptr<fs::FileSystem> files_ = fs::open_file_system(*runtime_, "/remote").value();
  std::vector<model::KvSnapshotNode> committed_;  // newest first
};

const Contents kFirst = {{"000010.sst", "ten"}, {"000011.sst", "eleven"}, {"CURRENT", "first"}};
const Contents kSecond = {{"000010.sst", "ten"}, {"000012.sst", "twelve!"}, {"CURRENT", "second"}};

// What comes back is what the checkpoint had, with its offset, rows and ids.
TEST_F(SnapshotTest, ComesBack) {
  const KvSnapshot snapshot = commit(upload(upload_of(1, kFirst)).value());
  EXPECT_EQ(snapshot.location, kBucketDir + "/snap-1");
  EXPECT_THAT(snapshot.shared, SizeIs(2));
  EXPECT_THAT(snapshot.exclusive, SizeIs(1));
  EXPECT_EQ(snapshot.incremental_bytes, 14U);
  EXPECT_EQ(restore(), (kv::StateMark{Offset(100), 1, kv::IdRange{2, 1, 11}}));
  EXPECT_EQ(restored(), kFirst);
}

// Sorted tables of the last snapshot are referred to, all else is new. In a store that was open all the time
// names are enough; after that, content decides: the same name can stand for another file.
TEST_F(SnapshotTest, AddsWhatIsNew) {
  const KvSnapshot first = commit(upload(upload_of(1, kFirst)).value());
  SnapshotUpload next = upload_of(2, kSecond);
  next.base = first;
  next.same_store = true;
  const KvSnapshot second = commit(upload(std::move(next)).value());
  EXPECT_EQ(second.shared[0], first.shared[0]);
  EXPECT_EQ(second.incremental_bytes, 13U);

  SnapshotUpload anew = upload_of(3, {{"000010.sst", "TEN"}, {"000012.sst", "twelve!"}});
  anew.base = second;
  const KvSnapshot third = commit(upload(std::move(anew)).value());
  EXPECT_NE(third.shared[0].path, second.shared[0].path);
  EXPECT_EQ(third.shared[1], second.shared[1]);
  EXPECT_EQ(third.incremental_bytes, 3U);
  EXPECT_TRUE(restore());
  EXPECT_EQ(restored(), (Contents{{"000010.sst", "TEN"}, {"000012.sst", "twelve!"}}));
}

// D-56, D-57: when files of the newest snapshot are damaged or gone, the one before is restored, and nothing
// that it needs was removed, also not by tidying up and by the next snapshot.
TEST_F(SnapshotTest, FallsBackToAnOlderOne) {
  const KvSnapshot first = commit(upload(upload_of(1, kFirst)).value());
  SnapshotUpload next = upload_of(2, kSecond);
  next.base = first;
  const KvSnapshot second = commit(upload(std::move(next)).value());

  machine_.disk_image().flip_bit(second.shared[1].path, 2, 3);
  EXPECT_EQ(restore()->applied, Offset(100));
  EXPECT_EQ(restored(), kFirst);
  ASSERT_TRUE(disk().remove(second.shared[1].path).ok());
  EXPECT_EQ(restore()->applied, Offset(100));

  const auto base = tidy();
  ASSERT_TRUE(base);
  EXPECT_EQ(base->id, 2);
  EXPECT_THAT(base->shared, ElementsAre(second.shared[0])) << "what is gone can't be referred to";
  SnapshotUpload repaired = upload_of(3, kSecond);
  repaired.base = base;
  commit(upload(std::move(repaired)).value());
  EXPECT_EQ(restore()->applied, Offset(300));
  EXPECT_EQ(restored(), kSecond);
  committed_.erase(committed_.begin(), committed_.begin() + 2);
  EXPECT_EQ(restore()->applied, Offset(100));
  EXPECT_EQ(restored(), kFirst);

  ASSERT_TRUE(disk().remove(first.document()).ok());
  EXPECT_EQ(restore(), std::nullopt);
  EXPECT_FALSE(disk().exists("/local/restored"));
}

// A snapshot of rows that the changelog lost with the power is not restored.
TEST_F(SnapshotTest, NeverGoesBeyondTheLog) {
  commit(upload(upload_of(1, kFirst)).value());
  commit(upload(upload_of(2, kSecond)).value());
  EXPECT_EQ(restore(Offset(200))->applied, Offset(200));
  EXPECT_EQ(restore(Offset(199))->applied, Offset(100));
  EXPECT_EQ(restore(Offset(99)), std::nullopt);
}

// "No snapshot" would make the caller give the bucket up.
TEST_F(SnapshotTest, ACancelledRestoreIsATransientError) {
  const KvSnapshot snapshot = commit(upload(upload_of(1, kFirst)).value());
  async::StopSource stop;
  stop.request_stop();
  const auto cancelled = run(restore_newest(*runtime_, *files_, loop(),
                                            {.bucket = kBucket,
                                             .descriptions = {snapshot.document()},
                                             .directory = "/local/restored",
                                             .log_end = Offset(1 << 30),
                                             .deadline = async::Deadline::until_stopped(stop)}));
  EXPECT_EQ(cancelled.code(), ErrorCode::kRequestTimeOut);
  EXPECT_TRUE(restore().has_value());
}

TEST_F(SnapshotTest, ADeniedSnapshotIsNotLost) {
  const KvSnapshot first = commit(upload(upload_of(1, kFirst)).value());
  const KvSnapshot second = commit(upload(upload_of(2, kSecond)).value());
  files_ = std::make_unique<fs::DistantFiles>(*runtime_);
  auto& denies = static_cast<fs::DistantFiles&>(*files_).denies;
  denies = [](const std::string&) { return true; };
  EXPECT_EQ(try_restore().cause(), Cause::kDenied);
  denies = [&](const std::string& path) { return path == second.document(); };
  EXPECT_EQ(restore()->applied, Offset(100));
  EXPECT_EQ(try_restore(Offset(INT64_MAX), false).cause(), Cause::kDenied);
  ASSERT_TRUE(disk().remove(first.document()).ok());
  EXPECT_EQ(try_restore().cause(), Cause::kDenied);
  committed_.insert(committed_.begin(), {second.id, second.log_offset, "/former" + second.document()});
  denies = [](const std::string& path) { return path.starts_with("/former"); };
  EXPECT_EQ(try_restore(Offset(INT64_MAX), false).value()->applied, Offset(200));
}

TEST_F(SnapshotTest, ASnapshotIsNotLostWhileTheMountOrTheLocalDiskFails) {
  commit(upload(upload_of(1, kFirst)).value());
  for (const std::string& directory : {kBucketDir, kBucketDir + "/shared", std::string("/local")}) {
    machine_.disk_image().break_directory(directory);
    EXPECT_EQ(try_restore().cause(), Cause::kIo) << directory;
  }
  machine_.disk_image().break_directory("");
  EXPECT_EQ(restore()->applied, Offset(100));
}

TEST_F(SnapshotTest, AnErrorWithoutAKnownCauseIsNoLoss) {
  const KvSnapshot snapshot = commit(upload(upload_of(1, kFirst)).value());
  for (const ErrorCode code : {ErrorCode::kStorage, ErrorCode::kKvStorage, ErrorCode::kUnknownServerError}) {
    SnapshotRestore request{kBucket, {snapshot.document()}, "/local/restored", Offset(100)};
    request.verify = [code](const KvSnapshot&) { return Status(Error{code, "unknown"}); };
    EXPECT_EQ(run(restore_newest(*runtime_, *files_, loop(), request)).code(), code);
  }
  ASSERT_TRUE(disk().remove(snapshot.shared[0].path).ok());
  EXPECT_EQ(restore(), std::nullopt);
}

// D-8: a snapshot that would fill the disk stays where it is, and an older one is not tried in its place.
TEST_F(SnapshotTest, NeedsRoom) {
  async::SimDiskImage& disk = machine_.disk_image();
  commit(upload(upload_of(1, {{"000010.sst", "1"}})).value());
  commit(upload(upload_of(2, {{"000010.sst", std::string(1000, 'x')}})).value());
  ASSERT_TRUE(run(files_->remove_all(loop(), "/local")).ok());
  disk.set_capacity(disk.used_bytes() + 1000);
  const auto refused = try_restore();
  EXPECT_EQ(refused.code(), ErrorCode::kDiskWriteLocked);
  EXPECT_THAT(refused.error().message, HasSubstr("free disk space"));
  disk.set_capacity(disk.used_bytes() + 2000);
  EXPECT_EQ(restore()->applied, Offset(200));
}

// An upload that fails leaves nothing, and one that would fill the disk does not begin.
TEST_F(SnapshotTest, FailsWithoutTraces) {
  const KvSnapshot first = commit(upload(upload_of(1, kFirst)).value());
  const auto before = remote_files();
  SnapshotUpload next = upload_of(2, kSecond);
  next.base = first;
  next.same_store = true;
  machine_.disk_image().fail_next_sync();
  EXPECT_EQ(upload(next).code(), ErrorCode::kStorage);
  EXPECT_EQ(remote_files(), before);

  machine_.disk_image().set_capacity(machine_.disk_image().used_bytes() + 25);
  const auto refused = upload(next);
  ASSERT_FALSE(refused.ok());
  EXPECT_THAT(refused.error().message, HasSubstr("add disk space"));
  machine_.disk_image().set_capacity(UINT64_MAX);

  async::StopSource stop;
  stop.request_stop();
  next.stop = &stop;
  EXPECT_FALSE(upload(next).ok());
  EXPECT_EQ(remote_files(), before);
}

// What was uploaded and never committed goes; what a committed snapshot refers to stays, whatever form its
// path has. A description that can't be read protects all shared files.
TEST_F(SnapshotTest, TidiesUp) {
  EXPECT_EQ(tidy(), std::nullopt);
  KvSnapshot first = upload(upload_of(1, kFirst)).value();
  for (model::KvSnapshotFile& file : first.shared) file.path = "file:" + file.path;
  commit(first);
  const auto before = remote_files();
  ASSERT_TRUE(upload(upload_of(2, kSecond)).ok());
  ASSERT_GT(remote_files().size(), before.size());
  const auto base = tidy();
  EXPECT_EQ(remote_files(), before);
  ASSERT_TRUE(base);
  EXPECT_EQ(base->id, 1);
  EXPECT_THAT(base->shared, SizeIs(2));

  const KvSnapshot lost = upload(upload_of(3, kSecond)).value();
  committed_.insert(committed_.begin(), {lost.id, lost.log_offset, lost.document()});
  const auto with_lost = remote_files();
  EXPECT_EQ(tidy()->id, 1);
  EXPECT_EQ(remote_files(), with_lost);
}

// A leader that was replaced, and does not know it yet, removes nothing of what the next one has written.
TEST_F(SnapshotTest, LeavesWhatCameLater) {
  commit(upload(upload_of(1, kFirst)).value());
  const auto known = committed_;
  BucketListing there = list();
  commit(upload(upload_of(2, kSecond)).value());
  const auto before = remote_files();
  EXPECT_EQ(tidy(std::move(there), known)->id, 1);
  EXPECT_EQ(remote_files(), before);
}

}  // namespace
}  // namespace strom::remote
