// Backup copies: a table is imported into another warehouse after the original has been deleted.
#include "paimon/copies.h"

#include "paimon/table_fixture_testing.h"

namespace strom::paimon::table_tests {
namespace {

constexpr const char* kImportedOffsets = "/remote/lake/db/t-7/metadata/a.offsets";

class PaimonCopy : public PaimonTable {
 protected:
  void rounds(int count) {
    for (int round = 0; round < count; ++round) {
      const std::vector<Change> changes = random_changes(12, 40);
      ASSERT_DONE(write(changes));
      apply(changes);
      ASSERT_DONE(maintain());
    }
  }

  void pin() {
    const int64_t id = table->refresh().value()->id;
    request = {.table = info, .owner = "new/7@5", .description = catalog->copies()->pin(info, id).value()};
    request.table.table_id = model::TableId(7);
    request.node.snapshots = {{id, kImportedOffsets}};
  }

  void copy_files() {
    remove_files(copy);
    ASSERT_DONE(catalog->copies()->visit_files(info, request.description, [&](const lake::CopyFile& file) {
      const Buffer content = file.store->read(file.path).value().value();
      EXPECT_EQ(content.size(), file.bytes);
      EXPECT_TRUE(copy.create(file.path, content).value()) << file.path << " is listed twice";
      return Status();
    }));
  }

  static void remove_files(lake::MemoryStore& from) {
    for (const std::string& path : from.paths()) ASSERT_DONE(from.remove(path));
  }

  void lose_original() {
    table.reset();
    remove_files(store);
    catalog = open_catalog({{"warehouse", "/restored"}}, store).value();
    info = request.table;
  }

  Result<model::LakeRebased> restore() { return catalog->copies()->import(request, copy); }

  void check_round_trip(Kind kind, const char* vectors) {
    model::Properties properties = kShortHistory;
    properties.set("paimon.deletion-vectors.enabled", vectors);
    create(kind, properties);
    rounds(7);
    pin();
    const Rows copied = expected;
    rounds(8);  // They compact and expire what the pin does not protect.
    ASSERT_DONE(table->remove_orphans(store.clock_ms + 1));
    copy_files();
    lose_original();
    EXPECT_EQ(restore().value().files, std::ssize(copy.paths()));
    expected = copied;
    EXPECT_EQ(read(), expected);
    table = open();
    EXPECT_EQ(table->refresh().value(),
              (lake::TieringSnapshot{request.node.latest()->id, kImportedOffsets, request.owner}));
    rounds(8);
    EXPECT_EQ(read(), expected);
    EXPECT_EQ(count_files("snapshot/snapshot-"), 2U);
    expect_no_orphans();
  }

  lake::MemoryStore copy;
  model::LakeRebase request;
};

TEST_F(PaimonCopy, ALogTableLivesOn) { check_round_trip(Kind::kBucketedLog, "false"); }
TEST_F(PaimonCopy, APrimaryKeyTableLivesOn) { check_round_trip(Kind::kPrimaryKey, "false"); }
TEST_F(PaimonCopy, ATableWithDeletionVectorsLivesOn) { check_round_trip(Kind::kPrimaryKey, "true"); }

TEST_F(PaimonCopy, APinEndsWhenItIsRemovedOrLapses) {
  create(Kind::kPrimaryKey, kShortHistory);
  for (const bool lapses : {false, true}) {
    rounds(1);
    pin();
    rounds(4);
    const int64_t id = request.node.latest()->id;
    EXPECT_TRUE(table->tiering_snapshot(id).value().has_value());
    if (lapses) store.clock_ms += lake::kCopyPinTime.count() + 1;
    if (!lapses) ASSERT_DONE(catalog->copies()->unpin(info));
    rounds(1);
    EXPECT_EQ(count_files(kCopyConsumer), 0U);
    EXPECT_EQ(catalog->copies()->pin(info, id).code(), ErrorCode::kLakeSnapshotNotExist);
  }
}

TEST_F(PaimonCopy, AnImportThatFailsAtAnyStepCanBeRepeatedOrDiscarded) {
  create(Kind::kPrimaryKey);
  rounds(2);
  pin();
  copy_files();
  for (int step = 0;; ++step) {
    lose_original();
    std::atomic<int> changes = 0;
    store.on_change = [&](const std::string&) {
      return changes++ < step / 2 ? Fault::kNone : Fault::kFailBefore;
    };
    const bool is_done = restore().ok();
    store.on_change = nullptr;
    if (step % 2 == 1) {
      ASSERT_DONE(
          catalog->purge_table(info.path, [&](const std::string& owner) { return owner == request.owner; }));
      EXPECT_EQ(count_files(""), 0U);
    }
    ASSERT_DONE(restore());
    ASSERT_EQ(read(), expected) << step;
    if (is_done) break;
  }
}

TEST_F(PaimonCopy, AnImportLeavesAnotherTableAlone) {
  create(Kind::kLog);
  rounds(1);
  pin();
  copy_files();
  const auto before = store.paths();
  EXPECT_EQ(restore().code(), ErrorCode::kLakeTableAlreadyExist);
  EXPECT_EQ(store.paths(), before);
  lose_original();
  request.dry_run = true;
  EXPECT_GT(restore().value().bytes, 0);
  EXPECT_EQ(count_files(""), 0U);
}

TEST_F(PaimonCopy, RelocationRenamesOnlyTheTablesOwnOffsetsFiles) {
  create(Kind::kLog);
  info.table_id = model::TableId(7);
  ASSERT_DONE(write({{1, "a"}}, "/old/lake/db/t-6/metadata/a.offsets"));
  ASSERT_DONE(write({{2, "b"}}, "/old/lake/db/t-7/metadata/a.offsets"));
  request = {.table = info, .remote_dir = "/remote"};
  EXPECT_TRUE(catalog->copies()->relocate(request).value().has_moved);
  EXPECT_FALSE(catalog->copies()->relocate(request).value().has_moved);
  EXPECT_EQ(open()->tiering_snapshot(1).value()->offsets_path, "/old/lake/db/t-6/metadata/a.offsets");
  EXPECT_EQ(open()->tiering_snapshot(2).value()->offsets_path, kImportedOffsets);
}

}  // namespace
}  // namespace strom::paimon::table_tests
