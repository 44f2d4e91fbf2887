#include "cli/admin/table_info.h"

#include <fmt/format.h>

#include "base/display_text.h"
#include "base/quantity.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"
#include "client/index_status.h"
#include "model/mirror.h"

namespace strom::app {

namespace {

Json column_json(const model::Column& column) {
  Json json{{"name", column.name}, {"type", column.type.to_string()}};
  if (column.comment) json["comment"] = *column.comment;
  if (column.agg_function) json["aggregate"] = column.agg_function->type;
  return json;
}

Json table_json(const model::TableInfo& table) {
  Json columns = Json::array();
  for (const model::Column& column : table.schema.columns()) columns.push_back(column_json(column));
  return {{"database", table.path.database},
          {"table", table.path.table},
          {"id", table.table_id.value},
          {"schema_id", table.schema_id.value},
          {"comment", table.comment ? Json(*table.comment) : Json()},
          {"columns", std::move(columns)},
          {"primary_key", table.schema.primary_key()},
          {"auto_increment", table.schema.auto_increment_columns()},
          {"partition_keys", table.partition_keys},
          {"bucket_keys", table.bucket_keys},
          {"bucket_count", table.bucket_count},
          {"bucket_count_epoch", table.bucket_count_epoch},
          {"properties", json_of(table.properties)},
          {"custom_properties", json_of(table.custom_properties)},
          {"created", time_text(table.created)},
          {"modified", time_text(table.modified)}};
}

// Lists every limit after which the servers delete the table's data, including the defaults.
std::string retention_text(const model::TableInfo& table) {
  const model::TableOptions& options = table.options;
  const bool expires =
      options.topic.deletes && options.log_ttl > Millis(0) && options.log_local_ttl != Millis(0);
  std::string text = table.has_primary_key() ? "changelog " : "log ";
  text += expires ? format_duration(options.log_ttl) : "without an age limit";
  if (expires && !table.properties.contains(model::kLogTtlKey)) text += " (default)";
  if (options.topic.deletes && options.topic.retention_bytes >= 0)
    text += fmt::format(", {} per bucket", format_memory_size(options.topic.retention_bytes));
  if (options.topic.compacts) text += ", compacted";
  if (options.kv_ttl) text += "; rows " + format_duration(*options.kv_ttl);
  if (table.is_auto_partitioned() && options.auto_partition.num_retention >= 0)
    text += fmt::format("; partitions of {} past time units", options.auto_partition.num_retention);
  return text;
}

Json index_status_json(const client::IndexStatus& status) {
  return {{"name", status.index.name},       {"columns", status.index.column_names()},
          {"ordered", status.index.ordered}, {"complete", status.is_complete()},
          {"buckets", status.buckets},       {"complete_buckets", status.complete_buckets},
          {"bytes", status.bytes},           {"error", status.error.empty() ? Json() : Json(status.error)}};
}

std::string index_status_text(const client::IndexStatus& status) {
  std::string text =
      fmt::format("{} ({}), {}complete", status.index.name, fmt::join(status.index.column_names(), ", "),
                  status.index.ordered ? "ordered, " : "");
  if (!status.is_complete())
    text += fmt::format(" in {} of {} buckets", status.complete_buckets, status.buckets);
  if (!status.error.empty()) text += "; rebuilding: " + status.error;
  return text;
}

}  // namespace

Status print_table(Output output, const model::TableInfo& table, Session& session) {
  const std::vector<client::IndexStatus> indexes = STROM_TRY(session.run([&](async::Deadline until) {
    return client::index_status(session.connection(), table, std::nullopt, until);
  }));
  const std::optional<model::MirrorMark> mirror = model::mirror_of(table.properties);
  if (output == Output::kJson) {
    Json json = table_json(table);
    if (mirror) json["mirror"] = mirror->pipeline;
    for (const client::IndexStatus& index : indexes) json["indexes"].push_back(index_status_json(index));
    return print_json(json);
  }
  std::string text = fmt::format("table        {}\n", table.path);
  const auto line = [&text](std::string_view name, std::string_view value) {
    text += fmt::format("{:<12} {}\n", name, printable(value));
  };
  const auto list = [](const std::vector<std::string>& names) {
    return fmt::format("{}", fmt::join(names, ", "));
  };
  if (table.comment) line("comment", *table.comment);
  if (mirror) {
    line("mirror", fmt::format("read-only target of pipeline {0}, until `strom ingest promote {0} {1}`",
                               mirror->pipeline, table.path));
  }
  line("id", fmt::format("{}, schema {}", table.table_id, table.schema_id));
  line("created", time_text(table.created));
  line("modified", time_text(table.modified));
  if (table.has_primary_key()) line("primary key", list(table.schema.primary_key()));
  for (const client::IndexStatus& index : indexes) line("index", index_status_text(index));
  if (!table.schema.auto_increment_columns().empty()) {
    line("auto increment", list(table.schema.auto_increment_columns()));
  }
  for (const model::Column& column : table.schema.columns()) {
    if (column.agg_function) line("aggregate", fmt::format("{}={}", column.name, column.agg_function->type));
  }
  if (table.is_partitioned()) line("partitions", "by " + list(table.partition_keys));
  line("buckets", std::to_string(table.bucket_count) +
                      (table.has_bucket_key() ? " by " + list(table.bucket_keys) : "") +
                      (table.is_rescaled() ? " in new partitions; the table was rescaled" : ""));
  line("retention", retention_text(table));
  for (const auto* properties : {&table.properties, &table.custom_properties}) {
    for (const auto& [key, value] : *properties) line("property", fmt::format("{}={}", key, value));
  }
  TextTable columns({"column", "type", "comment"});
  for (const model::Column& column : table.schema.columns()) {
    columns.add({column.name, column.type.to_string(), column.comment.value_or("")});
  }
  return write_out(stdout, text + '\n' + columns.take());
}

}  // namespace strom::app
