#include "kafka/batches_testing.h"

namespace strom::kafka {
namespace {

TestRecord::Text random_text(std::mt19937_64& random, size_t max_bytes) {
  if (random() % 8 == 0) return std::nullopt;
  std::string text(random() % (max_bytes + 1), 'x');
  for (size_t i = 0; i < text.size(); i += 7) text[i] = static_cast<char>(random());
  return text;
}

std::optional<ByteView> view_of(const TestRecord::Text& text) {
  return text ? std::optional(as_bytes(*text)) : std::nullopt;
}

TestRecord::Text text_of(const std::optional<ByteView>& bytes) {
  return bytes ? TestRecord::Text(strom::to_string(*bytes)) : std::nullopt;
}

}  // namespace

TestRecords random_records(std::mt19937_64& random, int64_t first, size_t count, size_t max_value_bytes,
                           unsigned gap_percent) {
  TestRecords records;
  for (int64_t offset = first; records.size() < count; ++offset) {
    TestRecord record{offset, static_cast<int64_t>(random() % 100'000), random_text(random, 20),
                      random_text(random, max_value_bytes)};
    for (size_t i = random() % 3; i > 0; --i)
      record.headers.emplace_back(fmt::format("h{}", i), random_text(random, 9));
    records.push_back(std::move(record));
    if (random() % 100 < gap_percent) offset += static_cast<int64_t>(1 + random() % 5);
  }
  return records;
}

Buffer make_batch(const TestRecords& records, const BatchHeader& header) {
  BatchBuilder builder(header);
  for (const TestRecord& record : records) {
    Buffer headers;
    for (const auto& [key, value] : record.headers) append_header(headers, {key, view_of(value)});
    builder.add({model::Offset(record.offset), record.timestamp, view_of(record.key), view_of(record.value),
                 static_cast<int32_t>(record.headers.size()), headers});
  }
  return std::move(builder).finish();
}

Result<TestRecords> records_of(ByteView batches) {
  TestRecords records;
  RawBuffer scratch;
  while (!batches.empty()) {
    const RecordBatch batch = STROM_TRY(RecordBatch::parse(batches));
    STROM_TRY(batch.check_crc());
    RecordReader reader = STROM_TRY(RecordReader::open(batch, scratch));
    for (Record record; reader.next(record);) {
      records.push_back({record.offset.value, record.timestamp, text_of(record.key), text_of(record.value)});
      while (!record.headers.empty()) {
        const RecordHeader header = take_header(record.headers);
        records.back().headers.emplace_back(header.key, text_of(header.value));
      }
    }
    STROM_TRY(reader.status());
    batches = batches.subspan(batch.size());
  }
  return records;
}

}  // namespace strom::kafka
