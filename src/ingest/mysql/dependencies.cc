#include "ingest/mysql/dependencies.h"

#include "base/display_text.h"
#include "base/strings.h"
#include "ingest/mysql/binlog_files.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kMaxCachedTraits = 10'000;

}  // namespace

void Dependencies::forget(const std::vector<SourceName>& tables) {
  cache_ = {};
  if (!tables.empty() && !tables.back().table.empty()) last_defined_ = tables.back();
}

// DDL is in the binlog before the catalog shows it. Opening one of its tables waits for its end.
Status Dependencies::await_ddl() {
  if (const auto name = std::exchange(last_defined_, std::nullopt)) STROM_TRY(is_hidden(*name));
  return {};
}

Result<bool> Dependencies::is_hidden(const SourceName& name) {
  const Status opened = connection_.with_fixed_definition(name, [] { return Status(); });
  // Another application's table may be unusable in many ways. Only a lost connection is an error here.
  if (opened.code() == ErrorCode::kNetwork) STROM_TRY(connection_.execute("DO 0"));
  return opened.code() == ErrorCode::kAuthorization;
}

Status Dependencies::load_keys() {
  if (cache_.has_keys) return {};
  STROM_TRY(await_ddl());
  std::set<std::string> other_databases;
  for (std::vector<std::string> conditions{scope_}; !conditions.empty();) {
    // A reading can miss a table that is being rebuilt.
    for (int reading = 0; reading < 2; ++reading) STROM_TRY(read_keys(conditions.back()));
    conditions.pop_back();
    for (const auto& [parent, constraints] : cache_.constraints) {
      if (!catalog_.covers(parent.schema) && other_databases.insert(parent.schema).second)
        conditions.push_back("TABLE_SCHEMA = " + string_literal(parent.schema));
    }
  }
  cache_.has_keys = true;
  return {};
}

Status Dependencies::read_keys(const std::string& condition) {
  const auto rows = STROM_TRY(connection_.query(
      fmt::format("SELECT TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, ORDINAL_POSITION, COLUMN_NAME, "
                  "REFERENCED_TABLE_SCHEMA, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME FROM "
                  "information_schema.KEY_COLUMN_USAGE WHERE {} ORDER BY ORDINAL_POSITION",
                  condition),
      8));
  for (const auto& row : rows) {
    const SourceName child = STROM_TRY(catalog_.normalize({row[0], row[1]}));
    cache_.listed.insert(child);
    if (row[6].empty()) continue;
    const SourceName parent = STROM_TRY(catalog_.normalize({row[5], row[6]}));
    ForeignKey& key = cache_.constraints[parent][{child, row[2]}];
    if (row[3] == "1") key = {child};
    key.columns.push_back(to_lower(row[4]));
    key.referenced.push_back(to_lower(row[7]));
  }
  return {};
}

// MariaDB's information_schema hides the actions from users who may only read.
Result<std::map<std::string, ForeignKeyActions>> Dependencies::actions_of(const SourceName& child) {
  if (const auto found = cache_.actions.find(child); found != cache_.actions.end()) return found->second;
  const auto row = connection_.query_one("SHOW CREATE TABLE " + quote_table(child), 2);
  if (row.code() == ErrorCode::kNetwork) return row.error();
  return cache_.actions[child] = parse_foreign_key_actions(row.ok() ? (*row)[1] : "");
}

Result<std::span<const ForeignKey>> Dependencies::cascading_keys(const SourceName& parent) {
  STROM_TRY(load_keys());
  const auto constraints = cache_.constraints.find(parent);
  if (constraints == cache_.constraints.end()) return std::span<const ForeignKey>();
  if (!cache_.cascading.contains(parent)) {
    std::vector<ForeignKey> keys;
    for (auto [id, key] : constraints->second) {
      key.actions = STROM_TRY(actions_of(key.child))[id.second];  // An unknown one has every action.
      if (key.actions.any()) keys.push_back(std::move(key));
    }
    cache_.cascading[parent] = std::move(keys);
  }
  return std::span<const ForeignKey>(cache_.cascading[parent]);
}

Result<std::optional<SourceName>> Dependencies::hidden_parent() {
  if (cache_.hidden_parent) return cache_.hidden_parent;
  STROM_TRY(load_keys());
  for (const auto& [parent, constraints] : cache_.constraints) {
    if (!cache_.listed.insert(parent).second || !STROM_TRY(is_hidden(parent))) continue;
    const auto targets =
        STROM_TRY(cascade_targets(catalog_, parent, {.deletes = true, .updates_any_column = true}));
    if (std::ranges::any_of(targets, [&](const SourceName& name) { return catalog_.selects(name); }))
      return cache_.hidden_parent = parent;
  }
  return cache_.hidden_parent;
}

Result<TableTraits> Dependencies::traits(const SourceName& name) {
  if (const auto found = cache_.traits.find(name); found != cache_.traits.end()) return found->second;
  // The name comes from a statement, and the server refuses to compare one that no table could have.
  const std::string text = name.to_string();
  if (!is_utf8(text) || std::ranges::any_of(text, [](unsigned char c) { return c >= 0xF0; }))
    return TableTraits();
  STROM_TRY(await_ddl());
  const auto counts = STROM_TRY(connection_.query_one(
      fmt::format(
          "SELECT (SELECT MIN(TABLE_TYPE = 'BASE TABLE') FROM information_schema.TABLES WHERE "
          "TABLE_SCHEMA = {0} AND TABLE_NAME = {1}), (SELECT COUNT(*) FROM information_schema.TRIGGERS "
          "WHERE EVENT_OBJECT_SCHEMA = {0} AND EVENT_OBJECT_TABLE = {1})",
          string_literal(name.schema), string_literal(name.table)),
      2));
  TableTraits traits{.may_be_view = counts[0] != "1"};
  if (!traits.may_be_view && counts[1] == "0") traits.may_have_triggers = !STROM_TRY(sees_triggers(name));
  read_at_ = STROM_TRY(BinlogStatus::read(connection_)).end;
  if (cache_.traits.size() >= kMaxCachedTraits) cache_.traits.clear();
  return cache_.traits[name] = traits;
}

// The catalog lists a table's triggers only to a user with the privilege TRIGGER. Roles are not considered.
Result<bool> Dependencies::sees_triggers(const SourceName& name) {
  const std::string user = STROM_TRY(connection_.query_one("SELECT CURRENT_USER()", 1))[0];
  const size_t at = user.rfind('@');
  const std::string grantee = fmt::format("'{}'@'{}'", user.substr(0, at), user.substr(at + 1));
  const std::string granted =
      "PRIVILEGES WHERE PRIVILEGE_TYPE = 'TRIGGER' AND GRANTEE = " + string_literal(grantee, "binary");
  const auto rows = STROM_TRY(connection_.query(
      fmt::format("SELECT 1 FROM information_schema.USER_{0} AND NOT {1} UNION "
                  "SELECT 1 FROM information_schema.SCHEMA_{0} AND TABLE_SCHEMA = {2} UNION "
                  "SELECT 1 FROM information_schema.TABLE_{0} AND TABLE_SCHEMA = {2} AND TABLE_NAME = {3}",
                  granted, connection_.is_mariadb() ? "FALSE" : "@@global.partial_revokes",
                  string_literal(name.schema, "binary"), string_literal(name.table, "binary")),
      1));
  return !rows.empty();
}

}  // namespace strom::ingest::mysql
