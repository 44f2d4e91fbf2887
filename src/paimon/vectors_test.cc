// Tables with deletion vectors, compared with a model. Another engine is played by commits without
// resolution.
#include "paimon/vectors.h"

#include "columnar/split_files.h"
#include "paimon/compaction.h"
#include "paimon/file_order.h"
#include "paimon/table_fixture_testing.h"

namespace strom::paimon::table_tests {
namespace {

class PaimonVectors : public PaimonTable {
 protected:
  void create_with_vectors(Kind kind, model::Properties properties = {}, int32_t buckets = 1) {
    properties.set("paimon.deletion-vectors.enabled", "true");
    create(kind, std::move(properties), buckets);
  }

  TableVersion foreign_version() {
    TableVersion version{.directory = std::make_shared<TableDirectory>(store, kRoot)};
    TableDirectory& directory = *version.directory;
    version.schema = directory.latest_schema().value();
    version.options = parse_options(*version.schema).value();
    EXPECT_TRUE(version.head.refresh(directory).ok());
    version.index = directory.index_manifest(*version.head.latest).value();
    const auto live = directory.live_files(version.head.manifests(directory).value()).value();
    version.files = version.resolved = with_vectors(directory, *version.schema, *version.index, live).value();
    return version;
  }

  // Commits what `change` makes of the files of a bucket.
  void foreign_commit(const std::function<void(WriteContext&, DataFiles&)>& change, int32_t bucket = 0) {
    Transaction transaction(foreign_version(), true);
    const BucketKey key{empty_binary_row(), bucket};
    DataFiles files = transaction.context().base.files_of(key);
    change(transaction.context(), files);
    ASSERT_DONE(transaction.set_files(key, files));
    disown(transaction.commit("o").value());
  }

  // Writes to level 0, as every writer does without the option.
  void write_level_zero(const std::vector<Change>& changes) {
    set_vectors("false");
    const std::string path = fmt::format("snapshot/snapshot-{}", foreign_latest_id());
    const std::string before = get(path);
    Json hidden = Json::parse(before);
    const Json index = std::exchange(hidden["indexManifest"], nullptr);
    put(path, hidden.dump());
    const int64_t id = prepare(*open(), changes).value()->commit("o").value();
    put(path, before);
    Json written = Json::parse(get(fmt::format("snapshot/snapshot-{}", id)));
    written["indexManifest"] = index;
    put(fmt::format("snapshot/snapshot-{}", id), written.dump());
    disown(id);
    set_vectors("true");
    apply(changes);
  }

  int64_t foreign_latest_id() { return TableDirectory(store, kRoot).snapshot_ids().value().back(); }

  void set_vectors(const std::string& value) {
    TableSchema schema = *TableDirectory(store, kRoot).latest_schema().value();
    schema.options[kVectorsOption] = value;
    ++schema.id;
    put(fmt::format("schema/schema-{}", schema.id), as_text(schema.serialize(0)));
  }

  void round(const std::vector<Change>& changes) {
    ASSERT_DONE(write(changes));
    apply(changes);
  }

  // Strom reads its own snapshots without a merge, as Paimon does. The layout must be one that Java accepts.
  void expect_resolved() {
    EXPECT_EQ(read(), expected);
    const TableVersion version = foreign_version();
    EXPECT_TRUE(is_resolved(*version.directory, *version.head.latest).value());
    int64_t rows = 0;
    for (const auto& [bucket, files] : *version.files) {
      EXPECT_LE(version.index->files_of(bucket).size(), 1U);
      std::map<int32_t, DataFiles> levels;
      for (const DataFilePtr& file : files) {
        EXPECT_EQ(file->deleted_rows, 0);
        levels[file->level].push_back(file);
        rows += file->rows - deleted_row_count(*file);
      }
      for (const auto& [level, run] : levels) {
        EXPECT_TRUE(level > 0 && level < version.options.levels) << level;
        EXPECT_EQ(sorted_runs(*version.schema, run).value().size(), 1U);
      }
    }
    EXPECT_EQ(rows, std::ssize(expected));
  }

