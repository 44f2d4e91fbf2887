#include "ingest/postgres/table_reader.h"

#include <algorithm>
#include <unordered_set>

namespace strom::ingest::postgres {

namespace {

constexpr size_t kFirstPageRows = 64;
constexpr Millis kPageLockTimeout{100};
constexpr Millis kRowLockTimeout{60'000};

std::string key_literal(const Relation::KeyColumn& column, std::string_view value) {
  return fmt::format("{}::{}", quote_text(value), column.type);
}

std::string compare_key(const Relation::KeyColumn& column, std::string_view operation,
                        std::string_view value) {
  return fmt::format("{} OPERATOR({}.{}) {}", column.name, column.operator_schema, operation,
                     key_literal(column, value));
}

std::string key_names(const Relation& relation) {
  std::string names;
  for (const Relation::KeyColumn& column : relation.key) names += (names.empty() ? "" : ", ") + column.name;
  return names;
}

std::string keys_after(const Relation& relation, const std::vector<std::string>& after) {
  if (after.empty()) return "true";
  const std::vector<Relation::KeyColumn>& key = relation.key;
  if (std::ranges::count(key, "pg_catalog", &Relation::KeyColumn::operator_schema) == std::ssize(key)) {
    std::string values;
    for (size_t i = 0; i < key.size(); ++i) values += (i == 0 ? "" : ", ") + key_literal(key[i], after[i]);
    return fmt::format("({}) > ({})", key_names(relation), values);
  }
  // A row comparison would compare an extension's type, such as citext, in another order than ORDER BY does.
  std::string condition = compare_key(key.back(), ">", after.back());
  for (size_t i = key.size() - 1; i-- > 0;)
    condition = fmt::format("{} AND ({} OR {})", compare_key(key[i], ">=", after[i]),
                            compare_key(key[i], ">", after[i]), condition);
  return condition;
}

std::string joined_key(const format::RowValue& key, const SourceTable& table) {
  std::string joined;
  for (size_t i = 0; i < key.fields.size(); ++i) {
    if (!key.fields[i].is_null()) joined += input_text(key.fields[i], table.columns[i].type);
    joined += '\0';
  }
  return joined;
}

// Returns a query for the keys that equal one of `keys` by their types' operators. With `as_text` it compares
// the text of string columns instead, which needs no cast, but uses no index.
Result<std::string> lookup_sql(const Relation& relation, const SourceTable& table, const KeyValues& keys,
                               bool as_text) {
  const bool uses_index = relation.key_is_indexed && !as_text;
  std::vector<std::string> arrays;
  std::vector<std::string> names;
  std::vector<std::string> conditions;
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const model::DataType& type = table.columns[i].type;
    const auto column =
        std::ranges::find(relation.key, quote_name(table.columns[i].name), &Relation::KeyColumn::name);
    if (column == relation.key.end())
      return make_error(kTableBroken, "the primary key has changed in the source");
    std::string array = "{";
    for (const format::RowValue& key : keys) append_element(array, input_text(key.fields[i], type));
    array += '}';
    array = quote_text(array);
    const std::string equals = fmt::format("t.{} OPERATOR({}.=)", column->name, column->operator_schema);
    // This is one ordered scan of the index. The subquery keeps the planner from estimating each element.
    if (uses_index && table.columns.size() == 1 && !type.is_nested() && !relation.footprint.partitioned)
      return relation.select_sql(
          table, fmt::format("{0} ANY ((SELECT {1}::{2}[])::{2}[])", equals, array, column->type));
    arrays.push_back(array + "::text[]");
    names.push_back(fmt::format("c{}", i));
    conditions.push_back(as_text && type.root == model::TypeRoot::kString
                             ? fmt::format("concat(t.{}) = k.c{}", column->name, i)
                             : fmt::format("{} k.c{}::{}", equals, i, column->type));
  }
  const std::string wanted = fmt::format("unnest({}) k({})", fmt::join(arrays, ", "), fmt::join(names, ", "));
  const std::string matches = fmt::to_string(fmt::join(conditions, " AND "));
  // OFFSET keeps the planner from joining with the whole table.
  return uses_index
             ? fmt::format("SELECT f.* FROM {}, LATERAL ({} OFFSET 0) f", wanted,
                           relation.select_sql(table, matches))
             : relation.select_sql(table, fmt::format("EXISTS (SELECT FROM {} WHERE {})", wanted, matches));
}

}  // namespace

Status TableReader::select(const Relation& relation, const SourceTable& table, const std::string& query,
                           Millis lock_timeout, const RowReader& read) {
  // The first SELECT locks the table before the COPY takes its snapshot, in which a table that is being
  // rewritten would appear empty. LOCK TABLE would need the privilege to read all columns.
  const std::string sql = fmt::format(
      "SET LOCAL lock_timeout = {0}; SET LOCAL enable_sort = {1}; SET LOCAL enable_seqscan = {1}; "
      "SELECT FROM {2} LIMIT 0; SELECT {3}::regclass::oid AS id; COPY ({4}) TO STDOUT",
      lock_timeout.count(), !relation.key_is_indexed, relation.scope(), quote_text(relation.sql_name), query);
  std::vector<Cell> cells;
  bool malformed = false;
  const Result<std::vector<Record>> locked = session_.query(sql, [&](std::span<char> line) {
    split_copy_line(line, cells);
    malformed = malformed || cells.size() != table.columns.size();
    if (!malformed) read(cells, line.size());
  });
  if (!locked.ok())
    return session_.query_was_invalid() ? Error{kTableBroken, locked.error().message} : locked.error();
  if (malformed || locked->empty() || locked->front().text("id") != table.id)
    return make_error(kTableBroken, "the source table was replaced by another of the same name");
  return {};
}

// The bounds let the planner skip the other partitions, and need no privilege on these.
Result<std::string> TableReader::partition_condition(const std::vector<uint32_t>& partitions) {
  if (partitions.empty()) return std::string("true");
  const Record bounds =
      STROM_TRY(session_.query_one(fmt::format(R"(
      SET LOCAL lock_timeout = {};
      SELECT string_agg(concat('(', coalesce(pg_get_partition_constraintdef(id), 'true'), ')'), ' OR ') AS sql
      FROM unnest('{{{}}}'::oid[]) id)",
                                               kPageLockTimeout.count(), fmt::join(partitions, ","))));
  return bounds.text("sql");
}

