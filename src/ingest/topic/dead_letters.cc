#include "ingest/topic/dead_letters.h"

#include "base/display_text.h"
#include "client/admin.h"
#include "client/log_scanner.h"

namespace strom::ingest::topic {

using async::Task;
using model::DataType;

namespace {

const model::Schema& letter_schema() {
  static const model::Schema kSchema = *model::SchemaBuilder()
                                            .column("_kafka_partition", DataType::integer().not_null())
                                            .column("_kafka_offset", DataType::big_int().not_null())
                                            .column("_kafka_timestamp", DataType::timestamp_ltz(3))
                                            .column("error", DataType::string())
                                            .column("key", DataType::bytes())
                                            .column("value", DataType::bytes())
                                            .column("era", DataType::big_int().not_null())
                                            .build();
  return kSchema;
}

}  // namespace

// The pipeline's table options are left out, since they may need its columns or a primary key.
Task<Status> create_letter_table(Worker& worker, std::string table) {
  client::Admin admin = worker.admin();
  const std::string& database = worker.pipeline().database;
  STROM_CO_TRY(co_await admin.create_database(database, {}, client::IfExists::kIgnore, worker.deadline()));
  const model::TableDescriptor descriptor{.schema = letter_schema(),
                                          .distribution = model::Distribution{.bucket_count = 1}};
  co_return co_await admin.create_table({database, std::move(table)}, descriptor, client::IfExists::kIgnore,
                                        worker.deadline());
}

Status check_letter_table(const model::TableInfo& table) {
  if (table.schema == letter_schema() && table.bucket_count == 1) return {};
  return make_error(kTableStops, "{} is needed for dead letters, but has other columns or buckets; drop it",
                    table.path);
}

Error letter_error(const Error& error) {
  if (error.code == client::kSourceTargetLost)
    return make_error(kTableStops, "dead letters were lost: {}; drop their table", error.message);
  return make_error(error.code == ErrorCode::kTableNotExist ? ErrorCode::kNetwork : error.code,
                    "dead letters: {}", error.message);
}

format::RowValue letter_record(const Message& message) {
  // The error of an oversized record has its size, and the topic has its bytes.
  const auto bytes = [&](const std::optional<Buffer>& part) {
    return part && message.bytes() <= kMaxRecordBytes ? format::Value(*part) : format::Value();
  };
  return {{message.partition, message.offset, message.timestamp(), bytes(message.key), bytes(message.value)}};
}

std::vector<std::string> letter_record_columns() {
  return {"_kafka_partition", "_kafka_offset", "_kafka_timestamp", "key", "value"};
}

format::RowValue letter_row(const Message& message, int64_t era, const Error& error) {
  constexpr ptrdiff_t kErrorColumn = 3;
  format::RowValue row = letter_record(message);
  row.fields.emplace(row.fields.begin() + kErrorColumn, excerpt(error.message, 1000));
  row.fields.emplace_back(era);
  return row;
}

Task<Result<LettersAhead>> read_letters(Worker& worker, TopicState state) {
  const client::ScanOptions options{.columns = {"_kafka_partition", "_kafka_offset", "era"}};
  const auto scanner = co_await client::LogScanner::open(
      worker.connection(), {worker.pipeline().database, state.letter_table}, options, worker.deadline());
  if (!scanner.ok()) co_return retried(scanner.error());
  LettersAhead found;
  for (const auto& [bucket, start] : (*scanner)->positions()) found.incomplete = start.value > 0;
  const auto take = [&](const client::LogRows& batch) -> Status {
    for (const format::RowValue& row : STROM_TRY(batch.decode())) {
      const auto partition = row.fields[0].get<int32_t>();
      const auto offset = row.fields[1].get<int64_t>();
      if (static_cast<size_t>(partition) >= state.partitions.size()) continue;
      const PartitionState& own = state.partitions[partition];
      if (offset >= own.next && row.fields[2].get<int64_t>() == own.era) {
        found.places.emplace(partition, offset);
      } else {
        found.incomplete = false;  // An older one is still there.
      }
    }
    return {};
  };
  STROM_CO_TRY(co_await scan_to_end(worker, **scanner, take));
  co_return found;
}

}  // namespace strom::ingest::topic
