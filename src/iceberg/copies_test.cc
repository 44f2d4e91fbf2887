// Backup copies and relocation. The restored table is in another store, so it cannot read the original.
#include "iceberg/copies.h"

#include <gmock/gmock.h>

#include "avro/file.h"
#include "iceberg/fixture_testing.h"
#include "iceberg/path_rewriter.h"

namespace strom::iceberg::testing {
namespace {

using Fault = lake::MemoryStore::Fault;

constexpr const char* kNewOwner = "new/7@5";
constexpr const char* kNewOffsets = "/remote/lake/db/r-7/metadata/a.offsets";

model::TableInfo restored_info(model::TableInfo info) {
  info.path.table = "r";
  info.table_id = model::TableId(7);
  info.created = model::Timestamp(5);
  info.custom_properties.erase("iceberg.write.data.path");
  return info;
}

Changes random_changes_of(const Fixture& fixture, std::mt19937_64& random, int64_t& next_id) {
  Changes changes;
  for (int i = 0; i < 12; ++i) {
    const std::string region = random() % 2 == 0 ? "eu" : "us";
    if (!fixture.info.has_primary_key()) {
      changes.push_back({ChangeType::kInsert, next_id++, "v", region});
    } else {
      changes.push_back({random() % 4 == 0 ? ChangeType::kDelete : ChangeType::kUpdateAfter,
                         static_cast<int64_t>(random() % 40), std::to_string(next_id++), region});
    }
  }
  return changes;
}

// The place of a restored table `db.r`, and a copy of one snapshot.
struct Destination {
  explicit Destination(const Fixture& original) : fixture(restored_info(original.info)) {
    fixture.catalog->purge_table(fixture.info.path, [](const std::string&) { return true; }).value();
    fixture.model = original.model;
    // Both stores have the same seed, and would repeat each other's file names.
    for (int i = 0; i < 10'000; ++i) fixture.store.random();
    fixture.batch_of(inserts(0, 1000, ""));  // Later offsets follow the original's.
    request = {.table = fixture.info, .owner = kNewOwner};
  }

  void pin(Fixture& original) {
    const int64_t id = original.metadata()->current()->id;
    request.description = original.catalog->copies()->pin(original.info, id).value();
    request.node.snapshots = {{id, kNewOffsets}};
  }

  Status copy_files(Fixture& original) {
    return original.catalog->copies()->visit_files(
        original.info, request.description, [&](const lake::CopyFile& file) -> Status {
          const Buffer content = STROM_TRY(read_existing(*file.store, file.path));
          EXPECT_EQ(content.size(), file.bytes);
          EXPECT_TRUE(copy.create(file.path, content).value()) << file.path << " is listed twice";
          return Status();
        });
  }

  Result<model::LakeRebased> restore() { return fixture.catalog->copies()->import(request, copy); }

  void copy_directory(Fixture& original) {
    for (const std::string& path : original.store.memory.paths())
      fixture.store.write("/lake/db/r" + path.substr(10), *original.store.read(path).value()).value();
    request.owner.clear();
  }

  Result<model::LakeRebased> relocate() { return fixture.catalog->copies()->relocate(request); }

  // Deletes with an old path would not apply, which a comparison of the rows shows.
  void expect_no_old_path() {
    for (const std::string& path : fixture.store.memory.paths()) {
      Buffer content = *fixture.store.read(path).value();
      if (path.ends_with(".avro")) content = Json::to_cbor(Json(avro::read_avro(content).value().records));
      EXPECT_FALSE(as_text(content).contains("/lake/db/t") || as_text(content).contains("/elsewhere"))
          << path;
    }
  }

  // Afterwards expiry must have deleted every file that no snapshot has.
  void expect_ordinary_life(std::mt19937_64& random, int64_t& next_id) {
    fixture.table = fixture.open();
    for (int round = 0; round < 6; ++round) {
      fixture.round(random_changes_of(fixture, random, next_id));
      fixture.store.memory.clock_ms += 10'000;
      fixture.maintain().value();
      ASSERT_EQ(fixture.read(), fixture.model);
    }
    std::set<std::string> referenced;
    for (const auto& [id, snapshot] : fixture.metadata()->snapshots) {
      visit_snapshot_files(fixture.store, std::identity(), snapshot.manifest_list,
                           [&](const std::string& path, int64_t, FileRole) {
                             referenced.insert(path);
                             return Status();
                           })
          .value();
    }
    for (const std::string& path : fixture.store.memory.paths())
      EXPECT_TRUE(referenced.contains(path) || path.ends_with(".json") || path.ends_with(".text")) << path;
  }

  Fixture fixture;
  lake::MemoryStore copy;
  model::LakeRebase request;
};

// The seed's bits choose the kind of table. The format version may change halfway.
std::unique_ptr<Fixture> lived_table(uint64_t seed, std::mt19937_64& random, int64_t& next_id) {
  auto fixture = std::make_unique<Fixture>(table_info(seed % 2 == 1, kShortHistory));
  fixture->alter("iceberg.strom.rewrite-deleted-percent", "90").value();
  fixture->time_of_id = [](int64_t id) { return id % 3 * 86'400'000; };
  for (int round = 0; round < 6; ++round) {
    if ((seed & 2) != 0 && round == static_cast<int>(seed % 5)) upgrade_by_other_engine(*fixture);
    if ((seed & 5) == 4 && round == 2)
      fixture->alter("table.datalake.partition-by", "day(__timestamp)").value();
    fixture->round(random_changes_of(*fixture, random, next_id));
    if (random() % 3 == 0) fixture->maintain().value();
  }
  return fixture;
}

TEST(IcebergCopies, AnImportedOrRelocatedTableHasTheSameRowsAndLivesOn) {
  for (uint64_t seed = 0; seed < 16; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    int64_t next_id = 0;
    const auto original = lived_table(seed, random, next_id);
    Destination restored(*original);
    restored.pin(*original);
    if (seed < 8) {
      restored.copy_files(*original).value();
      EXPECT_EQ(restored.restore().value().files, std::ssize(restored.copy.paths()));
      EXPECT_EQ(restored.fixture.open()->refresh().value(),
                (lake::TieringSnapshot{restored.request.node.latest()->id, kNewOffsets, kNewOwner}));
    } else {
      restored.copy_directory(*original);
      EXPECT_EQ(restored.fixture.handle.reload().code(), ErrorCode::kInvalidConfig);
      EXPECT_TRUE(restored.relocate().value().has_moved);
      EXPECT_FALSE(restored.relocate().value().has_moved);
      for (const auto& [id, snapshot] : original->metadata()->snapshots)
        EXPECT_EQ(restored.fixture.read(id), original->read(id));
    }
    EXPECT_EQ(restored.fixture.metadata()->next_row_id, original->metadata()->next_row_id);
    ASSERT_EQ(restored.fixture.read(), original->model);
    restored.expect_no_old_path();
    restored.expect_ordinary_life(random, next_id);
  }
}

TEST(IcebergCopies, AnImportOrRelocationThatFailsAtAnyStepCanBeRepeated) {
  Fixture original(table_info(true, {{"iceberg.strom.rewrite-deleted-percent", "90"}}));
  original.round(inserts(0, 10, "a"));
  original.round({{ChangeType::kDelete, 1}, {ChangeType::kUpdateAfter, 2, "b"}});
  // Each pin adds a metadata version, which would give a relocation more steps.
  for (const bool imports : {false, true}) {
    for (int step = 0;; ++step) {
      Destination restored(original);
      if (imports) {
        restored.pin(original);
        restored.copy_files(original).value();
      } else {
        restored.copy_directory(original);
      }
      std::atomic<int> changes = 0;
      // As after a kill, nothing changes from that step on. Every second time, the step itself takes effect.
      restored.fixture.store.memory.on_change = [&](const std::string&) {
        const int number = changes++;
        if (number < step / 2) return Fault::kNone;
        return number == step / 2 && step % 2 == 1 ? Fault::kFailAfter : Fault::kFailBefore;
      };
      (void)(imports ? restored.restore() : restored.relocate());
      restored.fixture.store.memory.on_change = nullptr;
      (imports ? restored.restore() : restored.relocate()).value();
      ASSERT_EQ(restored.fixture.read(), original.model) << step;
      if (changes <= step / 2) break;
    }
  }
}

TEST(IcebergCopies, APinOutlastsExpiryUntilItIsRemovedOrLapses) {
  for (const bool lapses : {false, true}) {
    Fixture original(table_info(true, kShortHistory));
    const int64_t pinned = original.round(inserts(0, 10, "a"));
    original.store.memory.clock_ms += 2 * lake::kCopyPinTime.count();  // The snapshot's age must not count.
    Destination restored(original);
    restored.pin(original);
    for (int round = 0; round < 6; ++round) {
      original.round(inserts(0, 10, std::to_string(round)));
      original.store.memory.clock_ms += 10'000;
      original.maintain().value();
      original.table->remove_orphans(INT64_MAX).value();
    }
    restored.copy_files(original).value();
    restored.restore().value();
    EXPECT_EQ(restored.fixture.read(), restored.fixture.model);
    if (lapses) original.store.memory.clock_ms += lake::kCopyPinTime.count();
    if (!lapses) original.catalog->copies()->unpin(original.info).value();
    original.maintain().value();
    EXPECT_EQ(original.catalog->copies()->pin(original.info, pinned).code(),
              ErrorCode::kLakeSnapshotNotExist);
  }
}

TEST(IcebergCopies, AnImportBringsOutsideFilesAndEqualityDeletesAlong) {
  Fixture original(table_info(true, {{"iceberg.write.data.path", "/elsewhere"}}));
  original.round(inserts(0, 10, "a"));
  original.round({{ChangeType::kDelete, 1}});
  commit_foreign(original, {.added = {foreign_file(original, Content::kEqualityDeletes, inserts(3, 4, ""))}});
  original.model.erase({"eu", 3});
  Destination restored(original);
  restored.pin(original);
  restored.copy_files(original).value();
  restored.restore().value();
  EXPECT_EQ(restored.fixture.read(), original.model);
  EXPECT_EQ(restored.fixture.count_files("/lake/db/r/"), restored.fixture.count_files());
  EXPECT_EQ(restored.fixture.layout().data_directory, "/lake/db/r/data");
}

TEST(IcebergCopies, ADryRunOrARefusalChangesNothing) {
  Fixture original(table_info(false));
  original.round(inserts(0, 10, "a"));
  Destination restored(original);
  restored.pin(original);
  restored.copy_files(original).value();
  restored.request.dry_run = true;
  EXPECT_GT(restored.restore().value().bytes, 0);
  EXPECT_EQ(restored.fixture.count_files(), 0U);

  restored.request.dry_run = false;
  restored.restore().value();
  const auto before = restored.fixture.store.memory.paths();
  restored.request.owner = "another/7@5";
  EXPECT_EQ(restored.restore().code(), ErrorCode::kLakeTableAlreadyExist);
  EXPECT_EQ(restored.fixture.store.memory.paths(), before);
}

TEST(IcebergCopies, RelocationNeedsTheCurrentMetadataAndReportsMissingData) {
  Fixture original(table_info(false));
  const int64_t first = original.round(inserts(0, 10, "a"));
  const int64_t second = original.round(inserts(10, 20, "a"));
  const auto without = [&](const std::string& path) {
    auto restored = std::make_unique<Destination>(original);
    restored->copy_directory(original);
    restored->fixture.store.remove("/lake/db/r" + path.substr(10)).value();
    return restored;
  };
  auto restored = without(original.metadata()->snapshot(second)->manifest_list);
  const auto before = restored->fixture.store.memory.paths();
  EXPECT_EQ(restored->relocate().code(), ErrorCode::kLakeSnapshotNotExist);
  EXPECT_EQ(restored->fixture.store.memory.paths(), before);

  restored = without(original.metadata()->snapshot(first)->manifest_list);
  EXPECT_EQ(restored->relocate().value().damage, "");
  EXPECT_EQ(restored->fixture.metadata()->snapshots.size(), 1U);
  EXPECT_EQ(restored->fixture.read(), original.model);

  restored = without(original.buckets().begin()->second.data.front()->path);
  EXPECT_THAT(restored->relocate().value().damage, ::testing::HasSubstr("lacks files"));
}

}  // namespace
}  // namespace strom::iceberg::testing
