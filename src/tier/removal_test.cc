// Removals from both formats in a MemoryStore, against a model: the right rows go, no file keeps them once
// the earlier snapshots have expired, and a fault at any step leaves the table before or after the removal.
#include <cmath>
#include <map>
#include <random>
#include <set>

#include <arrow/api.h>
#include <arrow/json/from_string.h>
#include <gmock/gmock.h>

#include "avro/file.h"
#include "base/contains.h"
#include "columnar/constraint.h"
#include "columnar/parquet_reader.h"
#include "columnar/row_condition.h"
#include "columnar/row_removal.h"
#include "format/change_type.h"
#include "iceberg/catalog.h"
#include "lake/memory_store_testing.h"
#include "paimon/catalog.h"

namespace strom::tier::removal_tests {
namespace {

using format::Operator;
using format::Predicate;
using format::Value;
using model::DataType;
using Scope = columnar::RowRemoval::Scope;
using Rows = std::multimap<std::pair<std::string, int32_t>, std::string>;  // by partition and ID

columnar::Batch batch_from_json(const columnar::SchemaPtr& schema, const std::string& json) {
  const auto array = arrow::json::ArrayFromJSONString(arrow::struct_(schema->fields()), json).ValueOrDie();
  return arrow::RecordBatch::FromStructArray(array).ValueOrDie();
}

TEST(RowCondition, NullNeverMatchesAndNanIsTheGreatestNumber) {
  columnar::initialize_arrow().value();
  const model::Schema schema = model::SchemaBuilder().column("x", DataType::float64()).build().value();
  const auto rows =
      batch_from_json(columnar::row_schema(schema.columns()), "[[null], [-0.0], [1], [Inf], [NaN]]");
  const auto matching = [&](Operator op, std::vector<Value> literals) {
    const columnar::RowCondition condition(Predicate::compare(schema, 0, op, std::move(literals)).value(),
                                           schema);
    const std::vector<bool> matches = condition.matches(rows).value();
    std::string marks;
    for (const bool matched : matches) marks += matched ? 'x' : '.';
    return marks;
  };
  const Value nan(std::nan(""));
  EXPECT_EQ(matching(Operator::kEqual, {Value(0.0)}), ".x...");
  EXPECT_EQ(matching(Operator::kEqual, {nan}), "....x");
  EXPECT_EQ(matching(Operator::kNotEqual, {nan}), ".xxx.");
  EXPECT_EQ(matching(Operator::kGreater, {Value(1.0)}), "...xx");
  EXPECT_EQ(matching(Operator::kLessOrEqual, {Value(1.0)}), ".xx..");
  EXPECT_EQ(matching(Operator::kLess, {nan}), ".xxx.");
  EXPECT_EQ(matching(Operator::kIn, {nan, Value(), Value(1.0)}), "..x.x");
  EXPECT_EQ(matching(Operator::kNotIn, {Value(1.0)}), ".x.xx");
  EXPECT_EQ(matching(Operator::kNotIn, {Value(1.0), Value()}), ".....");
  EXPECT_EQ(matching(Operator::kNotEqual, {Value()}), ".....");
  EXPECT_EQ(matching(Operator::kIsNull, {}), "x....");
  EXPECT_EQ(matching(Operator::kIsNotNull, {}), ".xxxx");
}

struct Layout {
  std::string name;
  bool keyed = false;
  model::Properties custom = {};
  model::Properties options = {};
};

// The table is (id INT, p STRING, v STRING), partitioned by p, with one bucket. Each value is written once.
class Removal : public testing::TestWithParam<Layout> {
 protected:
  Removal() {
    columnar::initialize_arrow().value();
    model::SchemaBuilder schema;
    schema.column("id", DataType::integer()).column("p", DataType::string()).column("v", DataType::string());
    if (GetParam().keyed) schema.primary_key({"id", "p"});
    info_ = {.path = {"db", "t"},
             .schema = schema.build().value(),
             .partition_keys = {"p"},
             .bucket_keys = {"id"},
             .properties = GetParam().options,
             .custom_properties = GetParam().custom};
    const model::Properties options{{"warehouse", "/lake"}};
    const bool is_paimon = GetParam().name.starts_with("Paimon");
    catalog_ = (is_paimon ? paimon::open_catalog(options, store_)
                          : iceberg::open_catalog({{"type", "hadoop"}, {"warehouse", "/lake"}}, store_))
                   .value();
    catalog_->create_table(info_.path, info_.descriptor(), false).value();
    table_ = catalog_->open_table(info_).value();
  }

