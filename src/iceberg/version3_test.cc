// Format version 3: upgrades, row lineage, deletion vectors and column defaults.
#include <gmock/gmock.h>

#include "columnar/parquet_reader.h"
#include "iceberg/file_reader.h"
#include "iceberg/fixture_testing.h"

namespace strom::iceberg::testing {
namespace {

// By key: `_row_id` and `_last_updated_sequence_number`.
using RowLineage = std::map<int64_t, std::pair<int64_t, int64_t>>;

RowLineage row_lineage_of(Fixture& fixture) {
  RowLineage found;
  std::set<int64_t> ids;
  const int64_t next_row_id = fixture.metadata()->next_row_id;
  FileReader reader(fixture.store, fixture.layout());
  for (const auto& [key, bucket] : fixture.buckets()) {
    for (const FilePtr& file : bucket.data) {
      auto rows = reader.read_to_rewrite(*file, reader.deleted_rows(*file, bucket).value()).value();
      while (const columnar::Batch batch = rows().value()) {
        for (int64_t row = 0; row < batch->num_rows(); ++row) {
          const auto at = [&](const char* name) {
            return columnar::value_at(*batch->GetColumnByName(name), row).get<int64_t>();
          };
          found[at("id")] = {at("_row_id"), at("_last_updated_sequence_number")};
          EXPECT_TRUE(ids.insert(at("_row_id")).second);
          EXPECT_LT(at("_row_id"), next_row_id);
        }
      }
    }
  }
  return found;
}

TEST(IcebergVersion3, RowsKeepTheirLineageThroughRewritesAndManifestMerges) {
  for (const char* percent : {"30", "0"}) {
    Fixture fixture(table_info(true, kShortHistory));
    fixture.alter("iceberg.strom.rewrite-deleted-percent", percent).value();
    fixture.round(inserts(0, 20, "before"));
    fixture.round({{ChangeType::kDelete, 1}});
    upgrade_by_other_engine(fixture);
    fixture.round({});
    RowLineage expected = row_lineage_of(fixture);
    for (int64_t round = 0; round < 12; ++round) {
      Changes changes = inserts(100 + round * 4, 104 + round * 4, "new");
      changes.push_back({ChangeType::kUpdateAfter, round, "updated"});
      const int64_t first_new_id = fixture.metadata()->next_row_id;
      fixture.round(changes);
      const RowLineage written = row_lineage_of(fixture);
      for (const Change& change : changes) {
        EXPECT_GE(written.at(change.id).first, first_new_id);
        expected[change.id] = {written.at(change.id).first, fixture.metadata()->last_sequence};
      }
      fixture.maintain().value();
      ASSERT_EQ(row_lineage_of(fixture), expected);
    }
    EXPECT_GT(fixture.count_files(data_file_suffix(fixture.layout().order, FileOrder::kSorted)), 0U);
  }
}

TEST(IcebergVersion3, AnUpgradeDuringARoundCommitsNoPositionDeleteFile) {
  Fixture log(table_info(false));
  before_next_swap(log, [&] { upgrade_by_other_engine(log); });
  log.round(inserts(0, 6, "a"));
  EXPECT_EQ(row_lineage_of(log).size(), 6U);

  Fixture fixture(table_info(true));
  fixture.round(inserts(0, 20, "a"));
  fixture.round({{ChangeType::kDelete, 1}});
  const Changes changes = {{ChangeType::kDelete, 2}};
  before_next_swap(fixture, [&] { upgrade_by_other_engine(fixture); });
  EXPECT_EQ(fixture.stage(*fixture.table, changes).value()->commit("o").code(),
            ErrorCode::kFencedTieringEpoch);
  fixture.round(changes);
  EXPECT_EQ(fixture.read(), fixture.model);
  EXPECT_EQ(fixture.count_files(".puffin"), 1U);
  EXPECT_EQ(fixture.metadata()->current()->summary.at("total-delete-files"), "1");
  EXPECT_THAT(fixture.alter(model::kIcebergVersionKey, "2").error().message,
              ::testing::HasSubstr("cannot be lowered"));
}

TEST(IcebergVersion3, ACompactionDoesNotReplaceRowIdsThatWereAssignedMeanwhile) {
  Fixture fixture(table_info(false));
  for (int round = 0; round < 5; ++round) fixture.round(inserts(round * 6, round * 6 + 6, "a"));
  fixture.alter(model::kIcebergVersionKey, "3").value();
  const auto compaction = fixture.table->compact([] { return false; }).value();
  commit_foreign(fixture, {});
  EXPECT_THAT(compaction->commit("o").error().message, ::testing::HasSubstr("assigned the row IDs"));
}

TEST(IcebergVersion3, ASharedPuffinFileStaysUntilItsLastVectorIsGone) {
  Fixture fixture(table_info(true, {{"iceberg.format-version", "3"},
                                    {"iceberg.history.expire.max-snapshot-age-ms", "0"},
                                    {"iceberg.history.expire.min-snapshots-to-keep", "1"}}));
  fixture.round(inserts(0, 40, "a"));
  std::map<int32_t, std::vector<int64_t>> ids;
  for (int64_t id = 0; id < 40; ++id) ids[bucket_of_id(id)].push_back(id);
  const std::string shared = "/lake/db/t/data/shared.puffin";
  Buffer content;
  iceberg::Changes theirs;
  for (const auto& [key, bucket] : fixture.buckets()) {
    PuffinWriter writer;
    EXPECT_TRUE(writer.add(*bucket.data[0], DeletedRows{true}).ok());
    ContentFile vector = *writer.finish(fixture.store, shared).value().front();
    vector.deletion_vector->offset += std::ssize(content);
    std::ranges::copy(read_existing(fixture.store, shared).value(), std::back_inserter(content));
    theirs.added.push_back(std::make_shared<const ContentFile>(vector));
  }
  commit_foreign(fixture, theirs);
  for (const auto& [bucket, own] : ids) fixture.model.erase({"eu", own[0]});

  fixture.store.write(shared, Buffer(content.size(), 0)).value();
  EXPECT_THAT(fixture.stage(*fixture.table, {{ChangeType::kDelete, 7}}).error().message,
              ::testing::HasSubstr(shared));
  fixture.store.write(shared, content).value();
  for (const auto& [bucket, own] : ids) {
    EXPECT_EQ(fixture.count_files(shared), 1U);
    fixture.round({{ChangeType::kDelete, own[1]}});
    fixture.store.memory.clock_ms += 5000;
    fixture.maintain().value();
    fixture.table->remove_orphans(INT64_MAX).value();
    EXPECT_EQ(fixture.read(), fixture.model);
  }
  EXPECT_EQ(fixture.count_files(shared), 0U);
}

TEST(IcebergVersion3, DefaultsOfOtherEnginesAreWrittenAndSurviveCompaction) {
  Fixture fixture(table_info(false, {{"iceberg.format-version", "3"}}));
  fixture.round({{.id = 1}});
  // The type, the initial and the write default, and how Arrow prints the two.
  const Json columns = Json::parse(R"json([
    ["int", 1, 2, "1", "2"], ["double", 1, 2.5, "1", "2.5"], ["binary", "4A", "4b", "J", "K"],
    ["decimal(9, 2)", "-1.50", "0.00", "-1.50", "0.00"],
    ["date", "1969-12-31", "2024-02-29", "1969-12-31", "2024-02-29"],
    ["time", "01:02:03", "01:02:03.000004", "01:02:03.000000", "01:02:03.000004"],
    ["timestamptz", "2001-01-01T00:00:00+00:00", "2002-01-01T00:00:00.5+00:00", "2001-01-01", "00:00.500000"]
  ])json");
  edit_metadata(fixture, [&](Json& document) {
    Json& fields = document["schemas"][0]["fields"];
    const auto add = [&](const Json& type) -> Json& {
      const size_t id = fields.size() + 1;
      document["last-column-id"] = id;
      return fields.emplace_back(
          Json{{"id", id}, {"name", fmt::format("c{}", id)}, {"required", false}, {"type", type}});
    };
    for (const Json& column : columns)
      add(column[0]).update(
          {{"required", true}, {"initial-default", column[1]}, {"write-default", column[2]}});
    for (const char* type : {"unknown", "variant", "timestamp_ns", "geometry(srid:4326)"}) add(type);
  });
  for (int64_t id = 2; fixture.model.size() < 6; ++id) {
    if (bucket_of_id(id) == bucket_of_id(1)) fixture.round({{.id = id}});
  }
  fixture.maintain().value();
  EXPECT_EQ(fixture.read(), fixture.model);
  const FilePtr file = fixture.buckets().begin()->second.data.at(0);
  const auto schema = file_schema(written_fields(fixture.metadata()->schema));
  const columnar::Batch rows =
      columnar::read_parquet(fixture.store, file->path, file->bytes, schema).value()().value();
  ASSERT_EQ(rows->num_rows(), 6);
  for (size_t i = 0; i < columns.size(); ++i) {
    for (const uint32_t row : {0U, 1U})
      EXPECT_THAT((*rows->columns()[6 + i]->GetScalar(row))->ToString(),
                  ::testing::HasSubstr(columns[i][3 + row].get<std::string>()));
  }
}

}  // namespace
}  // namespace strom::iceberg::testing
