// Conditional puts into one tablet: which records apply, and what a retry is told.
#include "kv/put_condition.h"

#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/tablet_testing.h"

namespace strom::kv::conditional {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::PutRow;
using testing::TabletSite;

testing::TableSpec counters(model::Properties properties = {}) {
  return {.schema = model::SchemaBuilder()
                        .column("id", DataType::integer())
                        .column("n", DataType::integer())
                        .column("note", DataType::string())
                        .primary_key({"id"})
                        .build()
                        .value(),
          .properties = std::move(properties)};
}

PutRow counter(int32_t id, Value n, Value note = {}) {
  return {.row = {{id, std::move(n), std::move(note)}}};
}
// As a change it deletes the row, and as an expectation it expects none.
PutRow no_counter(int32_t id) { return {.row = {{id, Value(), Value()}}, .removed = true}; }

class LocalChangelog final : public Changelog {
 public:
  explicit LocalChangelog(log::Log& log) : log_(log) {}
  async::Task<Result<model::Offset>> start() override { co_return log_.start_offset(); }
  async::Task<Result<log::ReadResult>> read(log::ReadRequest request) override {
    return log_.read(std::move(request));
  }

 private:
  log::Log& log_;
};

struct Attempt {
  int32_t sequence = 0;
  std::vector<PutRow> rows;
  std::vector<PutRow> expected;
  std::vector<int32_t> checked = {1};
  std::optional<model::SchemaId> schema = std::nullopt;
};

// Returns the skipped records.
Result<std::vector<int32_t>> put_if(TabletSite& site, const Attempt& attempt) {
  PutCondition condition(attempt.checked, site.batch(attempt.expected, {.schema = attempt.schema}));
  const Slice records =
      site.batch(attempt.rows, {model::WriterId(5), model::BatchSequence(attempt.sequence), attempt.schema});
  STROM_TRY(site.put({.records = records, .condition = &condition}));
  LocalChangelog changelog(*site.log);
  return site.run(condition.outcome(changelog, site.log->end_offset()));
}

TEST(PutCondition, AppliesOnlyRecordsWhoseRowsAreAsExpected) {
  TabletSite site(counters());
  const model::Offset start =
      site.put({counter(1, 1, "unchecked"), counter(2, 2), counter(3, {}), counter(4, {}), counter(5, 5)})
          ->end;
  const Attempt first{.rows = {counter(1, 10), counter(2, 20), no_counter(3), counter(4, 40), counter(5, 50),
                               counter(6, 60), counter(7, 70)},
                      .expected = {counter(1, 1), counter(2, 1), counter(3, {}), counter(4, 0), no_counter(5),
                                   no_counter(6), counter(7, {})}};
  EXPECT_THAT(put_if(site, first).value(), ElementsAre(1, 3, 4, 6));
  EXPECT_THAT(put_if(site, {1, {no_counter(2)}, {counter(2, 3)}}).value(), ElementsAre(0));
  EXPECT_EQ(site.changelog(start),
            "-U(1, 1, unchecked) +U(1, 10, null) -D(3, null, null) +I(6, 60, null) []");
}

TEST(PutCondition, SeesRowsThatAreNotCommittedYet) {
  TabletSite site(counters({{std::string(model::kChangelogImageKey), "WAL"}}));
  site.put({counter(1, 1), counter(2, 1)}).value();
  site.run(site.tablet->put({.records = site.batch({counter(1, 2), counter(2, 2)})})).value();
  EXPECT_THAT(put_if(site, {0, {counter(1, 9), counter(2, 9)}, {counter(1, 1), counter(2, 2)}}).value(),
              ElementsAre(0));
}

TEST(PutCondition, ReportsARecordThatTheMergeEngineIgnoresAsSkipped) {
  TabletSite site(counters({{std::string(model::kMergeEngineKey), "FIRST_ROW"}}));
  site.put({counter(1, 1)}).value();
  EXPECT_THAT(put_if(site, {0, {counter(1, 2)}, {counter(1, 1)}}).value(), ElementsAre(0));
}

// Plain puts change the rows between the attempts, also back to the expected values.
TEST(PutCondition, ARetryGetsTheFirstOutcome) {
  for (const char* format : {"ARROW", "COMPACTED"}) {
    std::mt19937 random(7);  // NOLINT: The seed is fixed on purpose.
    TabletSite site(counters({{"table.log.format", format}}));
    const auto any_row = [&](int32_t id) {
      return random() % 4 == 0 ? no_counter(id) : counter(id, static_cast<int32_t>(random() % 2));
    };
    for (int32_t sequence = 0; sequence < 40; ++sequence) {
      Attempt attempt{sequence, {}, {}};
      std::vector<PutRow> others;
      std::vector<int32_t> skipped;
      for (int32_t id = 0; id < 6; ++id) {
        const PutRow& row = attempt.rows.emplace_back(any_row(id));
        const PutRow& expected = attempt.expected.emplace_back(any_row(id));
        others.push_back(any_row(id));
        const std::optional<RowValue> stored = site.lookup(row.row);
        if (!(expected.removed ? !stored && !row.removed : stored == expected.row)) skipped.push_back(id);
      }
      EXPECT_EQ(put_if(site, attempt).value(), skipped);
      const model::Offset end = site.put(others)->end;
      if (sequence % 8 == 0) site.restart();
      EXPECT_EQ(put_if(site, attempt).value(), skipped) << format << " " << sequence;
      EXPECT_EQ(site.log->end_offset(), end);
    }
  }
}

TEST(PutCondition, TheOutcomeIsUnknownOnceTheBatchIsGone) {
  TabletSite site(counters());
  const Attempt attempt{0, {counter(1, 1)}, {no_counter(1)}};
  EXPECT_THAT(put_if(site, attempt).value(), IsEmpty());
  site.run(site.log->roll()).value();
  site.run(site.log->delete_segments_before(model::Offset(1), [](const auto&) { return true; })).value();
  const auto again = put_if(site, attempt);
  ASSERT_EQ(again.code(), ErrorCode::kUnknownServerError);
  EXPECT_THAT(again.error().message, HasSubstr("unknown outcome"));
}

TEST(PutCondition, FollowsColumnsThroughSchemaChanges) {
  TabletSite site(counters());
  site.put({counter(1, -1, "a"), counter(2, -2, "b")}).value();
  std::vector<model::Column> columns = site.table->info()->schema.columns();
  columns[1].type = DataType::big_int();
  columns.pop_back();
  site.alter(columns);
  Attempt old{0, {counter(1, 5), counter(2, 5)}, {counter(1, -1), counter(2, -1)}, {1}, model::SchemaId(1)};
  EXPECT_THAT(put_if(site, old).value(), ElementsAre(1));
  old.sequence = 1;
  old.checked = {1, 2};
  EXPECT_EQ(put_if(site, old).code(), ErrorCode::kInvalidTargetColumn);
}

TEST(PutCondition, RefusesInvalidPutsWithoutARetriableError) {
  TabletSite site(counters());
  for (const Attempt& attempt :
       {Attempt{0, {counter(1, 1), counter(1, 2)}, {no_counter(1), counter(1, 1)}},
        Attempt{0, {counter(1, 1), counter(2, 2)}, {no_counter(1)}},
        Attempt{0, {counter(1, 1)}, {no_counter(1)}, {3}}, Attempt{0, {counter(1, 1)}, {no_counter(1)}, {-1}},
        Attempt{-1, {counter(1, 1)}, {no_counter(1)}}}) {
    const auto outcome = put_if(site, attempt);
    ASSERT_FALSE(outcome.ok());
    EXPECT_FALSE(is_retriable(outcome.code())) << outcome.error().message;
  }
  EXPECT_EQ(site.log->end_offset(), model::Offset(0));
}

}  // namespace
}  // namespace strom::kv::conditional
