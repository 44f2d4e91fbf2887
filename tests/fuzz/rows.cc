#include "tests/fuzz/rows.h"

#include <algorithm>
#include <array>

#include "format/index_order.h"
#include "format/key/key_encoder.h"
#include "format/kv_batch.h"
#include "format/log_batch_records.h"
#include "format/row/row_codec.h"
#include "format/row/row_patcher.h"
#include "tests/fuzz/tables.h"

namespace strom::fuzz {

using format::KeyEncoder;
using format::RowFormat;
using golden::Json;

namespace {

// Enough copies of the row for some to be checked column by column, and the last ones row by row.
void check_patched_row(const model::Schema& schema, RowFormat row_format, ByteView row) {
  constexpr int32_t kCopies = 2 * format::RowValidator::kGroupRows;
  const auto to =
      model::SchemaBuilder(schema).column("added by the fuzzer", model::DataType::string()).build();
  const auto converter = format::RowConverter::make(row_format, schema.row_type(), to->row_type()).value();
  format::RowConverter::Scratch scratch;
  Buffer converted;
  const bool valid = converter.convert(row, scratch, converted).ok();
  Buffer records;
  Buffer expected;
  for (int32_t i = 0; i < kCopies; ++i) {
    append_row_record(records, format::ChangeType::kInsert, row);
    append_row_record(expected, format::ChangeType::kInsert, converted);
  }
  const Slice source = Slice::copy(records);
  format::Splice out(source);
  if (!format::RowPatcher::make(converter)->patch(source.view(), kCopies, out)) return;
  STROM_CHECK(valid && std::ranges::equal(std::move(out).finish().at(0).view(), expected),
              "a patched row differs from the converted one");
}

}  // namespace

void rows(ByteView input) {
  Choices choices(input);
  const golden::Table& table = choose_table(choices);
  const auto format = static_cast<RowFormat>(choices.below(3));
  if (format != RowFormat::kAligned) check_patched_row(table.schema, format, choices.rest());
  const auto row = decode_row(format, table.row_type, choices.rest());
  if (!row.ok()) return;
  const auto written = encode_row(format, table.row_type, *row);
  if (!written.ok()) return;  // a null in a NOT NULL column is read, but never written
  const auto again = decode_row(format, table.row_type, *written);
  STROM_CHECK(again.ok() && *again == *row, "{} is read back as {}", debug_text(*row),
              again.ok() ? debug_text(*again) : again.error().message);
}

std::vector<Buffer> row_seeds() {
  std::vector<Buffer> seeds;
  size_t format = 0;
  for (const std::string folder : {"row_compacted", "row_indexed", "row_aligned"}) {
    for (const Json& line : golden::json_lines(folder + "/rows.jsonl")) {
      for (const Json& hex : line.at("hex"))
        seeds.push_back(seed({table_number(line.at("table")), format}, golden::bytes_of(hex)));
    }
    ++format;
  }
  return seeds;
}

constexpr auto kDecodedKeys = std::to_array(
    {format::KeyEncoding::kCompacted, format::KeyEncoding::kPaimon, format::KeyEncoding::kIceberg});

void keys(ByteView input) {
  Choices choices(input);
  const golden::Table& table = choose_table(choices);
  const std::string& column = table.row_type.fields[choices.below(table.row_type.fields.size())].name;
  const format::KeyEncoding encoding = kDecodedKeys[choices.below(kDecodedKeys.size())];
  const auto encoder = KeyEncoder::make(encoding, table.row_type, {column});
  if (!encoder.ok()) return;
  const ByteView bytes = choices.rest();
  const auto key = encoder->decode(bytes);
  if (!key.ok()) return;
  format::RowValue row{std::vector<format::Value>(table.row_type.fields.size())};
  row.fields[*table.schema.index_of(column)] = key->fields[0];
  const auto written = encoder->encode(row);
  STROM_CHECK(written.ok() && std::ranges::equal(*written, bytes),
              "the key {} has other bytes than it was read from", debug_text(*key));
}

std::vector<Buffer> key_seeds() {
  std::vector<Buffer> seeds;
  for (const Json& line : golden::json_lines("key/keys.jsonl")) {
    const std::string encoding = line.at("encoding");
    const auto number = std::ranges::find(kDecodedKeys, encoding, [](auto key) { return to_string(key); });
    if (number == kDecodedKeys.end() || line.at("columns").size() != 1) continue;
    const std::string name = line.at("table");
    const size_t column = *golden::table(name).schema.index_of(line.at("columns")[0].get<std::string>());
    for (const Json& hex : line.at("hex")) {
      if (hex.is_null()) continue;
      const auto chosen = static_cast<size_t>(number - kDecodedKeys.begin());
      seeds.push_back(seed({table_number(name), column, chosen}, golden::bytes_of(hex)));
    }
  }
  return seeds;
}

void kv_batches(ByteView input) {
  (void)format::parse_value_batch(input);
  const auto batch = format::KvBatchView::parse(input);
  if (!batch.ok()) return;
  (void)batch->check_crc();
  const auto records = batch->records();
  if (!records.ok()) return;
  format::KvBatchBuilder builder({batch->schema(), batch->writer(), batch->sequence()});
  for (const format::KvRecord& record : *records) {
    if (record.is_delete()) {
      builder.remove(record.key);
    } else {
      builder.put(record.key, record.row);
    }
  }
  const Buffer written = std::move(builder).finish();
  const auto again = format::KvBatchView::parse(written);
  STROM_CHECK(again.ok() && again->check_crc().ok() && again->records().ok() &&
                  again->record_count() == batch->record_count(),
              "a batch of {} records can't be written again", records->size());
}

std::vector<Buffer> kv_batch_seeds() {
  std::vector<Buffer> seeds;
  for (const std::string file : {"batches", "values"}) {
    for (const Json& line : golden::json_lines("kv_batch/" + file + ".jsonl"))
      seeds.push_back(golden::bytes_of(line.at("hex")));
  }
  return seeds;
}

// The input is an entry of an ordered index, and also a value in another one.
void ordered_entry(ByteView input) {
  for (size_t columns = 0; columns < 4; ++columns) {
    STROM_CHECK(format::skip_ordered(input, columns + 1).size() <=
                format::skip_ordered(input, columns).size());
  }
  Buffer entry;
  format::append_ordered(format::Value(Buffer(input.begin(), input.end())), entry).value();
  append(entry, input);
  STROM_CHECK(std::ranges::equal(format::skip_ordered(entry, 1), input),
              "a value does not end before its key");
}

std::vector<Buffer> ordered_entry_seeds() {
  return {Buffer{0, 'a', 1, 2, 0, 0x7f, 8, 0x80, 0, 0, 0, 0, 0, 0, 7, 'k'}};
}

}  // namespace strom::fuzz