  std::string random_change(const std::string& partition) {
    const auto id = static_cast<int32_t>(random_() % 12);
    const bool deletes = info_.has_primary_key() && random_() % 5 == 0;
    const std::string value = fmt::format("value-{:04}", ++offset_);
    if (info_.has_primary_key()) model_.erase({partition, id});
    if (!deletes) model_.emplace(std::pair(partition, id), value);
    written_.emplace(std::pair(partition, id), value);
    const auto type = deletes ? format::ChangeType::kDelete : format::ChangeType::kInsert;
    return fmt::format(R"([{}, "{}", "{}", 0, {}, {}, {}])", id, partition, value, offset_,
                       store_.clock_ms + (offset_ % 2 * 7'200'000), static_cast<int>(type));
  }

  void write() {
    table_->refresh().value();
    const auto transaction = table_->begin().value();
    for (const std::string partition : {"a", "b"}) {
      std::string changes = random_change(partition);
      for (uint64_t more = random_() % 5; more > 0; --more) changes += "," + random_change(partition);
      const auto writer =
          transaction->write_bucket({{Value(partition)}, 0}, columnar::WriteMode::kChanges).value();
      writer->write(batch_from_json(columnar::change_schema(info_.schema.columns()), "[" + changes + "]"))
          .value();
      writer->finish().value();
    }
    transaction->commit("offsets").value();
  }

  // What a worker does with a table that has no new rows.
  void idle_round(bool compacts) {
    table_->refresh().value();
    if (table_->evolved_since_snapshot().value()) table_->begin().value()->commit("offsets").value();
    table_->refresh().value();
    const auto compaction = compacts ? table_->compact([] { return false; }).value() : nullptr;
    if (compaction != nullptr) compaction->commit("offsets").value();
    const int64_t registered = table_->refresh().value().value().id;
    table_->pin(registered).value();
    table_->expire(registered).value();
  }

  Predicate compare(size_t column, Operator op, Value literal) const {
    return Predicate::compare(info_.schema, column, op, {std::move(literal)}).value();
  }

  Predicate random_predicate() {
    const Predicate key = compare(0, Operator::kEqual, Value(static_cast<int32_t>(random_() % 12)));
    const Predicate partition =
        compare(1, Operator::kEqual, Value(std::string(random_() % 2 == 0 ? "a" : "b")));
    const Predicate value = compare(2, Operator::kEndsWith, Value(std::to_string(random_() % 10)));
    const std::vector<Predicate> choices = {
        key, key, value, partition, Predicate::all_of({partition, value}), Predicate::any_of({key, value})};
    return choices[random_() % choices.size()];
  }

  Result<int64_t> remove(const Predicate& predicate) {
    const columnar::RowCondition condition(predicate, info_.schema);
    const auto matches = [&](const columnar::Batch& rows) { return condition.matches(rows); };
    const auto scope = [&](const std::vector<Value>& partition) {
      const std::optional<bool> decided = condition.decide({{"p", partition.at(0)}});
      if (!decided) return Scope::kSome;
      return *decided ? Scope::kAll : Scope::kNone;
    };
    STROM_TRY(table_->refresh());
    const columnar::RowRemoval removal{
        scope,   columnar::column_ranges(info_, predicate), condition.columns(), matches,
        matches, !strom::contains(condition.columns(), "v")};
    const columnar::PendingRemoval pending = STROM_TRY(table_->remove_rows(removal));
    STROM_TRY(pending.transaction->commit("offsets"));
    return pending.rows;
  }

  // Returns the number of rows that it takes from the model.
  int64_t apply(const Predicate& predicate) {
    const auto matches = [&](const Rows::value_type& row) {
      return predicate.matches({{Value(row.first.second), Value(row.first.first), Value(row.second)}});
    };
    for (const auto& row : written_) {
      const bool loses_key =
          info_.has_primary_key() && model_.contains(row.first) && matches(*model_.find(row.first));
      if (matches(row) || loses_key) erased_.insert(row.second);
    }
    return static_cast<int64_t>(std::erase_if(model_, matches));
  }

  Rows read() {
    const auto reader = catalog_->open_table(info_).value();
    const auto splits = reader->plan(reader->refresh().value().value().id, {}).value();
    std::set<std::tuple<std::string, int32_t, std::string>> sorted;
    for (const columnar::Split& split : splits) {
      auto stream = split.open(columnar::row_schema(info_.schema.columns())).value();
      while (const columnar::Batch batch = stream().value()) {
        for (int64_t row = 0; row < batch->num_rows(); ++row) {
          const auto at = [&](int column) { return columnar::value_at(*batch->column(column), row); };
          EXPECT_TRUE(sorted.emplace(at(1).get<std::string>(), at(0).get<int32_t>(), at(2).get<std::string>())
                          .second);
        }
      }
    }
    Rows rows;
    for (const auto& [partition, id, value] : sorted) rows.emplace(std::pair(partition, id), value);
    return rows;
  }

