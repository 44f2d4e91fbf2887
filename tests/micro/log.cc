// Batches of log tables: what an append and a fetch look at, and what the client does with the rows.
#include <memory>

#include "client/log_batch_encoder.h"
#include "format/arrow/reader.h"
#include "format/batch_converter.h"
#include "format/batch_filter.h"
#include "format/projection.h"
#include "tests/micro/cases.h"
#include "tests/micro/inputs.h"

namespace strom::micro {

using format::LogBatchView;
using model::ArrowCompression;

namespace {

// As an append does. Small batches come from writers that wait for each row.
void check(ByteView records) {
  format::LogBatchIterator batches(records, format::PartialTail::kError);
  while (batches.next().value()) batches.batch().check_crc().value();
}

Case check_small_batches(const model::TableInfo& table) {
  constexpr size_t kBatches = 1000;
  Buffer records;
  for (size_t i = 0; i < kBatches; ++i) {
    client::LogBatchEncoder encoder(table);
    encoder.add(event(static_cast<int64_t>(i))).value();
    append(records, encoder.finish());
  }
  return {"log/check_small_batches", kBatches, [records] { check(records); }};
}

Case project(const model::TableInfo& table, const std::vector<int32_t>& positions) {
  const auto plan = format::ProjectionPlan::make(table.schema, positions).value();
  return {
      "log/project", 1, [plan, batch = make_batch(table)] {
        format::project_batch(format::LogBatchHeader::parse(batch.bytes).value(), batch.bytes, plan).value();
      }};
}

// The table's schema after `edit` has changed its columns.
template <class Edit>
model::Schema edited(const model::TableInfo& table, Edit edit) {
  std::vector<model::Column> columns = table.schema.columns();
  edit(columns);
  return model::Schema::make({.columns = std::move(columns)}).value();
}

// A fetch of one batch from the page cache: the copy that the kernel makes, and the conversion to `newest`.
Case fetch(const std::string& name, const model::TableInfo& table,
           const std::optional<model::Schema>& newest) {
  format::Conversion conversion{.target = newest ? table.schema_id.next() : table.schema_id};
  if (newest) {
    conversion.converters[table.schema_id] = std::make_shared<const format::BatchConverter>(
        format::BatchConverter::make(table.options.log_format, table.schema, *newest).value());
  }
  return {"log/fetch_" + name, 1, [conversion, batch = make_batch(table)] {
            const Slice read = Slice::copy(batch.bytes);
            if (!format::other_schemas(read.view(), conversion.target).empty())
              format::convert_batches(read, conversion).value();
          }};
}

Case filter(model::TableInfo table) {
  table.options.statistics = {.mode = model::StatisticsColumns::Mode::kAll};
  const auto condition =
      format::Predicate::compare(table.schema, 0, format::Operator::kGreater, {int64_t{1'000'000}}).value();
  const format::BatchFilter filter(condition, table.schema_id,
                                   {{table.schema_id, std::make_shared<const model::Schema>(table.schema)}});
  return {"log/filter", 1, [filter, batch = make_batch(table)] {
            const auto view = LogBatchView::parse(batch.bytes).value();
            STROM_CHECK(!filter.may_match(view.header(), view.statistics()), "no row matches");
          }};
}

Case encode(const model::TableInfo& table) {
  std::vector<format::RowValue> rows;
  for (int64_t i = 0; i < 1000; ++i) rows.push_back(event(i));
  return {"log/encode_rows", rows.size(), [table, rows] {
            client::LogBatchEncoder encoder(table);
            for (const format::RowValue& row : rows) encoder.add(row).value();
            encoder.finish();
          }};
}

Case encode_block(const model::TableInfo& table) {
  const auto block = std::make_shared<format::ColumnBlock>(
      std::make_shared<const model::DataType>(table.schema.row_type()), 1000);
  std::vector<uint32_t> all;
  for (uint32_t i = 0; !block->full(); ++i) {
    block->add_row(event(i));
    all.push_back(i);
  }
  return {"log/encode_block", all.size(), [table, block, all] {
            client::LogBatchEncoder encoder(table);
            encoder.add_block_rows(format::arrow::BlockRows(*block), all);
            encoder.finish();
          }};
}

Case decode(const model::TableInfo& table) {
  const Batch batch = make_batch(table);
  return {"log/decode_rows", batch.rows, [batch, type = table.schema.row_type()] {
            const auto records = LogBatchView::parse(batch.bytes).value().arrow_records().value();
            format::arrow::read_rows(records.message, type).value();
          }};
}

}  // namespace

std::vector<Case> log_cases() {
  const model::TableInfo plain = events(ArrowCompression::kNone);
  const model::TableInfo compressed = events(ArrowCompression::kZstd);
  const model::Schema added =
      model::SchemaBuilder(compressed.schema).column("note", model::DataType::string()).build().value();
  const model::Schema dropped = edited(compressed, [](auto& columns) { columns.erase(columns.begin() + 9); });
  const model::Schema narrow =
      edited(compressed, [](auto& columns) { columns[2].type = model::DataType::integer(); });
  const model::Schema widened =
      edited(compressed, [](auto& columns) { columns[2].type = model::DataType::big_int(); });
  model::TableInfo with_integer = compressed;
  with_integer.schema = narrow;
  model::TableInfo compacted = plain;
  compacted.options.log_format = model::LogFormat::kCompacted;
  model::TableInfo indexed = plain;
  indexed.options.log_format = model::LogFormat::kIndexed;
  return {{"log/check_batch", 1, [batch = make_batch(plain)] { check(batch.bytes); }},
          check_small_batches(plain),
          project(compressed, {0, 9, 15}),
          fetch("current", compressed, std::nullopt),
          fetch("added", compressed, added),
          fetch("dropped", compressed, dropped),
          fetch("widened", with_integer, widened),
          fetch("added_rows", compacted, added),
          fetch("added_indexed", indexed, added),
          fetch("dropped_rows", compacted, dropped),
          filter(compressed),
          encode(plain),
          encode_block(plain),
          decode(plain)};
}

}  // namespace strom::micro
