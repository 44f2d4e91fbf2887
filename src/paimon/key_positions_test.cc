// Rows that are found through the key index equal those of a merge, whatever happens to the index.
#include <arrow/api.h>

#include "columnar/parquet_reader.h"
#include "columnar/split_files.h"
#include "lake/row_cache_testing.h"
#include "paimon/table_fixture_testing.h"

namespace strom::paimon::table_tests {
namespace {

using Role = lake::RowCache::Role;

class PaimonPositions : public PaimonTable {
 protected:
  // Returns nothing if a split with newer records cannot be flattened.
  std::optional<Rows> read_flat(const lake::RowScope& scope) {
    const auto reader = open();
    reader->set_row_scope(scope);
    const columnar::SchemaPtr schema = columnar::row_schema(info.schema.columns());
    Rows rows;
    for (const columnar::Split& split : reader->plan(reader->refresh().value()->id, {}).value()) {
      const columnar::SplitFiles& stored = *split.files;
      const std::vector<columnar::PlainFile> files =
          stored.newer_keys ? stored.flatten({}).value() : stored.files;
      if (files.empty()) return std::nullopt;
      const auto columns = arrow::schema(
          {stored.lake_field(schema->field(0)).value(), stored.lake_field(schema->field(1)).value()});
      for (const columnar::PlainFile& file : files) {
        columnar::ParquetSelection selection;
        if (file.deleted_rows)
          selection.deleted = std::make_shared<const std::vector<bool>>(file.deleted_rows().value());
        auto stream =
            columnar::read_parquet(store, file.path, file.bytes, columns, file.rules(), selection).value();
        while (const columnar::Batch batch = stream().value()) {
          for (int64_t row = 0; row < batch->num_rows(); ++row)
            rows.emplace(columnar::value_at(*batch->column(0), row).get<int64_t>(),
                         columnar::value_at(*batch->column(1), row).get<std::string>());
        }
      }
    }
    return rows;
  }

  lake::TemporaryRowCache cache;
  std::mt19937_64 faults{1};
};

TEST_F(PaimonPositions, FlattenedSplitsEqualTheModel) {
  create(Kind::kPrimaryKey);
  int flattened = 0;
  for (int round = 0; round < 40; ++round) {
    const std::vector<Change> changes = random_changes(round == 0 ? 2000 : 1 + (faults() % 100), 1500);
    apply(changes);
    ASSERT_DONE(prepare(*table, changes, WriteMode::kChanges, 300).value()->commit("o"));
    if (round % 3 == 2) ASSERT_DONE(maintain());
    if (round % 5 == 4) cache.damage(faults);
    const std::optional<Rows> rows = read_flat(cache.open(Role::kQueries));
    flattened += rows ? 1 : 0;
    ASSERT_EQ(rows.value_or(expected), expected) << "round " << round;
  }
  EXPECT_GT(flattened, 30);
}

TEST_F(PaimonPositions, VectorsEqualTheModelWithTheIndexWarmMissingDamagedAndOutdated) {
  create(Kind::kPrimaryKey, {{"paimon.deletion-vectors.enabled", "true"}});
  int64_t searched_bytes = 0;
  for (int round = 0; round < 40; ++round) {
    const lake::RowScope scope = round % 7 == 6 ? lake::RowScope() : cache.open();
    table->set_row_scope(scope);
    const std::vector<Change> changes = random_changes(round == 0 ? 20'000 : 1 + (faults() % 100), 15'000);
    apply(changes);
    ASSERT_DONE(write(changes));
    if (round % 3 == 2) ASSERT_DONE(maintain());
    if (round % 5 == 4) cache.damage(faults);
    ASSERT_EQ(read(), expected) << "round " << round;
    if (scope.cache != nullptr) searched_bytes += scope.cache->searched_bytes();
  }
  EXPECT_GT(searched_bytes, 0);
}

}  // namespace
}  // namespace strom::paimon::table_tests
