#include "kafka/transaction/transaction_rows.h"

#include <algorithm>
#include <utility>

#include "base/display_text.h"
#include "format/key/key_encoder.h"
#include "format/kv_batch.h"
#include "format/row/row_codec.h"
#include "format/row/row_layout.h"
#include "kafka/group/group_values.h"
#include "model/transaction_table.h"

namespace strom::kafka {

namespace {

// The positions of the columns of model::transaction_table_descriptor(). An epoch follows its producer ID.
namespace transaction_column {
enum : uint8_t {
  kId = 0,
  kState = 1,
  kProducer = 2,
  kPrevious = 4,
  kMarker = 6,
  kNumber = 8,
  kLossEpoch = 9,
  kTimeout = 10,
  kStarted = 11,
  kFinished = 12,
  kBuckets = 13,
  kGroups = 14,
  kCount = 15,
};
}  // namespace transaction_column

// Far beyond any clock, and low enough for sums of times.
constexpr int64_t kLatestTransactionTime = int64_t{1} << 60;

struct TransactionTableCodec {
  model::Schema schema = model::transaction_table_descriptor(1, Millis(1)).schema;
  model::DataType row_type = schema.row_type();
  format::KeyEncoder key =
      format::KeyEncoder::make(format::KeyEncoding::kCompacted, row_type, schema.primary_key()).value();
};

const TransactionTableCodec& transaction_table_codec() {
  static const TransactionTableCodec codec;
  return codec;
}

format::RowValue transaction_row_value(const TransactionRow& row) {
  using namespace transaction_column;
  format::RowValue value;
  value.fields.resize(kCount);
  const auto set_producer = [&value](size_t column, model::Producer producer) {
    value.fields[column] = producer.id;
    value.fields[column + 1] = int32_t{producer.epoch};
  };
  value.fields[kId] = row.id;
  value.fields[kState] = std::string(to_string(row.state));
  set_producer(kProducer, row.producer);
  if (row.previous) set_producer(kPrevious, *row.previous);
  set_producer(kMarker, row.marker);
  value.fields[kNumber] = row.number.value;
  value.fields[kLossEpoch] = row.loss_epoch.value;
  value.fields[kTimeout] = int64_t{row.timeout.count()};
  if (row.started != model::kNoTimestamp) value.fields[kStarted] = format::Timestamp{row.started.value};
  if (!is_unfinished(row.state)) value.fields[kFinished] = format::Timestamp{row.finished.value};
  format::ArrayValue buckets;
  for (const model::TableBucket& bucket : row.participants.buckets)
    buckets.elements.emplace_back(format::RowValue{{bucket.table.value, bucket.bucket.value}});
  value.fields[kBuckets] = std::move(buckets);
  format::ArrayValue groups;
  for (const std::string& group : row.participants.groups) groups.elements.emplace_back(group);
  value.fields[kGroups] = std::move(groups);
  return value;
}

// Reads decoded values. A missing or invalid one becomes a default value, and marks the row as corrupt.
struct TransactionRowReader {
  template <class T>
  T take(format::Value& value) {
    if (value.is<T>()) return std::move(value.get<T>());
    is_valid = false;
    return T();
  }

  model::Producer producer(size_t column) {
    const auto id = take<int64_t>(row.fields[column]);
    const auto epoch = take<int32_t>(row.fields[column + 1]);
    is_valid = is_valid && id >= 0 && id <= model::Producer::kMaxId && epoch >= 0 && epoch <= INT16_MAX;
    return {id, static_cast<int16_t>(epoch)};
  }

  model::Timestamp time(size_t column) {
    if (!row.fields[column].is<format::Timestamp>()) return model::kNoTimestamp;
    const int64_t millis = take<format::Timestamp>(row.fields[column]).millis;
    is_valid = is_valid && millis >= 0 && millis <= kLatestTransactionTime;
    return model::Timestamp(millis);
  }

