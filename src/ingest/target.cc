#include "ingest/target.h"

#include "base/logging.h"
#include "client/admin.h"
#include "format/key/key_encoder.h"
#include "ingest/target_indexes.h"
#include "model/schema_mapping.h"

namespace strom::ingest {

bool stops_table(ErrorCode code) {
  switch (code) {
    case client::kSourceTargetLost:
    case client::kSourceFenced:
    case ErrorCode::kBucketMaxNum:
    case ErrorCode::kCorruptRecord:
    case ErrorCode::kDatabaseNotExist:
    case ErrorCode::kDeletionDisabled:
    case ErrorCode::kInvalidAlterTable:
    case ErrorCode::kInvalidConfig:
    case ErrorCode::kInvalidTable:
    case ErrorCode::kInvalidTargetColumn:
    case ErrorCode::kLakeStorageNotConfigured:
    case ErrorCode::kLakeTableAlreadyExist:
    case ErrorCode::kNonPrimaryKeyTable:
    case ErrorCode::kRecordTooLarge:
    case ErrorCode::kTableAlreadyExist:
    case ErrorCode::kTableNotExist:
      return true;
    default:
      return false;
  }
}

std::string resync_command(const model::Pipeline& pipeline, std::string_view table) {
  return fmt::format("`strom ingest resync {} {}`", pipeline.name, table);
}

async::Task<Result<std::optional<model::TableInfo>>> find_target(Worker& worker, std::string table) {
  client::Admin admin(worker.connection());
  Result<model::TableInfo> found =
      co_await admin.table({worker.pipeline().database, std::move(table)}, worker.deadline());
  if (found.ok()) co_return std::optional(*std::move(found));
  if (found.code() != ErrorCode::kTableNotExist && found.code() != ErrorCode::kDatabaseNotExist)
    co_return found.error();
  co_return std::optional<model::TableInfo>();
}

namespace {

// Waits until the server that answers knows this schema of the table.
async::Task<Result<model::TableInfo>> await_target(Worker& worker, std::string table,
                                                   model::SchemaId schema) {
  const async::Deadline deadline = worker.deadline();
  while (!deadline.passed(worker.loop()) && !worker.stopping()) {
    std::optional<model::TableInfo> found = STROM_CO_TRY(co_await find_target(worker, table));
    if (found && found->schema_id >= schema) co_return *std::move(found);
    co_await worker.pause(Millis(50));
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new schema of table {}", table);
}

}  // namespace

model::LakeFormat target_lake_format(const Worker& worker) {
  const auto options = model::TableOptions::parse(worker.pipeline().table_properties);
  return options.ok() && options->lake_format ? *options->lake_format : worker.lake().default_format();
}

bool is_bucket_key_type(const model::DataType& type, model::LakeFormat format) {
  const auto row = model::DataType::row({{"key", type}});
  return format::KeyEncoder::make(format::bucket_key_encoding(format), row, {"key"}).ok();
}

model::TableDescriptor target_descriptor(const Worker& worker, model::Schema schema) {
  const model::Pipeline& pipeline = worker.pipeline();
  model::Distribution distribution{.bucket_count = pipeline.buckets};
  if (const std::vector<std::string>& key = schema.primary_key(); !key.empty()) {
    const auto usable = std::ranges::find_if(key, [&](const std::string& name) {
      return is_bucket_key_type(schema.find(name)->type, target_lake_format(worker));
    });
    distribution.bucket_keys = {usable == key.end() ? key.front() : *usable};
  }
  model::TableDescriptor descriptor{.schema = std::move(schema), .distribution = std::move(distribution)};
  for (const auto& [key, value] : pipeline.table_properties)
    (model::is_table_property(key) ? descriptor.properties : descriptor.custom_properties).set(key, value);
  keep_fitting_indexes(descriptor);
  return descriptor;
}

async::Task<Result<model::TableInfo>> create_target(Worker& worker, std::string table,
                                                    model::TableDescriptor descriptor) {
  const model::Pipeline& pipeline = worker.pipeline();
  client::Admin admin = worker.admin();
  STROM_CO_TRY(
      co_await admin.create_database(pipeline.database, {}, client::IfExists::kIgnore, worker.deadline()));
  STROM_CO_TRY(co_await admin.create_table_with_defaults({pipeline.database, table}, std::move(descriptor),
                                                         client::IfExists::kIgnore, worker.deadline()));
  co_return co_await await_target(worker, std::move(table), model::SchemaId(0));
}

async::Task<Result<model::TableInfo>> alter_target(Worker& worker, model::TableInfo table,
                                                   model::ColumnChanges changes) {
  if (changes.empty()) co_return table;
  client::Admin admin = worker.admin();
  // An explicit `false` is the user's decision, and makes the change fail.
  if (changes.drop.size() + changes.modify.size() > 0 &&
      !table.custom_properties.contains(model::kLayoutChangesKey)) {
    std::vector<client::PropertyChange> allow{{std::string(model::kLayoutChangesKey), "true"}};
    STROM_CO_TRY(co_await admin.alter_table(table.path, std::move(allow), worker.deadline()));
  }
  while (true) {
    const Status altered = co_await admin.alter_columns(table.path, changes, worker.deadline());
    if (altered.ok()) break;
    const model::TableInfo now = STROM_CO_TRY(co_await admin.table(table.path, worker.deadline()));
    if (now.schema_id != table.schema_id)
      co_return make_error(client::kSourceMustReplay, "table {} was altered concurrently", table.path);
    // A column cannot be dropped while an index uses it.
    if (altered.code() != ErrorCode::kInvalidAlterTable ||
        !model::allows_layout_changes(now.custom_properties))
      co_return altered.error();
    if (!STROM_CO_TRY(co_await drop_indexes_on(worker, now, changes.drop))) co_return altered.error();
  }
  log_info("ingest", "altered table pipeline={} table={} added={} modified={} dropped={} renamed={}",
           worker.pipeline().name, table.path, changes.add.size(), changes.modify.size(), changes.drop.size(),
           changes.rename.size());
  ++table.schema_id.value;
  co_return co_await await_target(worker, table.path.table, table.schema_id);
}

void widen(format::Value& value, const model::DataType& type) {
  using model::TypeRoot;
  if (value.is<int8_t>() && type.root != TypeRoot::kTinyInt)
    value = static_cast<int16_t>(value.get<int8_t>());
  if (value.is<int16_t>() && type.root != TypeRoot::kSmallInt) value = int32_t{value.get<int16_t>()};
  if (value.is<int32_t>() && type.root == TypeRoot::kBigInt) value = int64_t{value.get<int32_t>()};
  if (value.is<float>() && type.root == TypeRoot::kDouble) value = static_cast<double>(value.get<float>());
  if (value.is<format::Decimal>()) value.get<format::Decimal>().precision = type.precision;
}

async::Task<Result<bool>> Eraser::erase_some(Worker& worker, client::SourceWriter& writer,
                                             model::SourcePoint at) {
  const model::Schema& schema = writer.table().schema;
  if (!scanner_) {
    client::KvScanOptions options{.columns = schema.primary_key(), .page_bytes = 256 << 10, .at_once = 1};
    scanner_ = STROM_CO_TRY(co_await client::KvScanner::open(worker.connection(), writer.table().path,
                                                             std::move(options), worker.deadline()));
  }
  std::vector<size_t> key_columns;
  key_columns.reserve(schema.primary_key().size());
  for (const std::string& name : schema.primary_key()) key_columns.push_back(*schema.index_of(name));
  format::RowValue row{std::vector<format::Value>(schema.columns().size())};
  const auto pages = STROM_CO_TRY(co_await scanner_->poll(async::Deadline::after(worker.loop(), Millis(50))));
  for (const client::KvRows& page : pages) {
    std::vector<format::RowValue> keys = STROM_CO_TRY(page.decode());
    for (format::RowValue& key : keys) {
      for (size_t i = 0; i < key_columns.size(); ++i) row.fields[key_columns[i]] = std::move(key.fields[i]);
      if (writer.full()) STROM_CO_TRY(co_await writer.wait_for_room(worker.deadline()));
      STROM_CO_TRY(writer.erase(at, row));
    }
  }
  if (!scanner_->finished()) co_return false;
  co_await close();
  STROM_CO_TRY(co_await writer.flush(worker.deadline()));
  co_return true;
}

async::Task<void> Eraser::close() {
  if (scanner_) co_await scanner_->close();
  scanner_.reset();
}

}  // namespace strom::ingest