  // The values in all data and changelog files, and all manifests without their compression.
  std::string stored_text() {
    std::string text;
    for (const std::string& path : store_.paths()) {
      const Buffer content = store_.read(path).value().value();
      if (const auto manifest = avro::read_avro(content); manifest.ok())
        text += to_string(avro::write_avro(*manifest, avro::AvroCodec::kNull).value());
      if (!path.ends_with(".parquet")) continue;
      const auto schema = arrow::schema({arrow::field("v", arrow::utf8())});
      auto stream = columnar::read_parquet(store_, path, std::ssize(content), schema).value();
      while (const columnar::Batch batch = stream().value()) {
        for (int64_t row = 0; row < batch->num_rows(); ++row) {
          const Value value = columnar::value_at(*batch->column(0), row);
          if (!value.is_null()) text += value.get<std::string>();
        }
      }
    }
    return text;
  }

  void expect_erased_after_expiry() {
    idle_round(false);
    store_.clock_ms += 3'600'001;
    idle_round(false);
    const std::string stored = stored_text();
    for (const std::string& value : erased_) EXPECT_FALSE(stored.contains(value)) << value;
    for (const auto& [key, value] : model_) EXPECT_TRUE(stored.contains(value)) << value;
  }

  lake::MemoryStore store_;
  model::TableInfo info_;
  std::unique_ptr<columnar::Catalog> catalog_;
  std::unique_ptr<columnar::LakeTable> table_;
  std::mt19937_64 random_{0};
  int64_t offset_ = 0;
  Rows model_;
  Rows written_;                  // every version
  std::set<std::string> erased_;  // the values that no file may keep
};

TEST_P(Removal, RemovedRowsLeaveEveryFileOfAnIdleTable) {
  random_.seed(1);
  for (int step = 0; step < 8; ++step) {
    SCOPED_TRACE(step);
    for (uint64_t rounds = (random_() % 4) + 1; rounds > 0; --rounds) write();
    idle_round(random_() % 2 == 0);
    const Predicate predicate = random_predicate();
    EXPECT_EQ(remove(predicate).value(), apply(predicate));
    ASSERT_EQ(read(), model_);
    expect_erased_after_expiry();
    ASSERT_EQ(read(), model_);
  }
  EXPECT_FALSE(erased_.empty());
}

TEST_P(Removal, AFaultLeavesTheTableBeforeOrAfterTheRemoval) {
  using Fault = lake::MemoryStore::Fault;
  random_.seed(2);
  for (int step = 0; step < 12; ++step) {
    write();
    const Rows before = model_;
    const Predicate predicate = random_predicate();
    apply(predicate);
    store_.on_change = [left = step / 2, step](const std::string&) mutable {
      if (left-- > 0) return Fault::kNone;
      return step % 2 == 0 ? Fault::kFailBefore : Fault::kFailAfter;
    };
    const bool succeeded = remove(predicate).ok();
    store_.on_change = nullptr;
    const Rows found = read();
    EXPECT_TRUE(found == model_ || (!succeeded && found == before)) << step;
    EXPECT_EQ(remove(predicate).value(), std::ssize(found) - std::ssize(model_));
    ASSERT_EQ(read(), model_);
  }
}

TEST_P(Removal, FilesThatCannotMatchAndDroppedLogFilesAreNotRead) {
  random_.seed(3);
  for (int round = 0; round < 3; ++round) write();
  for (const std::string& path : store_.paths()) {
    if (path.ends_with(".parquet")) store_.write(path, {}).value();
  }
  EXPECT_EQ(remove(compare(0, Operator::kGreater, Value(int32_t{100}))).value(), 0);
  if (info_.has_primary_key()) return;
  const Predicate partition = compare(1, Operator::kEqual, Value(std::string("a")));
  EXPECT_EQ(remove(partition).value(), apply(partition));
}

INSTANTIATE_TEST_SUITE_P(
    Layouts, Removal,
    testing::Values(Layout{"PaimonLog"}, Layout{"PaimonKeyed", true},
                    Layout{"PaimonVectors", true, {{"paimon.deletion-vectors.enabled", "true"}}},
                    Layout{"IcebergLog"}, Layout{"IcebergKeyed", true},
                    Layout{
                        "IcebergByTime", false, {}, {{"table.datalake.partition-by", "hour(__timestamp)"}}},
                    Layout{"IcebergVersion3", true, {{"iceberg.format-version", "3"}}}),
    [](const testing::TestParamInfo<Layout>& layout) { return layout.param.name; });

}  // namespace
}  // namespace strom::tier::removal_tests
