// Tables that other engines roll back, overwrite, expire and replace, and the maintenance that must spare
// them.
#include <arrow/api.h>
#include <gtest/gtest.h>

#include "format/change_type.h"
#include "lake/memory_store_testing.h"
#include "paimon/catalog.h"
#include "paimon/table_directory.h"

namespace strom::paimon {
namespace {

// A table (id BIGINT) with one bucket.
class PaimonLineage : public testing::Test {
 protected:
  using Ids = std::vector<int64_t>;

  void create(bool primary_key, model::Properties properties = {}) {
    columnar::initialize_arrow().value();
    model::SchemaBuilder schema;
    schema.column("id", model::DataType::big_int());
    if (primary_key) schema.primary_key({"id"});
    info = {.path = {"db", "t"},
            .schema = schema.build().value(),
            .bucket_keys = {"id"},
            .bucket_count = 1,
            .custom_properties = std::move(properties)};
    catalog->create_table(info.path, info.descriptor(), false).value();
    table = open();
  }

  std::unique_ptr<columnar::LakeTable> open() {
    auto opened = catalog->open_table(info).value();
    opened->refresh().value();
    return opened;
  }

  void claim_for(const std::string& owner) {
    TableSchema schema = *directory.latest_schema().value();
    schema.options[lake::kOwnerProperty] = owner;
    store.write(directory.schema_path(++schema.id), schema.serialize(store.clock_ms)).value();
    table = open();
    table->set_owner(owner);
  }

  std::unique_ptr<columnar::Transaction> stage(columnar::LakeTable& target, const Ids& ids,
                                               bool remove_all = false) {
    target.refresh().value();
    auto transaction = target.begin().value();
    if (remove_all) transaction->remove_all().value();
    if (ids.empty()) return transaction;
    const auto schema = columnar::change_schema(info.schema.columns());
    const auto builder = arrow::RecordBatchBuilder::Make(schema, arrow::default_memory_pool()).ValueOrDie();
    for (const int64_t id : ids) {
      const arrow::Status status = builder->GetFieldAs<arrow::Int64Builder>(0)->Append(id) &
                                   builder->GetFieldAs<arrow::Int32Builder>(1)->Append(0) &
                                   builder->GetFieldAs<arrow::Int64Builder>(2)->Append(id) &
                                   builder->GetFieldAs<arrow::TimestampBuilder>(3)->Append(0) &
                                   builder->GetFieldAs<arrow::Int8Builder>(4)->Append(
                                       static_cast<int8_t>(format::ChangeType::kInsert));
      EXPECT_TRUE(status.ok());
    }
    const auto writer = transaction->write_bucket({}, columnar::WriteMode::kChanges).value();
    writer->write(builder->Flush().ValueOrDie()).value();
    writer->finish().value();
    return transaction;
  }

  int64_t round(const Ids& ids, const std::string& offsets = "o") {
    return stage(*table, ids)->commit("/offsets/" + offsets).value();
  }

  // Turns a snapshot into one of another engine.
  int64_t disown(int64_t id) {
    Json json = directory.snapshot(id).value()->stored;
    json["commitUser"] = "spark";
    store.write(directory.snapshot_path(id), json_bytes(json)).value();
    return id;
  }
  int64_t foreign_append(const Ids& ids) { return disown(stage(*open(), ids)->commit("-").value()); }
  int64_t foreign_compaction() {
    return disown(open()->compact([] { return false; }).value()->commit("-").value());
  }

  void remove_snapshots(const Ids& ids) {
    for (const int64_t id : ids) store.remove(directory.snapshot_path(id)).value();
  }
  void delete_directory() {
    for (const std::string& path : store.paths()) store.remove(path).value();
    store.clock_ms += 10;
  }

  void before_next_snapshot(std::function<void()> action) {
    store.on_change = [action = std::move(action), done = false](const std::string& path) mutable {
      if (path.contains("/snapshot-") && !std::exchange(done, true)) action();
      return lake::MemoryStore::Fault::kNone;
    };
  }

