// Reading a log with a filter: which batches come, how far a read looks, and what it costs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "format/arrow/writer.h"
#include "format/log_batch_builder.h"
#include "format/statistics_collector.h"
#include "log/log_testing.h"

namespace strom::log {
namespace {

using format::Operator;
using format::Value;
using model::Offset;
using testing::append_to;
using testing::bases_of;
using testing::kNoBound;
using testing::SimSite;

const model::Schema& schema() {
  static const model::Schema schema =
      model::SchemaBuilder().column("a", model::DataType::integer()).build().value();
  return schema;
}

// A batch whose statistics say that all its rows are `value`. The records are no rows: nobody reads them.
Buffer batch_of(int32_t value, int32_t records = 1, size_t payload = 10) {
  format::StatisticsCollector collector(schema(), {0});
  for (int32_t i = 0; i < records; ++i) collector.add({{Value(value)}});
  format::LogBatchBuilder builder({.magic = format::LogMagic::kV1, .statistics = collector.finish().value()});
  builder.set_arrow({}, Buffer(payload, 'x'), records);
  return std::move(builder).finish();
}

std::shared_ptr<const format::BatchFilter> equals(int32_t value) {
  return std::make_shared<const format::BatchFilter>(
      format::Predicate::compare(schema(), 0, Operator::kEqual, {Value(value)}).value(), model::SchemaId(1),
      std::map<model::SchemaId, std::shared_ptr<const model::Schema>>{
          {model::SchemaId(1), std::make_shared<const model::Schema>(schema())}});
}

// Only batches that may match come, one behind the other; the next read begins behind all that was looked at.
// The size limit counts what comes, and the bound holds.
TEST(ChoosingReader, LeavesOutWhatCannotMatch) {
  SimSite site(1);
  auto log = site.log();
  for (int32_t value : {1, 2, 2, 1, 1, 2, 3, 3}) append_to(site, *log, Slice::own(batch_of(value, 2)));
  const size_t size = batch_of(1, 2).size();
  auto read = [&](ReadRequest request) {
    request.check_crc = true;
    const ReadResult result = site.run(log->read(request)).value();
    return fmt::format("{} from {} to {}", fmt::join(bases_of(result.records), ","), result.base_offset,
                       result.next_offset);
  };
  const Offset start(0);
  EXPECT_EQ(read({.from = start, .upper_bound = kNoBound, .filter = equals(2)}), "2,4,10 from 2 to 16");
  EXPECT_EQ(read({.from = start, .upper_bound = kNoBound, .filter = equals(1)}), "0,6,8 from 0 to 16");
  EXPECT_EQ(read({.from = Offset(7), .upper_bound = kNoBound, .filter = equals(1)}), "6,8 from 6 to 16");
  EXPECT_EQ(read({.from = Offset(9), .upper_bound = kNoBound, .filter = equals(2)}), "10 from 10 to 16");
  EXPECT_EQ(read({.from = Offset(5), .upper_bound = kNoBound, .filter = equals(9)}), " from 16 to 16");
  EXPECT_EQ(read({.from = start, .upper_bound = Offset(11), .filter = equals(2)}), "2,4 from 2 to 10");
  EXPECT_EQ(read({.from = start, .upper_bound = kNoBound, .max_bytes = 2 * size, .filter = equals(1)}),
            "0,6 from 0 to 8");
  EXPECT_EQ(read({.from = start, .upper_bound = kNoBound, .max_bytes = 1, .filter = equals(2)}),
            "2 from 2 to 4");
  EXPECT_EQ(read({.from = start,
                  .upper_bound = kNoBound,
                  .max_bytes = 1,
                  .at_least_one_batch = false,
                  .filter = equals(2)}),
            " from 2 to 2");
  EXPECT_EQ(read({.from = Offset(3),
                  .upper_bound = kNoBound,
                  .max_bytes = 1,
                  .at_least_one_batch = false,
                  .filter = equals(2)}),
            " from 3 to 3");
  const ReadResult large =
      site.run(log->read(
                   {.from = start, .upper_bound = kNoBound, .largest_batch = size - 1, .filter = equals(2)}))
          .value();
  EXPECT_TRUE(large.records.empty());
  EXPECT_EQ(large.next_offset, Offset(2));
  EXPECT_EQ(large.too_large, size);
  site.close(std::move(log));
}

// What one read looks at is bounded, within a segment and by segments. Reads that go on where the one before
// ended find the one batch that matches among thousands, and read hardly more than that.
TEST(ChoosingReader, GoesOnWhereItEnded) {
  SimSite site(2, {.segment_bytes = 400 << 10});
  auto log = site.log();
  std::vector<Buffer> many(1500, batch_of(1));
  for (int round = 0; round < 3; ++round) append_to(site, *log, testing::concatenated(many));
  append_to(site, *log, Slice::own(batch_of(7)));
  append_to(site, *log, testing::concatenated(many));
  int reads = 0;
  std::vector<int64_t> found;
  for (Offset next = log->start_offset(); next < log->end_offset(); ++reads) {
    const ReadResult result =
        site.run(log->read({.from = next, .upper_bound = kNoBound, .filter = equals(7)})).value();
    ASSERT_GT(result.next_offset, next);
    ASSERT_LE(result.next_offset - next, 1024);
    for (int64_t base : bases_of(result.records)) found.push_back(base);
    next = result.next_offset;
  }
  EXPECT_THAT(found, ::testing::ElementsAre(4500));
  EXPECT_GE(reads, 6);
  EXPECT_EQ(log->counters().read_bytes, batch_of(7).size());
  site.close(std::move(log));
}

// Batches of every size, some larger than what is read at a time, are stepped over.
TEST(ChoosingReader, StepsOverLargeBatches) {
  SimSite site(3);
  auto log = site.log();
  for (int32_t i = 0; i < 40; ++i) {
    append_to(site, *log, Slice::own(batch_of(i % 4, 1, static_cast<size_t>(i) * 500)));
  }
  const ReadResult result =
      site.run(
              log->read({.from = Offset(0), .upper_bound = kNoBound, .check_crc = true, .filter = equals(3)}))
          .value();
  EXPECT_THAT(bases_of(result.records), ::testing::ElementsAre(3, 7, 11, 15, 19, 23, 27, 31, 35, 39));
  site.close(std::move(log));
}

// --- projections

const model::Schema& wide() {
  static const model::Schema schema = model::SchemaBuilder()
                                          .column("a", model::DataType::integer())
                                          .column("b", model::DataType::string())
                                          .column("c", model::DataType::integer())
                                          .build()
                                          .value();
  return schema;
}

// Rows 0 to `records`, whose second column is long.
Buffer arrow_batch(int32_t records, int16_t schema_id = 1) {
  format::arrow::ArrowWriter writer(wide().row_type(), {});
  for (int32_t i = 0; i < records; ++i) writer.add({{i, std::string(2000, 'b'), -i}}).value();
  format::LogBatchBuilder builder({.schema = model::SchemaId(schema_id)});
  builder.set_arrow({}, writer.finish(), records);
  return std::move(builder).finish();
}

std::shared_ptr<const Projection> columns(std::vector<int32_t> positions,
                                          std::vector<int16_t> schemas = {1}) {
  auto plan =
      std::make_shared<const format::ProjectionPlan>(format::ProjectionPlan::make(wide(), positions).value());
  Projection plans;
  for (const int16_t id : schemas) plans[model::SchemaId(id)] = plan;
  return std::make_shared<const Projection>(std::move(plans));
}

// As one would have it who reads all first.
Buffer projected(const Slice& records, const Projection& plans) {
  Buffer result;
  format::LogBatchIterator batches(records.view(), format::PartialTail::kError);
  while (batches.next().value()) {
    const format::LogBatchView& batch = batches.batch();
    const auto made = format::project_batch(batch.header(), batch.bytes(), *plans.at(batch.schema())).value();
    append(result, made.head);
    for (const auto& part : made.parts) append(result, batch.bytes().subspan(part.start, part.size));
  }
  return result;
}

// The same bytes come as from whole batches that are projected later. Limits count what comes.
TEST(ChoosingReader, BringsSomeColumns) {
  SimSite site(4);
  auto log = site.log();
  for (const int32_t records : {1, 3, 40, 2}) append_to(site, *log, Slice::own(arrow_batch(records)));
  append_to(site, *log, Slice::own(format::LogBatchBuilder({}).finish()));  // an empty one
  const ReadResult all = site.run(log->read({.from = Offset(0), .upper_bound = kNoBound})).value();
  for (const auto& positions : std::vector<std::vector<int32_t>>{{0}, {2}, {0, 2}, {1}, {0, 1, 2}}) {
    const auto projection = columns(positions);
    const ReadRequest request{.from = Offset(0), .upper_bound = kNoBound, .projection = projection};
    const ReadResult read = site.run(log->read(request)).value();
    EXPECT_EQ(to_hex(read.records.view()), to_hex(projected(all.records, *projection)));
    EXPECT_EQ(read.next_offset, log->end_offset());
  }
  ReadRequest request{
      .from = Offset(0), .upper_bound = kNoBound, .max_bytes = 700, .projection = columns({0})};
  EXPECT_THAT(bases_of(site.run(log->read(request)).value().records), ::testing::ElementsAre(0, 1));
  request.largest_batch = 50;
  request.max_bytes = 0;
  const ReadResult none = site.run(log->read(request)).value();
  EXPECT_TRUE(none.records.empty());
  EXPECT_GT(none.too_large, 50u);
  EXPECT_LT(none.too_large, 1000u);
  site.close(std::move(log));
}

// A batch whose schema has no plan ends the read, and is named when it is the first.
TEST(ChoosingReader, SaysWhichSchemaItNeeds) {
  SimSite site(5);
  auto log = site.log();
  append_to(site, *log, Slice::own(arrow_batch(2, 1)));
  append_to(site, *log, Slice::own(arrow_batch(2, 2)));
  const auto read = [&](int64_t from, std::vector<int16_t> schemas) {
    return site
        .run(log->read(
            {.from = Offset(from), .upper_bound = kNoBound, .projection = columns({0}, std::move(schemas))}))
        .value();
  };
  EXPECT_THAT(bases_of(read(0, {1}).records), ::testing::ElementsAre(0));
  EXPECT_TRUE(read(2, {1}).records.empty());
  EXPECT_EQ(read(2, {1}).unknown_schema, model::SchemaId(2));
  EXPECT_THAT(bases_of(read(0, {1, 2}).records), ::testing::ElementsAre(0, 2));
  site.close(std::move(log));
}

// INV-8: whoever gets some columns can't check them, so what another process has written is checked as a
// whole before its first time, also in columns that nobody asked for.
TEST(ChoosingReader, ChecksWhatItHasNotWritten) {
  SimSite site(6);
  auto log = site.log();
  for (int i = 0; i < 3; ++i) append_to(site, *log, Slice::own(arrow_batch(5)));
  const size_t size = arrow_batch(5).size();
  site.close(std::move(log));
  site.restart(true);
  log = site.log();
  const auto read = [&](int64_t from) {
    return site.run(log->read({.from = Offset(from), .upper_bound = kNoBound, .projection = columns({0})}));
  };
  EXPECT_THAT(bases_of(read(10).value().records), ::testing::ElementsAre(10));
  site.disk().flip_bit(site.path_of("00000000000000000000.log"), size + size / 2, 0);
  EXPECT_THAT(bases_of(read(10).value().records), ::testing::ElementsAre(10));
  const auto damaged = read(0);
  EXPECT_EQ(damaged.code(), ErrorCode::kLogStorage);
  EXPECT_THAT(damaged.error().message, ::testing::HasSubstr("is corrupt at offset 5"));
  EXPECT_EQ(read(10).code(), ErrorCode::kLogStorage);
  site.close(std::move(log));
}

// Loading reads only the headers of the batches after the last index entry, or of all if the indexes are
// lost.
TEST(ChoosingReader, ChecksEveryBatchAfterARestart) {
  constexpr int64_t kBatches = 5;
  const size_t size = arrow_batch(5).size();
  for (int64_t corrupt = 0; corrupt < kBatches; ++corrupt) {
    for (const bool loses_indexes : {false, true}) {
      for (const bool projects : {false, true}) {
        SCOPED_TRACE(fmt::format("batch {} loses_indexes={} projects={}", corrupt, loses_indexes, projects));
        SimSite site(7, {.segment_bytes = 3 * size});
        auto log = site.log();
        for (int64_t i = 0; i < kBatches; ++i) append_to(site, *log, Slice::own(arrow_batch(5)));
        site.close(std::move(log));
        site.restart(true);
        const std::string segment = site.path_of(fmt::format("{:020}.log", corrupt < 3 ? 0 : 15));
        site.disk().flip_bit(segment, (static_cast<size_t>(corrupt % 3) * size) + (size / 2), 0);
        for (const std::string& file : site.disk().files()) {
          if (loses_indexes && file.ends_with("index")) ASSERT_TRUE(site.runtime->disk().remove(file).ok());
        }
        log = site.log();
        const auto read = site.run(log->read({.from = Offset(corrupt * 5),
                                              .upper_bound = kNoBound,
                                              .projection = projects ? columns({0}) : nullptr}));
        EXPECT_EQ(read.code(), ErrorCode::kLogStorage);
        site.close(std::move(log));
      }
    }
  }
}

}  // namespace
}  // namespace strom::log
