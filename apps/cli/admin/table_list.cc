#include "cli/admin/table_list.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/admin/health_report.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"
#include "client/own_rights.h"
#include "json/object.h"
#include "text/abridged_list.h"

namespace strom::app {

using async::Deadline;
using client::Admin;

namespace {

Result<std::vector<std::string>> visible_database_names(Session& session) {
  return session.run([&](Deadline until) { return client::visible_databases(session.connection(), until); });
}

Result<std::vector<std::string>> table_names_in(const std::string& database, Session& session) {
  return session.ask(&Admin::list_tables, database);
}

Json listed_table_json(const model::TablePath& path) {
  return {{"database", path.database}, {"table", path.table}};
}

// Each entry is an object. It has only the names if the servers lack the status API.
Result<std::vector<Json>> listed_tables(Session& session) {
  const auto tables =
      ask_status(session, [](client::StatusClient& status, Deadline until) { return status.tables(until); });
  std::vector<Json> entries;
  if (tables.code() == ErrorCode::kUnsupportedVersion) {
    const auto paths = STROM_TRY(visible_table_paths(session));
    for (const model::TablePath& path : paths) entries.push_back(listed_table_json(path));
    return entries;
  }
  if (!tables.ok()) return tables.error();
  for (const client::TableStatus& table : *tables) {
    Json entry = listed_table_json(table.path);
    entry["type"] = table.has_primary_key ? "primary-key" : "log";
    entry["rows"] = table.usage.is_counted ? Json(table.usage.rows) : Json();
    entry["local_bytes"] = table.usage.local_log_bytes + table.usage.kv_bytes;
    entry["remote_bytes"] = table.usage.remote_log_bytes;
    entries.push_back(std::move(entry));
  }
  return entries;
}

std::string listed_table_cell(const Json& entry, const char* key) {
  return entry.contains(key) && !entry[key].is_null() ? json::unquoted(entry[key]) : "-";
}

std::string listed_table_name(const Json& entry) {
  return listed_table_cell(entry, "database") + "." + listed_table_cell(entry, "table");
}

}  // namespace

Result<std::vector<model::TablePath>> visible_table_paths(Session& session) {
  const auto databases = STROM_TRY(visible_database_names(session));
  std::vector<model::TablePath> paths;
  for (const std::string& database : databases) {
    const auto names = table_names_in(database, session);
    if (names.code() == ErrorCode::kDatabaseNotExist) continue;  // It was dropped in the meantime.
    if (!names.ok()) return names.error();
    for (const std::string& name : *names) paths.push_back({database, name});
  }
  return paths;
}

Status print_table_names(Output output, const std::string& database, Session& session) {
  const auto names = STROM_TRY(table_names_in(database.empty() ? "fluss" : database, session));
  STROM_TRY(print_names(output, names));
  if (!database.empty()) return {};
  auto others = visible_database_names(session);
  if (!others.ok()) return {};
  std::erase(*others, "fluss");
  if (others->empty()) return {};
  fmt::print(stderr, "note: only the database fluss is listed; --all includes {}\n",
             text::abridged_list(*others));
  return {};
}

Status print_all_tables(Output output, Session& session) {
  auto entries = STROM_TRY(listed_tables(session));
  std::ranges::sort(entries, {}, listed_table_name);
  if (output == Output::kJson) return print_json(Json(entries));
  TextTable text({"table", "type", "rows", "local bytes", "remote bytes"});
  for (const Json& entry : entries) {
    text.add({listed_table_name(entry), listed_table_cell(entry, "type"), listed_table_cell(entry, "rows"),
              listed_table_cell(entry, "local_bytes"), listed_table_cell(entry, "remote_bytes")});
  }
  return write_out(stdout, text.take({false, false, true, true, true}));
}

}  // namespace strom::app
