#include "ingest/postgres/table_reader.h"

#include <algorithm>
#include <set>

#include "text/value_text.h"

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

// Returns a row of VALUES. PostgreSQL refuses the text of an array or of a date before the year 1.
std::string key_row(const format::RowValue& key, const SourceTable& table) {
  std::string row;
  for (size_t i = 0; i < key.fields.size(); ++i) {
    const format::Value& value = key.fields[i];
    row += i == 0 ? "(" : ", ";
    row += quote_text(value.is<std::string>() ? value.get<std::string>()
                      : value.is<Buffer>()    ? "\\x" + to_hex(value.get<Buffer>())
                                              : text::value_text(value, table.columns[i].type));
  }
  return row + ")";
}

}  // namespace

Status TableReader::select(const Relation& relation, const SourceTable& table, const std::string& clauses,
                           Millis lock_timeout, const RowReader& read) {
  std::string columns;
  for (const SourceColumn& column : table.columns)
    columns += (columns.empty() ? "" : ", ") + quote_name(column.name);
  // The lock precedes the snapshot, in which a table that is being rewritten would appear empty.
  const std::string sql = fmt::format(
      "SET LOCAL lock_timeout = {0}; SET LOCAL enable_sort = off; LOCK TABLE {1} IN ACCESS SHARE MODE; "
      "SELECT {2}::regclass::oid AS id; COPY (SELECT {3} FROM {1} {4}) TO STDOUT",
      lock_timeout.count(), relation.scope(), quote_text(relation.sql_name), columns, clauses);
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

Result<CopyPage> TableReader::read_page(const Relation& relation, const SourceTable& table,
                                        const std::vector<std::string>& after, size_t max_bytes) {
  if (!after.empty() && after.size() != relation.key.size())
    return make_error(kTableBroken, "the primary key has changed in the source");
  if (std::exchange(paged_table_, table.id) != table.id) page_rows_ = kFirstPageRows;
  CopyPage page;
  page.rows.reserve(page_rows_);
  page.last_key.resize(table.key.size());
  size_t bytes = 0;
  size_t received = 0;
  const std::string clauses = fmt::format("WHERE {} ORDER BY {} LIMIT {}", keys_after(relation, after),
                                          key_names(relation), page_rows_);
  const Status read =
      select(relation, table, clauses, kPageLockTimeout, [&](std::span<const Cell> cells, size_t text_bytes) {
        ++received;
        // These rows are far larger than those of the last page, so the next page reads the rest again.
        if (bytes > 2 * max_bytes) return;
        page.rows.push_back(decode_row(cells, table));
        bytes += decoded_bytes(page.rows.back(), text_bytes);
        for (size_t i = 0; i < table.key.size(); ++i) page.last_key[i] = cells[table.key[i]].text;
      });
  if (!read.ok()) return session_.lock_timed_out() ? Result<CopyPage>(CopyPage{}) : read.error();
  page.last = received < page_rows_ && received == page.rows.size();
  if (bytes > 0) page_rows_ = std::clamp<size_t>(page.rows.size() * max_bytes / bytes, 1, page_rows_ * 8);
  return page;
}

Result<std::optional<KeyValues>> TableReader::missing_keys(const Relation& relation, const SourceTable& table,
                                                           KeyValues keys) {
  if (keys.empty()) return std::optional(std::move(keys));
  std::vector<std::string> conditions;
  for (size_t i = 0; i < table.columns.size(); ++i) {
    const auto column =
        std::ranges::find(relation.key, quote_name(table.columns[i].name), &Relation::KeyColumn::name);
    if (column == relation.key.end())
      return make_error(kTableBroken, "the primary key has changed in the source");
    conditions.push_back(fmt::format("t.{} OPERATOR({}.=) k.column{}::{}", column->name,
                                     column->operator_schema, i + 1, column->type));
  }
  std::set<std::string> missing;
  for (const format::RowValue& key : keys) missing.insert(key_row(key, table));
  const std::string clauses = fmt::format("t WHERE EXISTS (SELECT FROM (VALUES {}) k WHERE {})",
                                          fmt::join(missing, ", "), fmt::join(conditions, " AND "));
  const Status read =
      select(relation, table, clauses, kPageLockTimeout, [&](std::span<const Cell> cells, size_t) {
        missing.erase(key_row(decode_row(cells, table).values, table));
      });
  if (!read.ok() && session_.lock_timed_out()) return std::optional<KeyValues>();
  if (!read.ok()) return read.error();
  std::erase_if(keys, [&](const format::RowValue& key) { return !missing.contains(key_row(key, table)); });
  return std::optional(std::move(keys));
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
  const std::vector<size_t> unchanged = std::exchange(event.row.unchanged, {});
  SourceTable wanted{.name = table.name, .id = table.id};
  for (const size_t column : unchanged) wanted.columns.push_back(table.columns[column]);
  STROM_TRY(await_visible(xid));
  return select(relation, wanted, fmt::format("WHERE {}", fmt::join(conditions, " AND ")), kRowLockTimeout,
                [&](std::span<const Cell> found, size_t) {
                  SourceRow row = decode_row(found, wanted);
                  for (size_t i = 0; i < unchanged.size(); ++i)
                    event.row.values.fields[unchanged[i]] = std::move(row.values.fields[i]);
                  for (InvalidValue& invalid : row.invalid)
                    event.row.invalid.push_back({unchanged[invalid.column], std::move(invalid.text)});
                });
}

}  // namespace strom::ingest::postgres
