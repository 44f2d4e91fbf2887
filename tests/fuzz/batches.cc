#include "tests/fuzz/batches.h"

#include "base/endian.h"
#include "format/arrow/ipc_stream.h"
#include "format/arrow/reader.h"
#include "format/batch_converter.h"
#include "format/log_batch.h"
#include "format/log_batch_builder.h"
#include "format/log_batch_layout.h"
#include "format/log_batch_records.h"
#include "format/partition_check.h"
#include "format/projection.h"
#include "tests/fuzz/tables.h"

namespace strom::fuzz {

using format::LogBatchView;
using format::RowValue;
using golden::Json;

namespace {

// What one input may cost.
constexpr format::arrow::ReadLimits kLimits{.decompressed_bytes = 1 << 20, .values = 1 << 16};

Buffer sealed(ByteView bytes) {
  Buffer copy(bytes.begin(), bytes.end());
  seal(copy);
  return copy;
}

std::vector<Json> arrow_batches() { return golden_lines({"log_batch_arrow/batches.jsonl"}); }

void look_at(const LogBatchView& batch) {
  STROM_CHECK(batch.size() > 0 && batch.next_offset() > batch.base_offset(), "a batch that takes nothing");
  (void)batch.check_crc();
  (void)batch.arrow_records();
  format::RowRecordIterator records(batch.records(), batch.record_count());
  while (true) {
    const auto next = records.next();
    if (!next.ok() || !*next) return;
  }
}

Result<std::vector<RowValue>> read_arrow(const LogBatchView& batch, const model::DataType& type) {
  if (batch.header().is_empty()) return std::vector<RowValue>();
  return format::arrow::read_rows(STROM_TRY(batch.arrow_records()).message, type, kLimits);
}

}  // namespace

void seal(MutableBytes bytes) {
  if (bytes.size() < format::kMinLogBatchHeaderSize) return;
  store_le(bytes.data() + format::layout::kLength,
           static_cast<int32_t>(bytes.size() - format::kLogBatchOverhead));
  const auto batch = LogBatchView::parse(bytes);
  if (!batch.ok()) return;
  store_le(bytes.data() + format::layout::of(batch->magic()).crc, batch->computed_crc());
}

void log_batches(ByteView input) {
  Choices choices(input);
  const bool one = choices.below(2) == 1;
  const Buffer bytes = one ? sealed(choices.rest()) : Buffer(choices.rest().begin(), choices.rest().end());
  format::LogBatchIterator batches(bytes, format::PartialTail::kAllowed);
  while (true) {
    const auto next = batches.next();
    if (!next.ok() || !*next) return;
    look_at(batches.batch());
    Buffer copy(batches.batch().bytes().begin(), batches.batch().bytes().end());
    format::stamp(copy, model::Offset(77), model::Timestamp(5));
    const auto stamped = LogBatchView::parse(copy);
    STROM_CHECK(stamped.ok() && stamped->base_offset().value == 77 &&
                    stamped->commit_timestamp().value == 5 &&
                    stamped->computed_crc() == batches.batch().computed_crc(),
                "a stamped batch is another one");
  }
}

std::vector<Buffer> log_batch_seeds() {
  std::vector<Buffer> seeds;
  for (const Json& line : golden_lines({"log_batch_arrow/batches.jsonl", "log_batch_indexed/batches.jsonl",
                                        "log_batch_compacted/batches.jsonl"})) {
    const Buffer bytes = golden::bytes_of(line.at("hex"));
    seeds.push_back(seed({1}, bytes));
    seeds.push_back(seed({0}, bytes));
    append(seeds.back(), bytes);
  }
  return seeds;
}

void arrow_messages(ByteView input) {
  Choices choices(input);
  const golden::Table& table = choose_table(choices);
  (void)format::arrow::read_rows(choices.rest(), table.row_type, kLimits);
  format::LogBatchBuilder builder({});
  builder.set_records(choices.rest(), 1);
  const Buffer batch = std::move(builder).finish();
  for (const model::Column& column : table.schema.columns()) {
    for (const auto encoding :
         {model::LogFormat::kArrow, model::LogFormat::kIndexed, model::LogFormat::kCompacted})
      (void)format::check_partition(LogBatchView::parse(batch).value(), encoding, table.schema,
                                    {{column.name}, {"1"}});
  }
}

std::vector<Buffer> arrow_message_seeds() {
  std::vector<Buffer> seeds;
  for (const Json& line : arrow_batches()) {
    const Buffer bytes = golden::bytes_of(line.at("hex"));
    const auto records = LogBatchView::parse(bytes)->arrow_records();
    seeds.push_back(seed({table_number(line.at("table"))}, records->message));
  }
  return seeds;
}

void arrow_files(ByteView input) {
  Choices choices(input);
  const size_t piece = choices.byte() * size_t{64} + 1;
  format::arrow::IpcReader reader;
  while (!choices.empty()) {
    reader.add(choices.take(piece));
    while (true) {
      const auto message = reader.next();
      if (!message.ok()) return;
      if (!*message) break;
      const auto type = model::DataType{.root = model::TypeRoot::kRow, .fields = *reader.columns()};
      (void)format::arrow::read_rows(**message, type, kLimits);
    }
  }
}

std::vector<Buffer> arrow_file_seeds() {
  using format::arrow::IpcKind;
  std::vector<Buffer> seeds;
  for (const Json& line : arrow_batches()) {
    const Buffer bytes = golden::bytes_of(line.at("hex"));
    const ByteView message = LogBatchView::parse(bytes)->arrow_records()->message;
    for (const IpcKind kind : {IpcKind::kStream, IpcKind::kFile}) {
      format::arrow::IpcWriter writer(kind, golden::table(line.at("table")).row_type.fields);
      Buffer file = writer.begin();
      if (!message.empty()) append(file, writer.add(Buffer(message.begin(), message.end())));
      append(file, writer.end());
      seeds.push_back(seed({255}, file));
    }
  }
  return seeds;
}

namespace {

// The columns that an input chooses of a table.
struct Chosen {
  Chosen(const golden::Table& table, unsigned bits) : type(table.row_type) {
    type.fields.clear();
    for (size_t i = 0; i < table.row_type.fields.size(); ++i) {
      if ((bits >> (i % 16) & 1) == 0) continue;
      positions.push_back(static_cast<int32_t>(i));
      type.fields.push_back(table.row_type.fields[i]);
    }
  }
  std::vector<int32_t> positions;
  model::DataType type;
};

void check_projected(const LogBatchView& batch, const LogBatchView& found, const golden::Table& table,
                     const Chosen& chosen) {
  STROM_CHECK(found.next_offset() == batch.next_offset(), "a projected batch ends elsewhere");
  const auto all = read_arrow(batch, table.row_type);
  if (!all.ok()) return;
  const auto some = read_arrow(found, chosen.type);
  STROM_CHECK(some.ok() && some->size() == all->size(), "a projected batch can't be read: {}",
              some.ok() ? "other rows" : some.error().message);
  for (size_t row = 0; row < some->size(); ++row) {
    for (size_t i = 0; i < chosen.positions.size(); ++i) {
      const auto position = static_cast<size_t>(chosen.positions[i]);
      STROM_CHECK((*some)[row].fields[i] == (*all)[row].fields[position],
                  "row {} has another value in column {}", row, position);
    }
  }
}

}  // namespace

void projections(ByteView input) {
  Choices choices(input);
  const golden::Table& table = choose_table(choices);
  const unsigned low = choices.byte();
  const Chosen chosen(table, low | choices.byte() << 8U);
  const auto plan = format::ProjectionPlan::make(table.schema, chosen.positions);
  STROM_CHECK(plan.ok() == !chosen.positions.empty(), "a plan of {} columns", chosen.positions.size());
  const Buffer source = sealed(choices.rest());
  const auto batch = LogBatchView::parse(source);
  if (!plan.ok() || !batch.ok()) return;
  const auto result = project_batch(batch->header(), batch->bytes(), *plan);
  if (!result.ok()) return;

  Buffer bytes = result->head;
  for (const auto& part : result->parts) append(bytes, batch->bytes().subspan(part.start, part.size));
  STROM_CHECK(bytes.size() == result->size, "{} bytes, {} announced", bytes.size(), result->size);
  const auto found = LogBatchView::parse(bytes);
  STROM_CHECK(found.ok() && found->size() == bytes.size(), "a projected batch is none");
  check_projected(*batch, *found, table, chosen);
}

void conversions(ByteView input) {
  Choices choices(input);
  const golden::Table& table = choose_table(choices);
  const unsigned low = choices.byte();
  const Chosen chosen(table, low | choices.byte() << 8U);
  model::Schema::Parts parts{.highest_field_id = table.schema.highest_field_id()};
  for (const int32_t position : chosen.positions) {
    model::Column& column = parts.columns.emplace_back(table.schema.columns()[static_cast<size_t>(position)]);
    for (const auto& wider :
         {model::DataType::big_int(), model::DataType::float64(), model::DataType::bytes()}) {
      if (model::is_widening(column.type, wider)) column.type = wider;
    }
  }
  const auto to = model::SchemaBuilder(model::Schema::make(std::move(parts)).value())
                      .column("added by the fuzzer", model::DataType::string())
                      .build();
  const Slice source = Slice::own(sealed(choices.rest()));
  const auto batch = LogBatchView::parse(source.view());
  if (!batch.ok() || static_cast<size_t>(batch->record_count()) > kLimits.values) return;
  format::Conversion conversion{.target = model::SchemaId(batch->schema().value ^ 1)};
  conversion.converters[batch->schema()] = std::make_shared<const format::BatchConverter>(
      format::BatchConverter::make(model::LogFormat::kArrow, table.schema, *to).value());
  const auto converted = format::convert_batches(source, conversion);
  if (!converted.ok()) return;

  Buffer bytes;
  for (const Slice& part : converted->parts) append(bytes, part.view());
  const auto found = LogBatchView::parse(bytes);
  STROM_CHECK(found.ok() && found->size() == bytes.size() && found->crc_ok() &&
                  found->next_offset() == batch->next_offset(),
              "a converted batch is invalid");
  (void)read_arrow(*found, to->row_type());
}

std::vector<Buffer> projection_seeds() {
  std::vector<Buffer> seeds;
  for (const Json& line : arrow_batches()) {
    for (const size_t chosen : {0x01, 0x06, 0xff}) {
      seeds.push_back(
          seed({table_number(line.at("table")), chosen, chosen}, golden::bytes_of(line.at("hex"))));
    }
  }
  return seeds;
}

}  // namespace strom::fuzz