  const std::vector<Change> five = {{1, "a"}, {2, "a"}, {3, "a"}, {4, "a"}, {5, "a"}};
  const std::vector<Change> update_and_delete = {{1, "b"}, {2, "a", ChangeType::kDelete}};
};

class PaimonVectorOptions : public PaimonVectors, public testing::WithParamInterface<int> {};
INSTANTIATE_TEST_SUITE_P(All, PaimonVectorOptions, testing::Range(0, 5));

TEST_P(PaimonVectorOptions, EverySnapshotIsResolvedDespiteFaultsAndAnotherWriter) {
  const std::pair<const char*, const char*> options[] = {{"paimon.deletion-vectors.bitmap64", "true"},
                                                         {"paimon.index-file-in-data-file-dir", "true"},
                                                         {"paimon.target-file-size", "1kb"},
                                                         {"paimon.num-levels", "2"},
                                                         {"paimon.num-levels", "3"}};
  model::Properties properties = kShortHistory;
  properties.set(options[GetParam()].first, options[GetParam()].second);
  create_with_vectors(Kind::kPrimaryKey, properties, 2);
  random.seed(static_cast<uint64_t>(GetParam()));
  round(random_changes(200, 150));
  for (int step = 0; step < 14 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    if (random() % 4 == 0) write_level_zero(random_changes(6, 150));
    EXPECT_EQ(read(foreign_latest_id()), expected);
    store.on_change = [&](const std::string&) {
      if (random() % 40 != 0) return Fault::kNone;
      return random() % 2 == 0 ? Fault::kFailBefore : Fault::kFailAfter;
    };
    round_with_faults(step);
    store.on_change = nullptr;
    ASSERT_DONE(maintain());  // Orphan cleanup needs an interrupted expiry to be completed.
    ASSERT_DONE(table->remove_orphans(store.clock_ms + 1));
    expect_resolved();
  }
}

TEST_F(PaimonVectors, DeletesAcrossBatchesAndMoreRunsThanTheFanIn) {
  create_with_vectors(Kind::kPrimaryKey, {{"paimon.target-file-size", "20kb"}});
  round(random_changes(40'000, 80'000));
  const std::vector<Change> small = random_changes(300, 80'000);
  ASSERT_DONE(prepare(*table, small, WriteMode::kChanges, 10).value()->commit("o"));
  apply(small);
  expect_resolved();
  EXPECT_EQ(count_files("/index/"), 1U);
  expect_no_orphans();
}

TEST_F(PaimonVectors, ScansPruneByValueAndNeedNoMerge) {
  create_with_vectors(Kind::kPrimaryKey);
  round(five);
  round(update_and_delete);
  EXPECT_EQ(read({}, {{"v", "b", "b"}}), (Rows{{1, "b"}}));
  EXPECT_EQ(read({}, {{"v", "a", "a"}}), (Rows{{3, "a"}, {4, "a"}, {5, "a"}}));
  const auto files = table->plan(2, {}).value().at(0).files;
  EXPECT_EQ(files->newer_records, 0);
  EXPECT_EQ(files->files.at(0).deleted_rows().value(), (std::vector{true, true}));
  EXPECT_EQ(std::ranges::count(files->files.at(0).deleted_rows().value(), true), 2);
}

TEST_F(PaimonVectors, ExpiryDeletesIndexFilesExceptThoseOfTags) {
  create_with_vectors(Kind::kPrimaryKey, kShortHistory);
  round(random_changes(200, 150));
  round(random_changes(20, 150));
  const Rows tagged = expected;
  put("tag/tag-a", get("snapshot/snapshot-2"));
  for (int step = 0; step < 8; ++step) round_with_faults(step);
  EXPECT_LE(count_files("/index-"), 6U);
  expect_no_orphans();
  put("index/index-strom-orphan", "x");
  ASSERT_DONE(table->remove_orphans(store.clock_ms + 1));
  EXPECT_EQ(count_files("orphan"), 0U);
  put("snapshot/snapshot-2", get("tag/tag-a"));
  EXPECT_EQ(read(2), tagged);
}

TEST_F(PaimonVectors, ARoundRestoresTheDeletesThatAStaleCompactionUndid) {
  create_with_vectors(Kind::kPrimaryKey);
  round(five);
  round(update_and_delete);
  foreign_commit([](WriteContext&, DataFiles& files) { files[0] = with_deleted_rows(*files[0], {}); });
  EXPECT_EQ(read(3).count(2), 1U);
  round({});
  expect_resolved();
}

TEST_F(PaimonVectors, RevivedRowsAreFoundInARewrittenFileDespiteAnOverwriteOfAnotherBucket) {
  create_with_vectors(Kind::kPrimaryKey, {}, 2);
  round(random_changes(100, 60));
  round(random_changes(30, 60));
  foreign_commit([](WriteContext& context, DataFiles& files) {
    for (DataFilePtr& file : files) file = with_deleted_rows(*file, {});
    Rewrite rewrite;
    ASSERT_DONE(
        merge_runs(context, data_target(context, files[0]->location).value(), {files, 5, true}, rewrite));
    files = rewrite.applied_to(files);
  });
  foreign_commit([](WriteContext&, DataFiles& files) { files.clear(); }, 1);
  Json overwrite = Json::parse(get("snapshot/snapshot-4"));
  overwrite["commitKind"] = "OVERWRITE";
  put("snapshot/snapshot-4", overwrite.dump());
  std::erase_if(expected, [this](const auto& row) { return bucket_of(row.first) == 1; });
  EXPECT_GT(read(4).size(), expected.size());
  round({});
  expect_resolved();
}

TEST_F(PaimonVectors, ARoundIsFencedByLevelZeroOfAnyBucket) {
  create_with_vectors(Kind::kPrimaryKey, {}, 2);
  round(five);
  auto pending = prepare(*table, {}).value();
  write_level_zero(update_and_delete);
  EXPECT_EQ(pending->commit("o").code(), ErrorCode::kFencedTieringEpoch);
  round({});
  expect_resolved();
}

TEST_F(PaimonVectors, ADeleteInALogTableFencesACompactionButNotARound) {
  create_with_vectors(Kind::kLog);
  for (int64_t id = 0; id < 5; ++id) round({{id, "a"}, {id + 10, "a"}});
  auto append = prepare(*table, {{20, "a"}}).value();
  auto compaction = table->compact([] { return false; }).value();
  foreign_commit([](WriteContext&, DataFiles& files) { files[1] = with_deleted_rows(*files[1], {true}); });
  EXPECT_EQ(compaction->commit("o").code(), ErrorCode::kFencedTieringEpoch);
  ASSERT_DONE(append->commit("o"));
  expected.erase(1);
  apply({{20, "a"}});
  EXPECT_EQ(read(), expected);
  ASSERT_DONE(maintain());
  EXPECT_EQ(read(), expected);
  EXPECT_EQ(foreign_version().head.latest->index_manifest, std::nullopt);
}

TEST_F(PaimonVectors, CompactionRewritesAMostlyDeletedFile) {
  create_with_vectors(Kind::kPrimaryKey);
  round(five);
  round({{1, "b"}, {2, "b"}, {3, "b"}});
  ASSERT_DONE(maintain());
  EXPECT_EQ(table->row_count(), 5);
  expect_resolved();
}

TEST_F(PaimonVectors, ADamagedIndexFileIsAnErrorUntilARebuild) {
  create_with_vectors(Kind::kPrimaryKey);
  round(five);
  round(update_and_delete);
  const std::string path = foreign_version().files->begin()->second[0]->vector->index_path;
  ASSERT_DONE(store.write(path, Buffer(store.read(path).value()->size(), 0)));
  auto rows = table->plan(2, {}).value().at(0).open(columnar::row_schema({})).value();
  EXPECT_THAT(rows().error().message, HasSubstr(path));
  EXPECT_THAT(write({{3, "c"}}).error().message, HasSubstr(path));
  ASSERT_DONE(store.remove(path));
  EXPECT_THAT(table->plan_detached("o").error().message, HasSubstr(path));
  const auto rebuild = table->begin().value();
  ASSERT_DONE(rebuild->remove_all());
  ASSERT_DONE(rebuild->commit("o"));
  EXPECT_EQ(foreign_version().head.latest->index_manifest, std::nullopt);
}

TEST_F(PaimonVectors, ABackfillReplacesRowsAndVectors) {
  create_with_vectors(Kind::kPrimaryKey);
  round(five);
  round(update_and_delete);
  ASSERT_DONE(prepare(*table, {{3, "new"}}, WriteMode::kReplace).value()->commit("o"));
  expected = {{3, "new"}};
  expect_resolved();
  EXPECT_THAT(get("snapshot/snapshot-3"),
              testing::AllOf(HasSubstr("\"changelogRecordCount\": 5"), HasSubstr("OVERWRITE"),
                             testing::Not(HasSubstr("indexManifest"))));
}

TEST_F(PaimonVectors, AnotherEngineMayTurnTheOptionOnButNotOff) {
  create(Kind::kPrimaryKey, {}, 1);
  round(random_changes(3000, 3000));
  for (int step = 0; step < 6; ++step) round_with_faults(step);
  auto pending = prepare(*table, five).value();
  set_vectors("true");
  EXPECT_EQ(pending->commit("o").code(), ErrorCode::kFencedTieringEpoch);
  ASSERT_DONE(table->refresh());
  EXPECT_TRUE(table->evolved_since_snapshot().value());
  round({});
  expect_resolved();
  ASSERT_DONE(table->refresh());
  EXPECT_FALSE(table->evolved_since_snapshot().value());
  set_vectors("false");
  EXPECT_THAT(write({}).error().message, HasSubstr("set the option to true"));
  EXPECT_EQ(read(), expected);
}

TEST_F(PaimonVectors, ARolledBackRoundOfDeletesIsNotTakenForAnAncestor) {
  create_with_vectors(Kind::kPrimaryKey);
  round(five);
  round({{2, "a", ChangeType::kDelete}});
  ASSERT_DONE(maintain());
  ASSERT_DONE(store.remove(fmt::format("{}/snapshot/snapshot-2", kRoot)));
  for (int i = 0; i < 2; ++i) foreign_commit([](WriteContext&, DataFiles&) {});
  for (const int id : {1, 2}) ASSERT_DONE(store.remove(fmt::format("{}/snapshot/snapshot-{}", kRoot, id)));
  EXPECT_EQ(open()->refresh().value(), std::nullopt);
}

TEST_F(PaimonVectors, WritingNeedsAChangelog) {
  create_with_vectors(Kind::kPrimaryKey, {{"paimon.changelog-producer", "none"}});
  EXPECT_THAT(write({}).error().message, HasSubstr("changelog-producer=none"));
}

}  // namespace
}  // namespace strom::paimon::table_tests