  Ids ids_in(const std::vector<columnar::Split>& splits) const {
    Ids ids;
    for (const columnar::Split& split : splits) {
      auto stream = split.open(columnar::row_schema(info.schema.columns())).value();
      while (const columnar::Batch batch = stream().value()) {
        for (int64_t row = 0; row < batch->num_rows(); ++row)
          ids.push_back(columnar::value_at(*batch->column(0), row).get<int64_t>());
      }
    }
    std::ranges::sort(ids);
    return ids;
  }
  Ids read() {
    const auto reader = open();
    return ids_in(reader->plan(reader->head().current.value(), {}).value());
  }

  // Returns the number of requests.
  int64_t idle_round(int64_t registered, int64_t pause_ms = 180'000) {
    const int64_t before = store.requests;
    store.clock_ms += pause_ms;
    EXPECT_EQ(table->refresh().value()->id, registered);
    table->pin(registered).value();
    table->expire(registered).value();
    return store.requests - before;
  }

  lake::MemoryStore store;
  TableDirectory directory{store, "/lake/db.db/t"};
  std::unique_ptr<columnar::Catalog> catalog = open_catalog({{"warehouse", "/lake"}}, store).value();
  model::TableInfo info;
  std::unique_ptr<columnar::LakeTable> table;
};

const model::Properties kOneSnapshot = {{"paimon.snapshot.num-retained.min", "1"},
                                        {"paimon.snapshot.time-retained", "1 min"},
                                        {"paimon.num-sorted-run.compaction-trigger", "2"}};

TEST_F(PaimonLineage, AReusedIdIsNoticedAndTheAbandonedSnapshotStaysReadable) {
  create(false);
  round({1}, "1");
  round({2}, "2");
  for (int i = 0; i < 3; ++i) idle_round(2);
  remove_snapshots({2});
  EXPECT_EQ(foreign_append({9}), 2);
  EXPECT_EQ(table->plan(2, {}).code(), ErrorCode::kLakeSnapshotNotExist);
  EXPECT_EQ(table->refresh().value(), (lake::TieringSnapshot{1, "/offsets/1"}));
  EXPECT_EQ(table->tiering_snapshot(2).value(), std::nullopt);
  EXPECT_EQ(ids_in(table->plan(2, {}).value()), (Ids{1, 9}));

  table->pin(2).value();
  table->remove_orphans(INT64_MAX).value();
  EXPECT_EQ(ids_in(open()->plan_detached("2").value()), (Ids{1, 2}));
  EXPECT_EQ(ids_in(open()->plan_detached("1").value()), Ids{1});
  EXPECT_EQ(table->plan_detached("3").code(), ErrorCode::kLakeSnapshotNotExist);
  for (const std::string& path : store.paths()) {
    if (path.contains("/data-")) store.remove(path).value();
  }
  EXPECT_EQ(table->plan_detached("2").code(), ErrorCode::kLakeSnapshotNotExist);
}

TEST_F(PaimonLineage, AnOverwriteBelowTheHeadIsNoticed) {
  create(false);
  round({1});
  round({2}, "a");
  foreign_append({});
  table->refresh().value();
  Json json = directory.snapshot(2).value()->stored;
  json["properties"][lake::kOffsetsProperty] = "/offsets/b";
  store.write(directory.snapshot_path(2), json_bytes(json)).value();  // with the same size and time
  EXPECT_EQ(table->refresh().value()->offsets_path, "/offsets/b");
  for (int i = 0; i < 3; ++i) idle_round(2);
  disown(2);
  EXPECT_EQ(table->refresh().value()->id, 1);
  disown(1);
  EXPECT_EQ(table->refresh().value(), std::nullopt);
  EXPECT_TRUE(table->head().whole_history && table->head().has_snapshots);
  EXPECT_EQ(round({3}), 4);
}

TEST_F(PaimonLineage, AnExpiredSnapshotIsAnAncestorOnlyWithProof) {
  enum class Then : uint8_t { kCompaction, kMergedManifests, kRollback, kUnregisteredRound };
  for (const Then then :
       {Then::kCompaction, Then::kMergedManifests, Then::kRollback, Then::kUnregisteredRound}) {
    SCOPED_TRACE(static_cast<int>(then));
    delete_directory();
    model::Properties properties = kOneSnapshot;
    if (then == Then::kMergedManifests) properties.set("paimon.manifest.merge-min-count", "2");
    create(true, properties);
    round({1});
    round({1, 2});
    table->pin(round({1, 3}, "registered")).value();
    if (then == Then::kRollback) {
      remove_snapshots({3});
      foreign_append({});
    }
    if (then == Then::kUnregisteredRound) round({4});
    const int64_t latest = foreign_compaction();
    for (int64_t id = 1; id < latest; ++id) remove_snapshots({id});

    const lake::LakeHead head = open()->head();
    EXPECT_FALSE(head.whole_history);
    EXPECT_EQ(head.tiering, then < Then::kRollback
                                ? std::optional(lake::TieringSnapshot{3, "/offsets/registered"})
                                : std::nullopt);
    EXPECT_EQ(round({}), latest + 1);
  }
}

TEST_F(PaimonLineage, ACommitIsFencedByARollbackAndByAWriteToItsKeyedBucket) {
  create(true);
  round({1});
  for (const bool during_the_request : {false, true}) {
    for (const bool reuses_id : {false, true}) {
      const int64_t id = foreign_append({});
      const auto roll_back = [&] {
        remove_snapshots({id});
        if (reuses_id) foreign_append({});
      };
      const auto pending = stage(*table, {2});
      during_the_request ? before_next_snapshot(roll_back) : roll_back();
      EXPECT_EQ(pending->commit("o").code(), ErrorCode::kFencedTieringEpoch);
      EXPECT_EQ(read(), Ids{1});
    }
  }
  const auto pending = stage(*table, {2});
  foreign_append({3, 2});
  EXPECT_EQ(pending->commit("o").code(), ErrorCode::kFencedTieringEpoch);
}

TEST_F(PaimonLineage, RemoveAllStartsEveryBucketEmpty) {
  for (const bool primary_key : {false, true}) {
    delete_directory();
    create(primary_key);
    round({1, 2});
    const auto interrupted = stage(*table, {2}, true);
    foreign_append({});
    EXPECT_EQ(interrupted->commit("o").code(), ErrorCode::kFencedTieringEpoch);
    stage(*table, {2, 3}, true)->commit("o").value();
    EXPECT_EQ(read(), (Ids{2, 3}));
  }
}

TEST_F(PaimonLineage, ALateCommitDoesNotStayInTheSuccessorsTable) {
  enum class Case : uint8_t { kReused, kRecreated, kRecreatedWithRows, kSameOwner };
  for (const Case which : {Case::kReused, Case::kRecreated, Case::kRecreatedWithRows, Case::kSameOwner}) {
    SCOPED_TRACE(static_cast<int>(which));
    delete_directory();
    create(false);
    claim_for("c/1@1");
    if (which == Case::kRecreatedWithRows) round({0});
    const auto late = std::move(table);
    const auto pending = stage(*late, {1});
    const std::string successor = which == Case::kSameOwner ? "c/1@1" : "c/2@2";
    before_next_snapshot([&] {
      if (which != Case::kReused) delete_directory();
      create(false);
      EXPECT_EQ(table->head().owner, "");
      claim_for(successor);
    });
    EXPECT_EQ(pending->commit("late").code(), ErrorCode::kFencedTieringEpoch);
    store.on_change = nullptr;
    EXPECT_EQ(round({5}), 1);
    EXPECT_EQ(table->refresh().value()->owner, successor);
    EXPECT_EQ(read(), Ids{5});
  }
}

TEST_F(PaimonLineage, OnlyAStaleCommitOfTheSameClusterIsDiscarded) {
  create(false);
  claim_for("c/1@1");
  round({1});
  table->set_owner("c/2@2");
  EXPECT_FALSE(table->discard_stale_commit().value()) << "its table still owns the lake table";
  claim_for("d/2@2");
  EXPECT_FALSE(table->discard_stale_commit().value());
  claim_for("c/2@2");
  EXPECT_TRUE(table->discard_stale_commit().value());
  EXPECT_EQ(table->refresh().value(), std::nullopt);
  EXPECT_FALSE(table->head().has_snapshots);
  round({5});
  EXPECT_EQ(read(), Ids{5});
}

TEST_F(PaimonLineage, AnIdleRoundMakesTwoRequestsAndRenewsThePinNowAndThen) {
  create(true, {{"paimon.snapshot.num-retained.min", "2"}});
  for (int64_t id = 1; id <= 4; ++id) round({id});
  for (int i = 0; i < 25; ++i) idle_round(4);
  EXPECT_EQ(directory.snapshot_ids().value(), (Ids{3, 4}));
  store.remove(directory.path("consumer/consumer-strom")).value();
  std::map<int64_t, int> rounds_by_requests;
  for (int i = 0; i < 100; ++i) ++rounds_by_requests[idle_round(4)];
  EXPECT_EQ(rounds_by_requests, (std::map<int64_t, int>{{2, 95}, {3, 5}}));
  EXPECT_TRUE(store.read(directory.path("consumer/consumer-strom")).value());
  remove_snapshots({4});
  EXPECT_EQ(table->refresh().value()->id, 3);
}

TEST_F(PaimonLineage, ThePinIsRenewedBeforeOtherEnginesExpireIt) {
  create(false, {{"paimon.consumer.expiration-time", "4 s"}});
  round({1});
  for (int i = 0; i < 10; ++i) {
    idle_round(1, 1000);
    EXPECT_LT(store.clock_ms - store.list(directory.path("consumer")).value().at(0).modified_ms, 2000);
  }
}

TEST_F(PaimonLineage, WithoutARefreshThePinIsRenewedWhileItsSnapshotExists) {
  create(false, {{"paimon.consumer.expiration-time", "4 s"}});
  round({1});
  idle_round(1);
  const std::string consumer = directory.path("consumer/consumer-strom");
  for (const bool exists : {true, false}) {
    if (!exists) remove_snapshots({1});
    store.remove(consumer).value();
    store.clock_ms += 1000;
    EXPECT_EQ(table->pin(1).ok(), exists);
    EXPECT_EQ(store.read(consumer).value().has_value(), exists);
  }
}

TEST_F(PaimonLineage, ALongHistoryIsFollowedWithoutListingIt) {
  create(false);
  round({1});
  Json json = directory.snapshot(1).value()->stored;
  for (int64_t id = 2; id <= 1000; ++id) {
    json["id"] = id;
    store.write(directory.snapshot_path(id), json_bytes(json)).value();
  }
  EXPECT_EQ(round({2}), 1001);
  EXPECT_EQ(table->refresh().value()->id, 1001);
  disown(1001);
  EXPECT_EQ(table->refresh().value()->id, 1000);
  remove_snapshots({1001, 1000});
  EXPECT_EQ(table->refresh().value()->id, 999);
}

TEST_F(PaimonLineage, ExpirySkipsDirectoriesAndCountsFromTheNextTieringSnapshot) {
  create(false, kOneSnapshot);
  for (const char* path :
       {"tag/tag-success-file/a_SUCCESS", "branch/branch-b/tag/tag-success-file/a_SUCCESS"})
    store.write(directory.path(path), {}).value();
  EXPECT_FALSE(open()->head().has_snapshots);
  round({1});
  foreign_append({});
  store.clock_ms += 600'000;
  idle_round(round({}), 0);
  EXPECT_EQ(directory.snapshot_ids().value(), (Ids{1, 2, 3}));
  idle_round(3);
  EXPECT_EQ(directory.snapshot_ids().value(), Ids{3});
  table->remove_orphans(INT64_MAX).value();
  EXPECT_EQ(read(), Ids{1});
}

// On S3, a compaction job can replace a snapshot on which Strom has already built.
TEST_F(PaimonLineage, ExpirySparesTheFilesThatAnOverwrittenSnapshotDeletes) {
  create(true, kOneSnapshot);
  round({1});
  round({1, 2});
  const Buffer compaction = *store.read(directory.snapshot_path(foreign_compaction())).value();
  remove_snapshots({3});
  round({3});
  round({4});
  store.write(directory.snapshot_path(3), compaction).value();
  idle_round(4);
  EXPECT_EQ(directory.snapshot_ids().value(), Ids{4});
  EXPECT_EQ(read(), (Ids{1, 2, 3, 4}));
}

}  // namespace
}  // namespace strom::paimon
