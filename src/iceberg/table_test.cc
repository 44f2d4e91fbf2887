// Tables in a MemoryStore against a model: writes, compaction, expiry, store faults, and other committers.
#include <gmock/gmock.h>

#include "base/logging.h"
#include "iceberg/bucket_deletes.h"
#include "iceberg/expiry.h"
#include "iceberg/fixture_testing.h"
#include "lake/row_cache_testing.h"

namespace strom::iceberg::testing {
namespace {

using ::testing::HasSubstr;
using Fault = lake::MemoryStore::Fault;
using enum ChangeType;

class Generator {
 public:
  Generator(uint64_t seed, bool primary_key) : random_(seed), primary_key_(primary_key) {}

  size_t below(size_t limit) { return random_() % limit; }
  Changes changes(size_t count, size_t regions = 2) {
    Changes result;
    for (size_t i = 0; i < count; ++i) {
      Change change{kAppendOnly, next_id_++, fmt::format("a value past the bounds' length {}", below(1000)),
                    below(regions) == 0 ? "eu" : "us/west"};
      if (primary_key_) {
        change.type = std::array{kInsert, kUpdateAfter, kUpdateAfter, kUpdateBefore, kDelete}[below(5)];
        change.id = static_cast<int64_t>(below(60)) - 10;
      }
      result.push_back(change);
    }
    return result;
  }