// The pages would skip a row with such a key.
Status TableReader::check_no_null_key(const Relation& relation, const SourceTable& table) {
  std::string has_null = "false";
  for (const Relation::KeyColumn& column : relation.key)
    has_null += fmt::format(" OR {} IS NULL", column.name);
  bool found = false;
  STROM_TRY(select(relation, table, relation.select_sql(table, has_null) + " LIMIT 1", kPageLockTimeout,
                   [&](std::span<const Cell>, size_t) { found = true; }));
  if (!found) return {};
  return make_error(kTableBroken, "a row has a null in the key ({}) that --key names; correct the row",
                    key_names(relation));
}

Status TableReader::fill_page(const Relation& relation, const SourceTable& table,
                              const std::vector<std::string>& after, size_t max_bytes, CopyPage& page) {
  if (after.empty() && relation.key_is_nullable) STROM_TRY(check_no_null_key(relation, table));
  const std::string partitions = STROM_TRY(partition_condition(table.only_partitions));
  size_t& rows = page_rows_.try_emplace(table.id, kFirstPageRows).first->second;
  const std::string query = fmt::format(
      "{} ORDER BY {} LIMIT {}",
      relation.select_sql(table, fmt::format("({}) AND {}", partitions, keys_after(relation, after))),
      key_names(relation), rows);
  page.rows.reserve(rows);
  page.last_key.resize(table.key.size());
  size_t bytes = 0;
  size_t received = 0;
  bool duplicate = false;
  STROM_TRY(
      select(relation, table, query, kPageLockTimeout, [&](std::span<const Cell> cells, size_t text_bytes) {
        ++received;
        // These rows are far larger than those of the last page, so the next page reads the rest again.
        if (bytes > 2 * max_bytes) return;
        bool same_key = !relation.key_is_enforced && !page.rows.empty();
        page.rows.push_back(decode_row(cells, table));
        bytes += decoded_bytes(page.rows.back(), text_bytes);
        for (size_t i = 0; i < table.key.size(); ++i) {
          same_key = same_key && page.last_key[i] == cells[table.key[i]].text;
          page.last_key[i] = cells[table.key[i]].text;
        }
        duplicate = duplicate || same_key;
      }));
  page.last = received < rows && received == page.rows.size();
  if (bytes > 0) rows = std::clamp<size_t>(page.rows.size() * max_bytes / bytes, 1, rows * 8);
  if (page.last) page_rows_.erase(table.id);
  if (!page.last && !relation.key_is_enforced) {
    // The next page would skip a second row with the last key.
    std::string is_last = "true";
    for (size_t i = 0; i < table.key.size(); ++i)
      is_last += " AND " + compare_key(relation.key[i], "=", page.last_key[i]);
    STROM_TRY(select(relation, table, relation.select_sql(table, is_last) + " OFFSET 1 LIMIT 1",
                     kPageLockTimeout, [&](std::span<const Cell>, size_t) { duplicate = true; }));
  }
  if (!duplicate) return {};
  return make_error(kTableBroken, "several rows share the key ({}) that --key names; correct the rows",
                    key_names(relation));
}

