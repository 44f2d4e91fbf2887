#include "kafka/arrow_batches.h"

#include <numeric>

#include "base/display_text.h"
#include "format/log_batch_builder.h"
#include "model/topic.h"

namespace strom::kafka {
namespace {

// An Arrow batch ends once its values reach this size, so that little work is lost at the limit of a fetch.
constexpr size_t kArrowBatchBytes = 256 << 10;

enum TopicColumn : int32_t { kKeyColumn, kValueColumn, kTimestampColumn, kHeadersColumn, kTopicColumns };

// Reuses the memory of the previous row's value.
void set_bytes(format::Value& to, const std::optional<ByteView>& bytes) {
  if (!bytes) {
    to = nullptr;
  } else if (to.is<Buffer>()) {
    to.get<Buffer>().assign(bytes->begin(), bytes->end());
  } else {
    to = Buffer(bytes->begin(), bytes->end());
  }
}

// Readers and lake formats reject a string that is not UTF-8, so such a key is escaped.
format::ArrayValue header_values(const Record& record) {
  format::ArrayValue values;
  for (ByteView rest = record.headers; !rest.empty();) {
    const RecordHeader header = take_header(rest);
    format::RowValue entry{{is_utf8(header.key) ? std::string(header.key) : printable(header.key), nullptr}};
    set_bytes(entry.fields[1], header.value);
    values.elements.emplace_back(std::move(entry));
  }
  return values;
}

void set_column(format::Value& to, int32_t column, const Record& record) {
  if (column == kKeyColumn) set_bytes(to, record.key);
  if (column == kValueColumn) set_bytes(to, record.value);
  if (column == kHeadersColumn) to = header_values(record);
  if (column == kTimestampColumn)
    to = record.timestamp < 0 ? format::Value() : format::Timestamp{record.timestamp};
}

std::vector<int32_t> wanted_columns(const ArrowRequest& request) {
  if (!request.positions.empty()) return request.positions;
  std::vector<int32_t> all(kTopicColumns);
  std::iota(all.begin(), all.end(), 0);
  return all;
}

model::DataType topic_row_type(const std::vector<int32_t>& columns) {
  const model::DataType all = model::topic_schema().row_type();
  std::vector<model::DataField> fields;
  for (const int32_t column : columns) {
    STROM_CHECK(column >= 0 && column < kTopicColumns, "a topic has no column {}", column);
    fields.push_back(all.fields[static_cast<size_t>(column)]);
  }
  return model::DataType::row(std::move(fields));
}

class ArrowConverter {
 public:
  explicit ArrowConverter(const ArrowRequest& request)
      : request_(request),
        columns_(wanted_columns(request)),
        rows_(topic_row_type(columns_)),
        row_{std::vector<format::Value>(columns_.size())},
        next_(request.from) {}

  Result<format::ConvertedBatches> convert(ByteView stored) && {
    format::LogBatchIterator batches(stored, format::PartialTail::kError);
    bool ends_hidden = false;
    while (!result_.stopped_at && STROM_TRY(batches.next())) {
      if (batches.batch().next_offset() <= next_) continue;
      ends_hidden = request_.hidden.contains(batches.batch().header());
      if (ends_hidden) {
        base_ = batches.batch().last_offset();
        commit_timestamp_ = batches.batch().commit_timestamp();
        continue;
      }
      // A projection may keep the result small, however much is decompressed for it.
      if (decompressed_bytes_ >= kMaxBatchBytes) {
        result_.stopped_at = next_;
        break;
      }
      const Status added = add_batch(batches.batch());
      if (added.ok()) continue;
      if (result_.parts.empty()) {
        return make_error(ErrorCode::kCorruptRecord, "failed to convert the Kafka batch at offset {}: {}",
                          batches.batch().base_offset(), added.error().message);
      }
      result_.stopped_at = next_;
    }
    if (ends_hidden) (void)flush();
    return std::move(result_);
  }

 private:
  Status add_batch(const format::LogBatchView& stored) {
    const RecordBatch batch = STROM_TRY(parse_stored(stored));
    RecordReader reader = STROM_TRY(RecordReader::open(batch, scratch_));
    decompressed_bytes_ += reader.size();
    commit_timestamp_ = stored.commit_timestamp();
    for (Record record; reader.next(record);) {
      if (record.offset < next_) continue;
      const bool continues =
          record.offset == base_ + rows_.record_count() && rows_.value_bytes() < kArrowBatchBytes;
      if (rows_.record_count() > 0 && !continues && !flush()) return {};
      if (rows_.record_count() == 0) base_ = record.offset;
      for (size_t i = 0; i < columns_.size(); ++i) set_column(row_.fields[i], columns_[i], record);
      STROM_TRY(rows_.add(row_));
    }
    STROM_TRY(reader.status());
    if (rows_.record_count() > 0 && !flush()) return {};
    base_ = stored.last_offset();
    if (next_ <= base_) (void)flush();
    return {};
  }

  // Makes a batch of the collected rows, or an empty one, at base_. Returns false if it does not fit.
  bool flush() {
    format::LogBatchBuilder builder({.base_offset = base_, .commit_timestamp = commit_timestamp_});
    const model::Offset end = base_ + std::max(rows_.record_count(), 1);
    builder.set_arrow({}, rows_);
    const bool is_required = result_.parts.empty() && request_.at_least_one_batch;
    if (bytes_ + builder.size() > (is_required ? request_.largest_batch : request_.max_bytes)) {
      if (is_required) result_.too_large = builder.size();
      result_.stopped_at = next_;
      return false;
    }
    bytes_ += builder.size();
    result_.parts.push_back(Slice::own(std::move(builder).finish()));
    next_ = end;
    return true;
  }

  const ArrowRequest& request_;
  const std::vector<int32_t> columns_;
  format::arrow::ArrowWriter rows_;
  format::RowValue row_;
  RawBuffer scratch_;
  model::Offset next_;  // after the batches of the result
  model::Offset base_;  // of the rows in rows_
  model::Timestamp commit_timestamp_;
  size_t bytes_ = 0;
  size_t decompressed_bytes_ = 0;
  format::ConvertedBatches result_;
};

}  // namespace

Result<format::ConvertedBatches> to_arrow(ByteView stored, const ArrowRequest& request) {
  return ArrowConverter(request).convert(stored);
}

}  // namespace strom::kafka
