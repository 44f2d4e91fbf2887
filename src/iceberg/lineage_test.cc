// Tables that other engines roll back, expire, upgrade and replace, and the maintenance that must spare them.
#include "iceberg/lineage.h"

#include <gmock/gmock.h>

#include "iceberg/expiry.h"
#include "iceberg/fixture_testing.h"
#include "iceberg/table.h"

namespace strom::iceberg::testing {
namespace {

constexpr int64_t kMinuteMs = 60'000;

void commit_updates(Fixture& fixture, const Updates& updates) {
  ASSERT_NE(fixture.handle.commit(*fixture.metadata(), updates).value(), nullptr);
}

void forget_earlier_versions(Fixture& fixture) {
  edit_metadata(fixture, [](Json& document) { document["metadata-log"] = Json::array(); });
}

int64_t round_with_offsets(Fixture& fixture, const Changes& changes, const std::string& offsets) {
  apply_changes(changes, fixture.model);
  return fixture.stage(*fixture.table, changes).value()->commit("/offsets/" + offsets).value();
}

int64_t rows_in(const std::vector<columnar::Split>& splits) {
  int64_t rows = 0;
  for (const columnar::Split& split : splits) {
    auto stream = split.open(arrow::schema(arrow::FieldVector())).value();
    while (const columnar::Batch batch = stream().value()) rows += batch->num_rows();
  }
  return rows;
}

void claim_for(Fixture& fixture, const std::string& owner) {
  commit_updates(fixture, {.set_properties = {{lake::kOwnerProperty, owner}}});
  fixture.table = fixture.open();
  fixture.table->set_owner(owner);
}

void delete_directory(Fixture& fixture) {
  for (const std::string& path : fixture.store.memory.paths()) fixture.store.remove(path).value();
}

TEST(IcebergLineage, AnAbandonedSnapshotIsNoAncestorButStaysReadable) {
  Fixture fixture(table_info(false));
  const int64_t first = round_with_offsets(fixture, inserts(0, 5, "a"), "1");
  const int64_t second = round_with_offsets(fixture, inserts(5, 10, "b"), "2");
  fixture.table->pin(second).value();
  commit_updates(fixture, {.reset_main = first});
  EXPECT_EQ(fixture.table->refresh().value()->id, first);
  const int64_t theirs = commit_foreign(fixture, {});
  commit_updates(fixture, {.remove_snapshots = {first}});
  EXPECT_EQ(fixture.open()->head().tiering->id, first);
  forget_earlier_versions(fixture);

  fixture.table = fixture.open();
  const lake::LakeHead head = fixture.table->head();
  EXPECT_EQ(head.tiering, std::nullopt);
  EXPECT_EQ(head.current, theirs);
  EXPECT_TRUE(head.has_snapshots && !head.whole_history);
  EXPECT_EQ(fixture.table->tiering_snapshot(second).value()->offsets_path, "/offsets/2");
  EXPECT_EQ(fixture.table->tiering_snapshot(theirs).value(), std::nullopt);
  EXPECT_EQ(rows_in(fixture.table->plan(theirs, {}).value()), 5);
  EXPECT_EQ(rows_in(fixture.table->plan_detached("2").value()), 10);
  EXPECT_EQ(fixture.table->plan_detached("1").code(), ErrorCode::kLakeSnapshotNotExist);

  const int64_t repaired = round_with_offsets(fixture, inserts(5, 10, "b"), "3");
  EXPECT_EQ(fixture.table->refresh().value()->id, repaired);
  EXPECT_EQ(fixture.read(), fixture.model);
  fixture.store.remove(fixture.buckets().begin()->second.data[0]->path).value();
  EXPECT_EQ(fixture.table->plan_detached("2").code(), ErrorCode::kLakeSnapshotNotExist);
}

TEST(IcebergLineage, AnAncestorIsFoundAcrossExpiredSnapshots) {
  enum class Proof : uint8_t { kEarlierMetadata, kFiles, kSameFiles, kNone };
  using enum Proof;
  for (const Proof proof : {kEarlierMetadata, kFiles, kSameFiles, kNone}) {
    SCOPED_TRACE(static_cast<int>(proof));
    Fixture fixture(table_info(false));
    std::set<int64_t> expired = {fixture.round(inserts(0, 1, "a"))};
    const int64_t ours =
        round_with_offsets(fixture, proof == kSameFiles ? Changes() : inserts(1, 2, "a"), "2");
    if (proof != kSameFiles) expired.insert(ours);
    iceberg::Changes rewrite;
    if (proof == kEarlierMetadata || proof == kNone) {
      rewrite.added = {foreign_file(fixture, Content::kData, inserts(1, 2, "a"))};
      for (const auto& [key, bucket] : fixture.buckets())
        rewrite.removed.insert(rewrite.removed.end(), bucket.data.begin(), bucket.data.end());
    }
    expired.insert(commit_foreign(fixture, rewrite));
    commit_foreign(fixture, {});
    commit_updates(fixture, {.remove_snapshots = expired});
    if (proof != kEarlierMetadata) forget_earlier_versions(fixture);
    // As pyiceberg does when it expires a parent.
    edit_metadata(fixture, [](Json& document) { document["snapshots"].back().erase("parent-snapshot-id"); });

    const auto table = fixture.open();
    EXPECT_FALSE(table->head().whole_history);
    if (proof == kNone) {
      EXPECT_EQ(table->head().tiering, std::nullopt);
      continue;
    }
    EXPECT_EQ(table->head().tiering, (lake::TieringSnapshot{ours, "/offsets/2"}));
    EXPECT_TRUE(table->pin(ours).ok() && table->expire(ours).ok());
    EXPECT_TRUE(table->begin().value()->commit("3").ok());
  }
}

TEST(IcebergLineage, ACommitIsFencedByARollbackAndByAWriteToItsKeyedBucket) {
  Fixture fixture(table_info(true));
  fixture.round(inserts(1, 2, "a"));
  const int64_t before = commit_foreign(fixture, {});
  commit_foreign(fixture, {});
  auto pending = fixture.stage(*fixture.table, inserts(1, 2, "b")).value();
  commit_updates(fixture, {.reset_main = before});
  EXPECT_EQ(pending->commit("o").code(), ErrorCode::kFencedTieringEpoch);

  // The round removes no file, and in the second case changes none at all.
  for (const Change& change :
       {Change{ChangeType::kInsert, 2, "ours"}, Change{ChangeType::kDelete, 7, "", "us"}}) {
    pending = fixture.stage(*fixture.table, {change}).value();
    commit_foreign(fixture, {{foreign_file(fixture, Content::kData,
                                           {{ChangeType::kInsert, change.id, "theirs", change.region}})}});
    EXPECT_EQ(pending->commit("o").code(), ErrorCode::kFencedTieringEpoch);
    fixture.round({change});
    EXPECT_EQ(fixture.read(), fixture.model);
  }
}

TEST(IcebergLineage, RemoveAllStartsEveryBucketEmpty) {
  for (const bool primary_key : {false, true}) {
    Fixture fixture(table_info(primary_key));
    fixture.round(inserts(0, 6, "a"));
    if (primary_key) fixture.round({{ChangeType::kDelete, 1}});
    for (const bool interrupted : {true, false}) {
      fixture.table->refresh().value();
      const auto transaction = fixture.table->begin().value();
      transaction->remove_all().value();
      const auto writer = transaction->write_bucket({{"eu"}, bucket_of_id(2)}, WriteMode::kChanges).value();
      writer->write(fixture.batch_of(inserts(2, 3, "b"))).value();
      writer->finish().value();
      if (interrupted) commit_foreign(fixture, {});
      EXPECT_EQ(transaction->commit("o").ok(), !interrupted);
    }
    EXPECT_EQ(fixture.read(), (Rows{{{"eu", 2}, "b"}}));
    EXPECT_EQ(fixture.metadata()->current()->summary.at("total-records"), "1");
  }
}

// Like a REST catalog, it checks the main branch but no property.
class RebasingMetastore final : public Metastore {
 public:
  explicit RebasingMetastore(Metastore& files) : files_(files) {}
  std::function<void()> before_commit;
  bool rejects_tags = false;
  int commits = 0;