Result<CopyPage> TableReader::read_page(const Relation& relation, const SourceTable& table,
                                        const std::vector<std::string>& after, size_t max_bytes) {
  if (table.key.size() != relation.key.size() || (!after.empty() && after.size() != relation.key.size()))
    return make_error(kTableBroken, "the primary key has changed in the source");
  CopyPage page;
  const Status read = fill_page(relation, table, after, max_bytes, page);
  if (read.ok()) return page;
  return session_.lock_timed_out() ? Result<CopyPage>(CopyPage{}) : read.error();
}

Result<std::optional<KeyValues>> TableReader::missing_keys(const Relation& relation, const SourceTable& table,
                                                           const KeyValues& keys) {
  if (keys.empty()) return std::optional(keys);
  std::unordered_set<std::string> found(keys.size());
  const auto look_up = [&](bool as_text) -> Status {
    const std::string query = STROM_TRY(lookup_sql(relation, table, keys, as_text));
    return select(relation, table, query, kPageLockTimeout, [&](std::span<const Cell> cells, size_t) {
      found.insert(joined_key(decode_row(cells, table).values, table));
    });
  };
  Status read = look_up(false);
  // The target can have a key that its type no longer accepts, such as the old label of an enum.
  if (!read.ok() && session_.value_was_invalid()) read = look_up(true);
  if (!read.ok() && session_.lock_timed_out()) return std::optional<KeyValues>();
  if (!read.ok()) return read.error();
  KeyValues missing;
  for (const format::RowValue& key : keys) {
    if (!found.contains(joined_key(key, table))) missing.push_back(key);
  }
  return std::optional(std::move(missing));
}

// The stream has a commit before queries see it, and long before if it waits for a synchronous standby.
Status TableReader::await_visible(uint32_t xid) {
  constexpr int kAttempts = 3000;
  const std::string sql =
      fmt::format("SELECT pg_sleep(0.02) FROM pg_locks WHERE transactionid = '{}' LIMIT 1", xid);
  for (int attempt = 0; visible_xid_ != xid; ++attempt) {
    if (attempt == kAttempts) {
      return make_error(
          ErrorCode::kRequestTimeOut,
          "timed out waiting for transaction {} to become visible; check PostgreSQL's synchronous standbys",
          xid);
    }
    if (STROM_TRY(session_.query(sql)).empty()) visible_xid_ = xid;
  }
  return {};
}

Status TableReader::complete_row(const Relation& relation, uint32_t xid, std::span<const Cell> cells,
                                 SourceEvent& event) {
  const SourceTable& table = *event.table;
  std::vector<std::string> conditions;
  for (size_t i = 0; i < cells.size(); ++i) {
    const auto column =
        std::ranges::find(relation.key, quote_name(table.columns[i].name), &Relation::KeyColumn::name);
    if (column != relation.key.end()) conditions.push_back(compare_key(*column, "=", cells[i].text));
  }
  if (conditions.empty() || conditions.size() != relation.key.size())
    return make_error(kTableBroken, "the primary key has changed in the source");
  std::vector<size_t> unchanged;
  SourceTable wanted{.name = table.name, .id = table.id};
  Status complete;
  for (const size_t index : event.row.unchanged) {
    const SourceColumn& column = table.columns[index];
    if (std::ranges::count(relation.excluded_columns, column.name) > 0) continue;
    const auto now = std::ranges::find(relation.table.columns, column.name, &SourceColumn::name);
    if (now == relation.table.columns.end() || now->type != column.type) {
      complete = make_error(kTableBroken, "column '{}' has changed in the source", column.name);
      continue;
    }
    unchanged.push_back(index);
    wanted.columns.push_back(column);
  }
  if (unchanged.empty()) return complete;
  STROM_TRY(await_visible(xid));
  const std::string query = relation.select_sql(wanted, fmt::to_string(fmt::join(conditions, " AND ")));
  STROM_TRY(select(relation, wanted, query, kRowLockTimeout, [&](std::span<const Cell> found, size_t) {
    SourceRow row = decode_row(found, wanted);
    for (size_t i = 0; i < unchanged.size(); ++i)
      event.row.values.fields[unchanged[i]] = std::move(row.values.fields[i]);
    for (InvalidValue& invalid : row.invalid)
      event.row.invalid.push_back({unchanged[invalid.column], std::move(invalid.text)});
  }));
  return complete;
}

}  // namespace strom::ingest::postgres