 private:
  std::mt19937_64 random_;
  bool primary_key_;
  int64_t next_id_ = 0;
};

// The data files, delete files, manifests and manifest lists of all snapshots.
std::set<std::string> referenced_files(Fixture& fixture) {
  std::set<std::string> paths;
  for (const auto& [id, snapshot] : fixture.metadata()->snapshots) {
    paths.insert(snapshot.manifest_list);
    for (const ManifestFile& manifest : fixture.handle.manifests(&snapshot).value()) {
      paths.insert(manifest.path);
      for (const FilePtr& file : *fixture.handle.live_files(manifest).value()) paths.insert(file->path);
    }
  }
  return paths;
}

void expect_exactly_referenced_files(Fixture& fixture) {
  std::set<std::string> stored;
  for (const std::string& path : fixture.store.memory.paths()) {
    if (path.ends_with(".parquet") || path.ends_with(".avro") || path.ends_with(".puffin"))
      stored.insert(path);
  }
  EXPECT_EQ(stored, referenced_files(fixture));
}

void expect_true_totals(Fixture& fixture) {
  int64_t rows = 0;
  int64_t deleted = 0;
  for (const auto& [key, bucket] : fixture.buckets()) {
    EXPECT_TRUE(bucket.is_normalized(fixture.layout()));
    EXPECT_LE(bucket.shared_deletes.size(), kMaxRoundDeleteFiles);
    for (const FilePtr& file : bucket.shared_deletes) deleted += file->rows;
    for (const FilePtr& file : bucket.data) {
      rows += file->rows;
      deleted += bucket.deleted_rows(*file);
    }
  }
  const StringMap summary = fixture.metadata()->current()->summary;
  EXPECT_EQ(summary.at("total-records"), std::to_string(rows));
  EXPECT_EQ(summary.at("total-position-deletes"), std::to_string(deleted));
  EXPECT_EQ(summary.at("total-equality-deletes"), "0");
  EXPECT_EQ(rows - deleted, std::ssize(fixture.model));
}

struct ModelVariant {
  struct Alteration {
    int round;
    std::string_view key;
    std::optional<std::string> value;
  };
  bool primary_key;
  std::vector<Alteration> alterations = {};
};

std::vector<ModelVariant> model_variants() {
  using model::kIcebergVersionKey;
  using model::kLakePartitionByKey;
  using model::kLakeSortByKey;
  const ModelVariant::Alteration copy_on_write{0, "iceberg.strom.rewrite-deleted-percent", "0"};
  return {{false},
          {true},
          {true, {copy_on_write}},
          {true, {{0, "iceberg.write.target-file-size-bytes", "1"}}},
          {true, {{0, kIcebergVersionKey, "3"}}},
          {true, {{5, kIcebergVersionKey, "3"}, {8, kLakeSortByKey, "v DESC"}}},
          {true, {copy_on_write, {3, kIcebergVersionKey, "3"}}},
          {false, {{0, kLakeSortByKey, "v"}, {9, kLakeSortByKey, std::nullopt}}},
          {false,
           {{0, kLakePartitionByKey, "day(__timestamp)"},
            {0, kLakeSortByKey, "v"},
            {0, kIcebergVersionKey, "3"}}},
          {false,
           {{2, kLakePartitionByKey, "hour(__timestamp)"},
            {4, kLakePartitionByKey, "month(__timestamp)"},
            {11, kLakePartitionByKey, std::nullopt}}}};
}

TEST(IcebergTable, EverySnapshotEqualsTheModel) {
  for (uint64_t seed = 0; seed < 2 * model_variants().size(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    const auto [primary_key, alterations] = model_variants()[seed % model_variants().size()];
    lake::TemporaryRowCache cache;
    Fixture fixture(table_info(primary_key, kShortHistory));
    if (seed >= model_variants().size()) fixture.table->set_row_scope(fixture.scope = cache.open());
    fixture.time_of_id = [](int64_t id) { return (id * 5 % 7 - 3) * 3'600'000; };
    Generator generator(seed, primary_key);
    std::map<int64_t, Rows> history;
    for (int round = 0; round < 14; ++round) {
      fixture.store.memory.clock_ms += 400;
      for (const auto& [when, key, value] : alterations) {
        if (when == round) fixture.alter(key, value).value();
      }
      const int64_t snapshot = fixture.round(generator.changes(generator.below(50)), WriteMode::kChanges, 8);
      history[snapshot] = fixture.model;
      EXPECT_EQ(fixture.table->refresh().value(), (lake::TieringSnapshot{snapshot, "offsets"}));
      if (seed == 2) EXPECT_EQ(fixture.count_files("-deletes"), 0U);
      fixture.maintain().value();
      history[fixture.metadata()->current()->id] = fixture.model;
      ASSERT_EQ(fixture.read(), fixture.model);
      expect_true_totals(fixture);
      expect_exactly_referenced_files(fixture);
    }
    for (const auto& [snapshot, rows] : history) {
      if (fixture.metadata()->snapshots.contains(snapshot)) {
        EXPECT_EQ(fixture.read(snapshot), rows);
      } else {
        EXPECT_EQ(fixture.table->plan(snapshot, {}).code(), ErrorCode::kLakeSnapshotNotExist);
      }
    }
  }
}

TEST(IcebergTable, FilesAndSnapshotsAreBoundedAfter500Rounds) {
  for (const bool primary_key : {false, true}) {
    Fixture fixture(table_info(primary_key, kShortHistory));
    Generator generator(7, primary_key);
    size_t most_files = 0;
    for (int round = 0; round < 500; ++round) {
      fixture.store.memory.clock_ms += 5000;
      fixture.round(generator.changes(1, 1));
      if (round % 4 == 3) fixture.maintain().value();
      most_files = std::max(most_files, fixture.count_files());
    }
    EXPECT_LT(most_files, 80U);
    EXPECT_EQ(fixture.metadata()->snapshots.size(), 3U);
    EXPECT_LE(fixture.count_files(".metadata.json"), 5U) << "one more than the commits of the last round";
    EXPECT_EQ(fixture.read(), fixture.model);
    expect_exactly_referenced_files(fixture);
  }
}

TEST(IcebergTable, BackfillReplacesItsKeysAndReplaceTheWholeBucket) {
  Fixture fixture(table_info(true));
  fixture.round(inserts(0, 20, "old"));
  fixture.round(inserts(10, 30, "backfill"), WriteMode::kBackfill, 3);
  EXPECT_EQ(fixture.read(), fixture.model);

  std::erase_if(fixture.model,
                [](const auto& row) { return bucket_of_id(row.first.second) == bucket_of_id(5); });
  fixture.round(inserts(5, 6, "replaced"), WriteMode::kReplace);
  EXPECT_EQ(fixture.read(), fixture.model);

  const auto transaction = fixture.table->begin().value();
  transaction->write_bucket({{"eu"}, 1 - bucket_of_id(5)}, WriteMode::kReplace).value()->finish().value();
  EXPECT_EQ(fixture.read(transaction->commit("offsets").value()), (Rows{{{"eu", 5}, "replaced"}}));
}

// Fails the n-th call of a round with its maintenance, for every n: alone, or with all later ones as in a
// crash.
void check_fault_at_each_call(Fault fault, bool crash, std::string_view version = "2") {
  set_log_level(LogLevel::kError);
  model::Properties properties = kShortHistory;
  properties.set("iceberg.history.expire.min-snapshots-to-keep", "1");
  properties.set(model::kIcebergVersionKey, version);
  for (int failing = 0, calls = 1; failing < calls; ++failing) {
    SCOPED_TRACE(fmt::format("call {}", failing));
    Fixture fixture(table_info(true, properties));
    fixture.round({{kInsert, 1, "a"}, {kInsert, 2, "a"}});
    ASSERT_EQ(bucket_of_id(1), bucket_of_id(2));
    const Changes changes = {{kUpdateAfter, 1, "b"}};
    fixture.store.memory.clock_ms += 5000;
    calls = 0;
    const auto fails = [&] { return crash ? calls++ >= failing : calls++ == failing; };
    if (fault == Fault::kFailBefore) fixture.store.fails_to_read = fails;
    fixture.store.memory.on_change = [&](const std::string&) { return fails() ? fault : Fault::kNone; };
    bool acknowledged = false;
    if (const auto transaction = fixture.stage(*fixture.table, changes); transaction.ok())
      acknowledged = (*transaction)->commit("second").ok();
    const bool finished = acknowledged && fixture.maintain("second").ok();
    if (!finished) calls = std::max(calls, failing + 2);
    fixture.store.fails_to_read = nullptr;
    fixture.store.memory.on_change = nullptr;

    const bool committed = fixture.open()->refresh().value()->offsets_path == "second";
    ASSERT_TRUE(committed || !acknowledged);
    if (committed) apply_changes(changes, fixture.model);
    ASSERT_EQ(fixture.read(), fixture.model);
    fixture.table->remove_orphans(INT64_MAX).value();
    expect_exactly_referenced_files(fixture);
    fixture.round({{kDelete, 2}});
    ASSERT_EQ(fixture.read(), fixture.model);
  }
}

TEST(IcebergTable, SurvivesAFailureOfEachStoreCall) { check_fault_at_each_call(Fault::kFailBefore, false); }
TEST(IcebergTable, SurvivesALostResponseOfEachChange) { check_fault_at_each_call(Fault::kFailAfter, false); }
TEST(IcebergTable, SurvivesACrashAtEachStoreCall) { check_fault_at_each_call(Fault::kFailBefore, true); }
TEST(IcebergTable, SurvivesAFailureOfEachStoreCallWithDeletionVectors) {
  check_fault_at_each_call(Fault::kFailBefore, false, "3");
}

TEST(IcebergTable, OnlyOneOfTwoTieringCommitsSucceeds) {
  for (const int rounds_during_pause : {0, 1, 8}) {  // after 8, the version that it creates has been trimmed
    Fixture fixture(table_info(false, kShortHistory));
    fixture.round(inserts(0, 4, "first"));
    const auto other = fixture.open();
    auto paused = fixture.stage(*other, inserts(4, 8, "paused")).value();
    if (rounds_during_pause == 0) fixture.round(inserts(4, 8, "winner"));
    before_next_swap(fixture, [&] {
      for (int i = 0; i < rounds_during_pause; ++i) {
        fixture.store.memory.clock_ms += 5000;
        fixture.round(inserts(4 + i, 5 + i, "winner"));
      }
    });
    EXPECT_EQ(paused->commit("paused").code(), ErrorCode::kFencedTieringEpoch);
    paused.reset();
    EXPECT_EQ(fixture.read(), fixture.model);
    EXPECT_LE(fixture.count_files(".metadata.json"), 4U);
    if (rounds_during_pause < 8) expect_exactly_referenced_files(fixture);
  }
}

TEST(IcebergTable, ACommitIsRetriedAfterAnIndependentCommitOfAnotherEngine) {
  Fixture fixture(table_info(true));
  fixture.round(inserts(0, 10, "a"));
  const Changes theirs = {{kInsert, 1, "theirs", "us"}};
  apply_changes(theirs, fixture.model);
  before_next_swap(fixture,
                   [&] { commit_foreign(fixture, {{foreign_file(fixture, Content::kData, theirs)}}); });
  const int64_t ours = fixture.round(inserts(5, 15, "b"));
  commit_foreign(fixture, {});
  EXPECT_EQ(fixture.table->refresh().value()->id, ours);
  EXPECT_EQ(fixture.read(), fixture.model);
  expect_exactly_referenced_files(fixture);
}

TEST(IcebergTable, ACommitIsAbandonedIfAnotherEngineChangedItsFiles) {
  Fixture fixture(table_info(true));
  fixture.round({{kInsert, 1, "a"}, {kInsert, 2, "a"}});
  auto deleting = fixture.stage(*fixture.table, {{kDelete, 1}}).value();
  const FilePtr rewritten = foreign_file(fixture, Content::kData, {{kInsert, 1, "a"}, {kInsert, 2, "a"}});
  commit_foreign(fixture, {{rewritten}, fixture.buckets().begin()->second.data});
  EXPECT_EQ(deleting->commit("offsets").code(), ErrorCode::kFencedTieringEpoch);

  fixture.round({{kDelete, 1}});
  const auto compaction = fixture.table->compact([] { return false; }).value();
  ASSERT_NE(compaction, nullptr);
  commit_foreign(fixture, {{foreign_file(fixture, Content::kEqualityDeletes, {{kDelete, 2}})}});
  EXPECT_EQ(compaction->commit("offsets").code(), ErrorCode::kFencedTieringEpoch);
  EXPECT_EQ(fixture.read(), Rows());
}

TEST(IcebergTable, ReadsEqualityDeletesAndConvertsThemInTheFirstRound) {
  Fixture fixture(table_info(true));
  fixture.round(inserts(0, 30, "a"));
  for (const int64_t id : {3, 4, 3, 17, 5, 4}) {  // an update as the Flink job writes it
    const Changes row = {{kUpdateAfter, id, fmt::format("flink {}", fixture.metadata()->last_sequence)}};
    iceberg::Changes files{{foreign_file(fixture, Content::kEqualityDeletes, row)}};
    if (id != 5) files.added.push_back(foreign_file(fixture, Content::kData, row));
    apply_changes(id == 5 ? Changes{{kDelete, id}} : row, fixture.model);
    commit_foreign(fixture, files, {{"commit-user", "__fluss_lake_tiering"}, {"fluss-offsets", "flink"}});
  }
  EXPECT_EQ(fixture.table->refresh().value()->offsets_path, "flink");
  EXPECT_EQ(fixture.read(), fixture.model);
  fixture.round({{kUpdateAfter, 3, "native"}});
  EXPECT_EQ(fixture.read(), fixture.model);
  expect_true_totals(fixture);
}

TEST(IcebergTable, ExpiryKeepsTagsAndTheRegisteredSnapshot) {
  Fixture fixture(table_info(true, kShortHistory));
  std::vector<std::pair<int64_t, Rows>> history;
  for (int round = 0; round < 10; ++round) {
    const int64_t snapshot = fixture.round(inserts(0, 3, std::to_string(round)));
    history.emplace_back(snapshot, fixture.model);
  }
  fixture.handle.commit(*fixture.metadata(), {.set_tags = {{"audit", history[1].first}}}).value();
  fixture.table->expire(history[9].first).value();
  EXPECT_EQ(fixture.metadata()->snapshots.size(), 10U) << "none is old enough";

  fixture.store.memory.clock_ms += 5000;
  fixture.table->pin(history[4].first).value();
  fixture.table->expire(history[4].first).value();
  EXPECT_EQ(fixture.metadata()->snapshots.size(), 7U);
  fixture.table->pin(std::nullopt).value();
  EXPECT_FALSE(fixture.metadata()->refs.contains(kPinTag));
  fixture.table->expire(history[9].first).value();
  EXPECT_EQ(fixture.metadata()->snapshots.size(), 4U);
  for (const size_t kept : {1U, 7U, 8U, 9U})
    EXPECT_EQ(fixture.read(history[kept].first), history[kept].second);
  expect_exactly_referenced_files(fixture);
  EXPECT_EQ(fixture.table->expire(history[0].first).code(), ErrorCode::kLakeSnapshotNotExist);
}

TEST(IcebergTable, OrphanCleanupSparesYoungAndForeignFilesAndStopsAtACorruptManifest) {
  Fixture fixture(table_info(false));
  fixture.round(inserts(0, 1, "a"));
  const Layout layout = fixture.layout();
  const std::string directory = layout.data_directory + "/region=eu/id_bucket=0/";
  for (const std::string& name : {layout.file_prefix + "old", std::string("strom-of-another-table")})
    fixture.store.write(directory + name, {}).value();
  const int64_t cutoff = ++fixture.store.memory.clock_ms;
  fixture.store.write(directory + layout.file_prefix + "young", {}).value();
  const size_t files = fixture.count_files();

  const std::string manifest = fixture.handle.manifests(fixture.metadata()->current()).value()[0].path;
  const Buffer content = *fixture.store.read(manifest).value();
  fixture.store.write(manifest, Buffer(content.begin(), content.end() - 1)).value();
  EXPECT_THAT(fixture.open()->remove_orphans(cutoff).error().message, HasSubstr(manifest));
  EXPECT_EQ(fixture.count_files(), files);

  fixture.store.write(manifest, content).value();
  fixture.open()->remove_orphans(cutoff).value();
  EXPECT_EQ(fixture.count_files(), files - 1);
  EXPECT_EQ(fixture.count_files("-old"), 0U);
}

TEST(IcebergTable, PlanPrunesByPartitionBucketAndBounds) {
  Fixture fixture(table_info(true));
  fixture.round(inserts(0, 20, "a"));
  fixture.round(inserts(100, 120, "b"));
  const int64_t snapshot = fixture.round({{kUpdateAfter, 1, "z"}, {kInsert, 1, "y", "us"}});
  const auto splits = [&](const std::vector<columnar::ColumnRange>& ranges) {
    return fixture.table->plan(snapshot, ranges).value().size();
  };
  EXPECT_EQ(splits({}), 6U);
  EXPECT_EQ(splits({{"region", "us", "us"}}), 1U);
  EXPECT_EQ(splits({{"id", int64_t{50}, nullptr}}), 2U);
  EXPECT_EQ(splits({{"id", int64_t{110}, int64_t{110}}}), 1U);
  EXPECT_EQ(splits({{"v", "c", "x"}}), 0U);
  EXPECT_FALSE(fixture.read(snapshot, {{"v", "a", "a"}}).contains({"eu", 1})) << "an old version reappeared";
  for (const auto& [key, value] : fixture.model)
    EXPECT_EQ(fixture.read(snapshot, {{"id", key.second, key.second}, {"v", value, value}})[key], value);

  int64_t rows = 0;
  for (const columnar::Split& split : fixture.table->plan(snapshot, {}).value()) {
    auto stream = split.open(arrow::schema(arrow::FieldVector())).value();
    while (const columnar::Batch batch = stream().value()) rows += batch->num_rows();
  }
  EXPECT_EQ(rows, std::ssize(fixture.model));
}

TEST(IcebergTable, AnAddedColumnIsWrittenAsNullOrNamedInTheError) {
  Fixture fixture(table_info(true));
  const auto add_column = [&](Field field) {
    const MetadataPtr base = fixture.metadata();
    Schema schema = base->schema;
    schema.id = base->last_schema_id + 1;
    field.id = base->last_column_id + 1;
    schema.columns.push_back(field);
    fixture.handle.commit(*base, {.schema = schema, .last_column_id = field.id}).value();
  };
  add_column({.name = "note", .kind = Kind::kString});
  fixture.round(inserts(0, 5, "a"));
  EXPECT_EQ(fixture.read(), fixture.model);

  const model::TableDescriptor previous = fixture.info.descriptor();
  model::TableDescriptor altered = previous;
  altered.schema =
      model::SchemaBuilder(previous.schema).column("note", model::DataType::integer()).build().value();
  EXPECT_EQ(fixture.catalog->alter_table(fixture.info.path, previous, altered).code(),
            ErrorCode::kInvalidAlterTable);
  altered.schema =
      model::SchemaBuilder(previous.schema).column("note", model::DataType::string()).build().value();
  fixture.catalog->alter_table(fixture.info.path, previous, altered).value();
  EXPECT_EQ(fixture.metadata()->schema.columns[3].name, "note");
  EXPECT_EQ(fixture.metadata()->schema.columns[3].id, 7);

  add_column({.name = "score", .required = true, .kind = Kind::kInt});
  const auto refused = fixture.stage(*fixture.table, inserts(0, 5, "b"));
  EXPECT_EQ(refused.code(), ErrorCode::kInvalidTable);
  EXPECT_THAT(refused.error().message, HasSubstr("'score', which is required"));
}

TEST(IcebergCatalog, CreateAndAlterAreIdempotent) {
  Fixture fixture(table_info(true, {{"iceberg.owner", "a"}, {"team", "b"}}));
  const model::TablePath& path = fixture.info.path;
  const model::TableDescriptor table = fixture.info.descriptor();
  fixture.catalog->create_table(path, table, false).value();
  EXPECT_EQ(fixture.metadata()->version, 1);
  EXPECT_EQ(fixture.metadata()->properties.at("fluss.team"), "b");
  EXPECT_EQ(fixture.catalog->create_table(path, table_info(false).descriptor(), true).code(),
            ErrorCode::kLakeTableAlreadyExist);
  fixture.round(inserts(0, 5, "a"));
  EXPECT_EQ(fixture.catalog->create_table(path, table, false).code(), ErrorCode::kLakeTableAlreadyExist);

  model::TableDescriptor altered = table;
  altered.schema = model::SchemaBuilder(table.schema)
                       .column("tags", model::DataType::array(model::DataType::string()))
                       .build()
                       .value();
  altered.custom_properties = {{"iceberg.owner", "c"}};
  for (int i = 0; i < 2; ++i) fixture.catalog->alter_table(path, table, altered).value();
  fixture.catalog->create_table(path, altered, true).value();
  const MetadataPtr metadata = fixture.metadata();
  EXPECT_EQ(metadata->version, 3);
  EXPECT_EQ(metadata->schema.columns[3].type_text(), "list<optional string>");
  EXPECT_EQ(metadata->last_column_id, 8);
  EXPECT_EQ(metadata->properties.at("owner"), "c");
  EXPECT_FALSE(metadata->properties.contains("fluss.team"));
  fixture.round(inserts(3, 8, "b"));
  EXPECT_EQ(fixture.read(), fixture.model);
}

TEST(IcebergCatalog, FindsTheNewestVersionWithoutAUsableHint) {
  Fixture fixture(table_info(false, kShortHistory));
  for (int round = 0; round < 6; ++round) {
    fixture.store.memory.clock_ms += 5000;
    fixture.round({});
  }
  for (const std::string_view hint : {"1", "5", "99", "junk", ""}) {
    fixture.store.write("/lake/db/t/metadata/version-hint.text", Buffer(hint.begin(), hint.end())).value();
    EXPECT_EQ(fixture.metadata()->version, 7) << hint;
  }
  EXPECT_EQ(fixture.catalog->create_table(fixture.info.path, fixture.info.descriptor(), false).code(),
            ErrorCode::kLakeTableAlreadyExist);
  fixture.info.path.table = "other";
  EXPECT_EQ(fixture.catalog->open_table(fixture.info).code(), ErrorCode::kTableNotExist);
}

}  // namespace
}  // namespace strom::iceberg::testing