  Result<MetadataPtr> load(const model::TablePath& path, const MetadataPtr& known) override {
    return files_.load(path, known);
  }
  Result<bool> create(const model::TablePath& path, const NewTable& table) override {
    return files_.create(path, table);
  }
  Status purge(const model::TablePath& path, const Metadata& current) override {
    return files_.purge(path, current);
  }
  std::unique_ptr<columnar::DroppedTables> dropped_tables() override { return files_.dropped_tables(); }
  std::unique_ptr<Metastore> staged(const std::string& key) override { return files_.staged(key); }
  Status replace(const model::TablePath& path, const Metadata& base, const Json& document) override {
    return files_.replace(path, base, document);
  }
  Result<MetadataPtr> commit(const model::TablePath& path, const Metadata& /*base*/,
                             const Updates& updates) override {
    ++commits;
    if (before_commit) std::exchange(before_commit, nullptr)();
    if (rejects_tags && !updates.set_tags.empty()) return Error{ErrorCode::kInvalidConfig, "no tags"};
    return files_.commit(path, *STROM_TRY(files_.load(path, nullptr)), updates);
  }

 private:
  Metastore& files_;
};

TEST(IcebergLineage, ALateCommitDoesNotStayInTheSuccessorsTable) {
  enum class Case : uint8_t { kReused, kRest, kRecreated, kRecreatedAndDead };
  using enum Case;
  for (const Case which : {kReused, kRest, kRecreated, kRecreatedAndDead}) {
    SCOPED_TRACE(static_cast<int>(which));
    Fixture fixture(table_info(false));
    RebasingMetastore rest(*fixture.metastore);
    claim_for(fixture, "c/1@1");
    const auto late =
        which == kRest ? open_lake_table(rest, fixture.store, fixture.info).value() : fixture.open();
    late->set_owner("c/1@1");
    auto transaction = fixture.stage(*late, inserts(0, 3, "dropped")).value();
    const auto succeed = [&] {
      if (which >= kRecreated) delete_directory(fixture);
      fixture.catalog->create_table(fixture.info.path, fixture.info.descriptor(), false).value();
      EXPECT_EQ(fixture.metadata()->owner(), "");
      if (which == kRecreatedAndDead) fixture.store.fails_to_read = [] { return true; };
    };
    rest.before_commit = succeed;
    if (which != kRest) before_next_swap(fixture, succeed);
    EXPECT_FALSE(transaction->commit("late").ok());
    fixture.store.fails_to_read = nullptr;

    claim_for(fixture, "c/2@2");
    EXPECT_FALSE(fixture.table->head().has_snapshots);
    fixture.round(inserts(5, 6, "new"));
    EXPECT_EQ(fixture.table->refresh().value()->owner, "c/2@2");
    EXPECT_EQ(fixture.read(), fixture.model);
  }
}

TEST(IcebergLineage, OnlyAStaleCommitOfTheSameClusterIsDiscarded) {
  Fixture fixture(table_info(false));
  claim_for(fixture, "c/1@1");
  fixture.round(inserts(0, 3, "dropped"));
  fixture.table->set_owner("c/2@2");
  EXPECT_FALSE(fixture.table->discard_stale_commit().value()) << "its table still owns the lake table";
  claim_for(fixture, "d/2@2");
  EXPECT_FALSE(fixture.table->discard_stale_commit().value());
  claim_for(fixture, "c/2@2");
  EXPECT_TRUE(fixture.table->discard_stale_commit().value());
  EXPECT_EQ(fixture.table->refresh().value(), std::nullopt);
  EXPECT_TRUE(fixture.table->head().whole_history && !fixture.table->head().has_snapshots);
  fixture.model.clear();
  fixture.round(inserts(5, 6, "new"));
  EXPECT_EQ(fixture.read(), fixture.model);
}

TEST(IcebergLineage, AnIdleRoundMakesTwoRequestsAndMissesNothing) {
  Fixture fixture(table_info(true));
  const int64_t first = fixture.round(inserts(0, 3, "a"));
  const int64_t registered = fixture.round(inserts(3, 6, "a"));
  const auto idle_round = [&] {
    const int64_t before = fixture.store.memory.requests;
    fixture.store.memory.clock_ms += 3 * kMinuteMs;
    EXPECT_EQ(fixture.table->refresh().value()->id, registered);
    EXPECT_TRUE(fixture.table->pin(registered).ok() && fixture.table->expire(registered).ok());
    return fixture.store.memory.requests - before;
  };
  idle_round();
  for (int round = 0; round < 100; ++round) ASSERT_EQ(idle_round(), 2);

  commit_updates(fixture, {.remove_refs = {kPinTag}});
  idle_round();
  EXPECT_EQ(fixture.metadata()->refs.at(kPinTag).max_ref_age_ms, INT64_MAX);
  edit_metadata(fixture, [](Json& document) { document["refs"][kPinTag].erase("max-ref-age-ms"); });
  idle_round();
  EXPECT_EQ(fixture.metadata()->refs.at(kPinTag).max_ref_age_ms, INT64_MAX);
  commit_updates(fixture, {.reset_main = first});
  EXPECT_EQ(fixture.table->refresh().value()->id, first);
  delete_directory(fixture);
  EXPECT_EQ(fixture.table->refresh().code(), ErrorCode::kTableNotExist);
  fixture.catalog->create_table(fixture.info.path, fixture.info.descriptor(), false).value();
  EXPECT_EQ(fixture.table->refresh().value(), std::nullopt);
}

TEST(IcebergLineage, ARejectedTagIsNotRequestedInEveryRound) {
  Fixture fixture(table_info(false));
  const int64_t registered = fixture.round({});
  RebasingMetastore rest(*fixture.metastore);
  rest.rejects_tags = true;
  const auto table = open_lake_table(rest, fixture.store, fixture.info).value();
  for (int round = 0; round < 3; ++round) table->pin(registered).value();
  EXPECT_EQ(rest.commits, 1);
}

TEST(IcebergMaintenance, AgeCountsFromTheReplacementAndIsStoredInTheTable) {
  Fixture fixture(table_info(false, {{"iceberg.history.expire.min-snapshots-to-keep", "1"},
                                     {"iceberg.write.metadata.previous-versions-max", "2"}}));
  const int64_t read = fixture.round(inserts(0, 1, "a"));
  commit_foreign(fixture, {});  // union reads stay on the tiering snapshot
  const std::string open_version = fmt::format("/v{}.metadata.json", fixture.metadata()->version);
  fixture.store.memory.clock_ms += 600 * kMinuteMs;
  for (const bool expired : {false, true}) {
    for (int round = 0; round < 3; ++round) fixture.table->expire(fixture.round({})).value();
    EXPECT_EQ(fixture.metadata()->snapshots.contains(read), !expired);
    EXPECT_EQ(fixture.count_files(open_version), expired ? 0U : 1U);
    fixture.store.memory.clock_ms += 61 * kMinuteMs;
  }
  EXPECT_EQ(fixture.metadata()->properties.at(kMaxSnapshotAgeKey), "3600000");
}

TEST(IcebergMaintenance, ExpirySparesImportedFilesAndStagedSnapshots) {
  Fixture fixture(table_info(false, kShortHistory));
  const int64_t first = fixture.round(inserts(1, 2, "a"));
  const FilePtr unpublished = foreign_file(fixture, Content::kData, inserts(1, 2, "staged"));
  const int64_t staged = commit_foreign(fixture, {{unpublished}}, {{"wap.id", "audit"}});
  commit_updates(fixture, {.reset_main = first});
  std::vector<FilePtr> imported;
  for (const char* path :
       {"/imports/a.parquet", "/lake/db/t2/b.parquet", "/lake/db/t/../c.parquet", "/lake/db/t/d.parquet"}) {
    ContentFile file = *unpublished;
    file.path = path;
    fixture.store.write(path, {}).value();
    imported.push_back(std::make_shared<const ContentFile>(file));
  }
  commit_foreign(fixture, {imported});
  for (FilePtr& file : imported) {
    ContentFile committed = *file;
    committed.sequence = committed.file_sequence = fixture.metadata()->last_sequence;
    file = std::make_shared<const ContentFile>(committed);
  }
  commit_foreign(fixture, {.removed = imported});
  for (int round = 0; round < 5; ++round) {
    fixture.store.memory.clock_ms += 120 * kMinuteMs;
    fixture.table->expire(fixture.round({})).value();
  }
  for (const FilePtr& file : imported)
    EXPECT_EQ(fixture.count_files(file->path), file == imported.back() ? 0U : 1U) << file->path;
  EXPECT_EQ(rows_in(fixture.table->plan(staged, {}).value()), 2);

  fixture.store.memory.clock_ms += kMinuteMs * 60 * 24 * 5;
  fixture.table->expire(fixture.round({})).value();
  EXPECT_EQ(fixture.count_files(unpublished->path), 0U);
}

TEST(IcebergMaintenance, ManifestsHaveJavasNamesAndOrphansOfBothNamingsAreFound) {
  Fixture fixture(table_info(false));
  fixture.round(inserts(0, 1, "a"));
  const std::string uuid = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}";
  const Snapshot snapshot = *fixture.metadata()->current();
  const std::string manifest = fixture.handle.manifests(&snapshot).value()[0].path;
  EXPECT_THAT(snapshot.manifest_list, ::testing::MatchesRegex(".*/snap-[0-9]+-[0-9]+-" + uuid + "[.]avro"));
  EXPECT_THAT(manifest, ::testing::MatchesRegex(".*/" + uuid + "-m[0-9]+[.]avro"));

