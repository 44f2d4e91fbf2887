#include "strom/dump/row_reader.h"

#include <filesystem>

#include "format/arrow/reader.h"
#include "format/kv_batch.h"
#include "format/log_batch_records.h"
#include "format/row/row_codec.h"
#include "kafka/arrow_batches.h"
#include "kv/store.h"
#include "metastore/embedded.h"
#include "model/node_paths.h"
#include "model/registration.h"
#include "model/topic.h"
#include "text/json_value.h"

namespace strom::app::dump {

namespace local_paths = model::local_paths;
namespace node_paths = model::node_paths;

namespace {

constexpr std::string_view kGiveSchema =
    "specify the table's JSON schema with --schema and its log format with --log-format, or use "
    "--live-schema";

// The bucket of a file, and the metadata store of its data directory, if that has one.
struct Place {
  local_paths::BucketDir bucket;
  std::string store;
};

// The path is DATA/[orphaned.logs/DAY/[copy.N/]]DATABASE/TABLE-ID/[PARTITION-pID/]log-BUCKET/FILE, or that of
// a kv-BUCKET, or of a directory in one.
std::optional<Place> find_place(const Source& source) {
  std::error_code ignored;
  std::filesystem::path log = std::filesystem::absolute(source.path, ignored).lexically_normal();
  if (!log.filename().string().starts_with("kv-")) log = log.parent_path();
  std::filesystem::path data = log.parent_path().parent_path();
  for (int level = 0; level < 2; ++level) {
    data = data.parent_path();
    const auto bucket = local_paths::parse_bucket_dir(log.lexically_relative(data).string());
    if (!bucket) continue;
    const std::string root = data.string().substr(0, data.string().rfind(local_paths::kOrphanedLogs));
    const std::string store = async::join_path(root, local_paths::kMetadataStore);
    return Place{*bucket, source.disk.exists(store) ? store : ""};
  }
  return std::nullopt;
}

Json json_of_record(model::Offset offset, format::ChangeType change, Json row) {
  return {{"offset", offset.value}, {"change", short_name(change)}, {"row", std::move(row)}};
}

Result<std::vector<Json>> arrow_rows(const format::LogBatchView& batch, const model::DataType& type) {
  const format::ArrowRecords records = STROM_TRY(batch.arrow_records());
  const auto rows = STROM_TRY(format::arrow::read_rows(records.message, type));
  std::vector<Json> found;
  for (size_t i = 0; i < rows.size(); ++i) {
    const auto change = format::change_type_of(i < records.change_types.size() ? records.change_types[i] : 0);
    if (!change) return make_error(ErrorCode::kCorruptRecord, "record {} has an unknown change type", i);
    found.push_back(json_of_record(batch.base_offset() + static_cast<int64_t>(i), *change,
                                   text::json_of(format::Value(rows[i]), type)));
  }
  return found;
}

Result<std::vector<Json>> topic_rows(const format::LogBatchView& stored) {
  const model::DataType type = model::topic_schema().row_type();
  std::vector<Json> found;
  const format::ConvertedBatches converted = STROM_TRY(kafka::to_arrow(stored.bytes(), {}));
  for (const Slice& part : converted.parts) {
    const format::LogBatchView batch = STROM_TRY(format::LogBatchView::parse(part.view()));
    if (!batch.header().is_empty())
      std::ranges::move(STROM_TRY(arrow_rows(batch, type)), std::back_inserter(found));
  }
  if (converted.stopped_at)
    return make_error(ErrorCode::kCorruptRecord, "the records from offset {} on are corrupt",
                      *converted.stopped_at);
  return found;
}

Result<std::vector<Json>> encoded_rows(const format::LogBatchView& batch, const model::DataType& type,
                                       format::RowFormat format) {
  std::vector<Json> found;
  format::RowRecordIterator records(batch.records(), batch.record_count());
  while (STROM_TRY(records.next())) {
    format::RowValue row = STROM_TRY(decode_row(format, type, records.record().row));
    found.push_back(json_of_record(batch.base_offset() + static_cast<int64_t>(found.size()),
                                   records.record().change,
                                   text::json_of(format::Value(std::move(row)), type)));
  }
  return found;
}

}  // namespace

Result<RowReader> RowReader::make(const Source& source, const RowOptions& options) {
  RowReader reader;
  if (!options.schema_file.empty()) {
    const Buffer json = STROM_TRY(source.disk.read_file(options.schema_file));
    auto schema = model::Schema::parse_json(as_text(json));
    if (!schema.ok()) {
      return make_error(ErrorCode::kInvalidConfig, "invalid schema in {}: {}", options.schema_file,
                        schema.error().message);
    }
    reader.given_ = schema->row_type();
    reader.format_ = options.log_format.value_or(model::LogFormat::kArrow);
    return reader;
  }
  const auto place = find_place(source);
  if (place && options.live_schema) {
    STROM_TRY(reader.ask_servers(options.server, place->bucket));
    return reader;
  }
  if (!place || place->store.empty()) {
    return make_error(ErrorCode::kInvalidConfig, "{} is not in a data directory with a metadata store: {}",
                      source.path, kGiveSchema);
  }
  const auto nodes = STROM_TRY(metastore::read_embedded(place->store));
  const auto table = nodes.find(node_paths::table(place->bucket.path.path));
  if (table == nodes.end()) {
    return make_error(ErrorCode::kInvalidConfig, "{} has no table {}, which may have been dropped: {}",
                      place->store, place->bucket.path.path, kGiveSchema);
  }
  const auto registration = STROM_TRY(model::TableRegistration::parse_json(as_text(table->second.data)));
  reader.table_ = STROM_TRY(model::TableOptions::parse(registration.properties));
  reader.format_ = options.log_format.value_or(reader.table_.log_format);
  for (const auto& [path, node] : nodes) {
    const auto schema = node_paths::parse_schema(path);
    if (!schema || schema->path != place->bucket.path.path) continue;
    reader.row_types_[schema->id] = STROM_TRY(model::Schema::parse_json(as_text(node.data))).row_type();
  }
  return reader;
}

Status RowReader::ask_servers(const ServerArguments& servers, const local_paths::BucketDir& bucket) {
  const auto session = STROM_TRY(open_session(servers));
  const model::TableInfo table = STROM_TRY(admin::table_of(*session, bucket.path.path));
  if (table.table_id != bucket.bucket.table) {
    return make_error(ErrorCode::kInvalidConfig,
                      "table {} has the ID {}, expected {}: specify the dropped table's schema with --schema",
                      table.path, table.table_id, bucket.bucket.table);
  }
  table_ = table.options;
  format_ = table_.log_format;
  for (model::SchemaId id(1); id <= table.schema_id; id = id.next())
    row_types_[id] = STROM_TRY(session->ask(&client::Admin::schema, table.path, id)).schema.row_type();
  return {};
}

Result<Json> RowReader::stored_row(ByteView value) const {
  if (table_.kv_value_layout == model::kTaggedValueLayout)
    value = value.subspan(std::min(value.size(), kv::kValueTagSize));
  const format::KvValue stored = STROM_TRY(format::KvValue::parse(value));
  const model::DataType& type = *STROM_TRY(row_type(stored.schema));
  format::RowValue row = STROM_TRY(decode_row(format::row_format(table_.kv_format), type, stored.row));
  return text::json_of(format::Value(std::move(row)), type);
}

Result<const model::DataType*> RowReader::row_type(model::SchemaId schema) const {
  if (given_) return &*given_;
  const auto found = row_types_.find(schema);
  if (found != row_types_.end()) return &found->second;
  return make_error(ErrorCode::kCorruptRecord, "the table has no schema {}", schema);
}

Result<std::vector<Json>> RowReader::rows(ByteView bytes) const {
  const format::LogBatchView batch = STROM_TRY(format::LogBatchView::parse(bytes));
  if (batch.header().is_empty()) return std::vector<Json>();
  if (batch.schema() == model::kKafkaSchema) return topic_rows(batch);
  const model::DataType& type = *STROM_TRY(row_type(batch.schema()));
  switch (format_) {
    case model::LogFormat::kArrow:
      return arrow_rows(batch, type);
    case model::LogFormat::kIndexed:
      return encoded_rows(batch, type, format::RowFormat::kIndexed);
    case model::LogFormat::kCompacted:
      return encoded_rows(batch, type, format::RowFormat::kCompacted);
  }
  STROM_CHECK(false, "log format {}", static_cast<int>(format_));
}

}  // namespace strom::app::dump