  Participants participants() {
    Participants all;
    for (format::Value& element :
         take<format::ArrayValue>(row.fields[transaction_column::kBuckets]).elements) {
      auto bucket = take<format::RowValue>(element);
      if (!is_valid) break;
      all.buckets.insert({model::TableId(take<int64_t>(bucket.fields.at(0))), std::nullopt,
                          model::BucketId(take<int32_t>(bucket.fields.at(1)))});
    }
    for (format::Value& element : take<format::ArrayValue>(row.fields[transaction_column::kGroups]).elements)
      all.groups.insert(take<std::string>(element));
    return all;
  }

  format::RowValue row;
  bool is_valid = true;
};

bool is_consistent_transaction(const TransactionRow& row) {
  if (!is_valid_transactional_id(row.id) || row.timeout <= Millis(0) || row.timeout > Millis(INT32_MAX))
    return false;
  if (row.number.value < 0 || row.number.value > INT64_MAX / 2) return false;
  if (!is_unfinished(row.state)) return row.finished != model::kNoTimestamp && row.participants.empty();
  if (row.state == TransactionState::kOngoing &&
      (row.marker != row.producer || row.producer.epoch > kLastProducerEpoch))
    return false;
  return row.finished == model::kNoTimestamp && row.started != model::kNoTimestamp &&
         std::ranges::all_of(row.participants.groups, is_valid_group_id);
}

}  // namespace

Buffer transaction_key(std::string_view id) {
  format::RowValue value;
  value.fields.resize(transaction_column::kCount);
  value.fields[transaction_column::kId] = std::string(id);
  return transaction_table_codec().key.encode(value).value();
}

model::BucketId bucket_of_transaction(std::string_view id, int32_t bucket_count) {
  return format::bucket_of(format::KeyEncoding::kCompacted, transaction_key(id), bucket_count).value();
}

std::vector<Buffer> encode_transaction_rows(std::span<const TransactionRow> rows, size_t batch_bytes) {
  const TransactionTableCodec& codec = transaction_table_codec();
  const format::KvBatchBuilder::Options options{.schema = model::SchemaId(1)};
  std::vector<Buffer> batches;
  format::KvBatchBuilder batch(options);
  for (const TransactionRow& row : rows) {
    if (batch.size() > std::max(batch_bytes, format::kKvBatchHeaderSize))
      batches.push_back(std::exchange(batch, format::KvBatchBuilder(options)).finish());
    const format::RowValue value = transaction_row_value(row);
    batch.put(codec.key.encode(value).value(),
              format::encode_row(format::RowFormat::kCompacted, codec.row_type, value).value());
  }
  batches.push_back(std::move(batch).finish());
  return batches;
}

Result<TransactionRow> decode_transaction_row(ByteView bytes) {
  using namespace transaction_column;
  TransactionRowReader reader{STROM_TRY(
      format::decode_row(format::RowFormat::kCompacted, transaction_table_codec().row_type, bytes))};
  std::vector<format::Value>& fields = reader.row.fields;
  TransactionRow row{reader.take<std::string>(fields[kId])};
  const auto state = parse_transaction_state(reader.take<std::string>(fields[kState]));
  row.state = state.value_or(TransactionState::kEmpty);
  row.producer = reader.producer(kProducer);
  if (fields[kPrevious].is<int64_t>()) row.previous = reader.producer(kPrevious);
  row.marker = reader.producer(kMarker);
  row.number = model::TransactionNumber(reader.take<int64_t>(fields[kNumber]));
  row.loss_epoch = model::LeaderEpoch(reader.take<int32_t>(fields[kLossEpoch]));
  row.timeout = Millis(reader.take<int64_t>(fields[kTimeout]));
  row.started = reader.time(kStarted);
  row.finished = reader.time(kFinished);
  row.participants = reader.participants();
  if (state && reader.is_valid && is_consistent_transaction(row)) return row;
  return make_error(ErrorCode::kCorruptRecord, "the stored row of transactional ID '{}' is corrupt",
                    excerpt(row.id));
}

bool is_finished_transaction_row(ByteView bytes) {
  constexpr size_t kColumn = transaction_column::kFinished;
  return bytes.size() > kColumn / 8 && !format::RowLayout::is_null(bytes, kColumn);
}

}  // namespace strom::kafka