  const Layout layout = fixture.layout();
  const std::string& directory = layout.metadata_directory;
  fixture.store.write(fmt::format("{}/{}-m0.avro", directory, fixture.store.uuid()), {}).value();
  const size_t files = fixture.count_files();
  StagedFiles staged(fixture.store, layout.file_prefix);
  for (const std::string& path :
       {staged.new_manifest_path(directory), staged.new_manifest_list_path(directory, 7),
        staged.new_path(directory, "-manifest.avro"), staged.new_path(directory, "-list.avro")})
    fixture.store.write(path, {}).value();
  fixture.table->remove_orphans(INT64_MAX).value();
  EXPECT_EQ(fixture.count_files(), files);
}

// Commits one file under a spec that is not the default one.
int64_t commit_with_spec(Fixture& fixture, Layout layout, ContentFile file) {
  file.spec_id = layout.spec_id;
  const MetadataPtr base = fixture.metadata();
  layout.spec = base->specs.at(layout.spec_id);
  layout.partition_type.resize(layout.spec.size(), Field{.kind = Kind::kInt});
  StagedFiles staged(fixture.store, "other-");
  Snapshot snapshot{
      .id = base->last_sequence, .parent = base->current()->id, .sequence = base->last_sequence + 1};
  write_snapshot(fixture.handle, {base, layout, {{std::make_shared<const ContentFile>(file)}}},
                 base->current(), staged, snapshot)
      .value();
  staged.keep_all();
  commit_updates(fixture, {.snapshot = snapshot});
  return snapshot.id;
}

TEST(IcebergUpgrade, EachFileIsReadByItsOwnPartitionSpec) {
  for (const bool primary_key : {false, true}) {
    Fixture fixture(table_info(primary_key));
    const int64_t registered = fixture.round(inserts(0, 6, "a"));
    Layout layout = fixture.layout();
    ContentFile data = *foreign_file(fixture, Content::kData, inserts(9, 10, "theirs"));
    ContentFile deletes = *foreign_file(fixture, Content::kEqualityDeletes, inserts(3, 4, ""));
    edit_metadata(fixture, [](Json& document) {
      Json& specs = document["partition-specs"];
      Json fields = specs[0]["fields"];
      fields.push_back({{"name", "day"}, {"transform", "day"}, {"source-id", 6}, {"field-id", 1002}});
      specs.push_back({{"spec-id", 1}, {"fields", fields}});
      specs.push_back({{"spec-id", 2}, {"fields", Json::array()}});
      document["default-spec-id"] = 1;
      document["properties"]["gc.enabled"] = "maybe";
    });
    EXPECT_EQ(fixture.read(registered), fixture.model);
    EXPECT_EQ(fixture.stage(*fixture.table, {}).code(), ErrorCode::kInvalidTable);

    layout.spec_id = 1;
    data.partition.emplace_back(int64_t{0});
    const auto splits = fixture.table->plan(commit_with_spec(fixture, layout, data), {}).value();
    EXPECT_EQ(rows_in(splits), 7);
    EXPECT_EQ(splits.back().partition, std::vector<format::Value>{"eu"});
    EXPECT_EQ(splits.back().bucket, bucket_of_id(9));

    layout.spec_id = 2;
    deletes.partition.clear();
    deletes.equality_ids = {1};
    EXPECT_EQ(rows_in(fixture.table->plan(commit_with_spec(fixture, layout, deletes), {}).value()), 6);
    data.partition.clear();
    EXPECT_THAT(fixture.table->plan(commit_with_spec(fixture, layout, data), {}).error().message,
                ::testing::HasSubstr("lacks the field 'region'"));
  }
}

}  // namespace
}  // namespace strom::iceberg::testing
