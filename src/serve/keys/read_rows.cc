#include "serve/keys/read_rows.h"

#include "client/index_lookuper.h"

namespace strom::serve {

using async::Deadline;
using async::Task;
using format::RowValue;

namespace {

Task<Status> require_all_rows_on_servers(CachedTable& table, Deadline deadline) {
  std::string difference = STROM_CO_TRY(co_await table.lake_difference(deadline));
  if (difference.empty()) co_return Status();
  co_return Error{kDeclined, std::move(difference)};
}

size_t approximate_bytes(const std::vector<format::Value>& values) {
  size_t bytes = 0;
  for (const format::Value& value : values) {
    bytes += 8;
    if (const auto* text = value.get_if<std::string>()) bytes += text->size();
    if (const auto* binary = value.get_if<Buffer>()) bytes += binary->size();
    if (const auto* array = value.get_if<format::ArrayValue>()) bytes += approximate_bytes(array->elements);
    if (const auto* row = value.get_if<RowValue>()) bytes += approximate_bytes(row->fields);
    if (const auto* map = value.get_if<format::MapValue>())
      bytes += approximate_bytes(map->keys) + approximate_bytes(map->values);
  }
  return bytes;
}

// A worker reads only the first rows in the index's order, however many match.
Task<Status> require_few_entries(client::IndexLookuper& lookuper, const KeyPlan& plan,
                                 const std::vector<RowValue>& keys, Deadline deadline) {
  constexpr size_t kMaxSortedEntries = 256;
  client::IndexLookup probe = STROM_CO_TRY(lookuper.begin_range(
      keys, {.with_nulls = true}, std::nullopt, client::IndexProbe{.max_entries = kMaxSortedEntries}));
  while (!probe.done() && !probe.scanned()) STROM_CO_TRY(co_await lookuper.next(probe, deadline));
  if (!probe.scanned()) co_return Status();
  co_return make_error(kDeclined, "index {} has many more rows than the LIMIT needs", plan.index.name);
}

Task<Result<std::vector<RowValue>>> read_by_index(CachedTable& table, const KeyPlan& plan,
                                                  std::vector<RowValue> keys, Deadline deadline) {
  client::IndexLookuper& lookuper = table.index_lookuper(plan.index);
  if (plan.is_indexed_top) STROM_CO_TRY(co_await require_few_entries(lookuper, plan, keys, deadline));
  client::IndexLookup lookup = STROM_CO_TRY(lookuper.begin(keys));
  std::vector<RowValue> rows;
  size_t bytes = 0;
  while (!lookup.done()) {
    // Long scans belong in the workers' queue.
    if (lookup.scanned()) {
      co_return make_error(kDeclined, "index {} of {} is incomplete, or matches too many rows",
                           plan.index.name, table.info().path);
    }
    std::vector<RowValue> page = STROM_CO_TRY(co_await lookuper.next(lookup, deadline));
    for (RowValue& row : page) {
      bytes += approximate_bytes(row.fields);
      rows.push_back(std::move(row));
    }
    if (rows.size() > kMaxKeyRows || bytes > kMaxKeyRowBytes) {
      co_return make_error(ErrorCode::kRecordTooLarge, "index {} matches more than {} rows or {} bytes",
                           plan.index.name, kMaxKeyRows, kMaxKeyRowBytes);
    }
  }
  co_return rows;
}

}  // namespace

Task<Result<std::vector<RowValue>>> read_rows(CachedTable& table, const KeyPlan& plan,
                                              std::vector<RowValue> keys, Deadline deadline) {
  const model::TableInfo& info = table.info();
  const bool whole_keys = plan.access == KeyPlan::Access::kPrimaryKey;
  const bool has_lake = info.properties.contains(model::kLakeEnabledKey);
  // A worker warns of a disabled lake, whatever it finds.
  if (has_lake && (!whole_keys || !info.options.lake_enabled))
    STROM_CO_TRY(co_await require_all_rows_on_servers(table, deadline));
  if (has_lake && !table.lake_may_be_newer().has_value())
    STROM_CO_TRY(co_await table.load_lake_node(deadline));
  if (has_lake && table.lake_may_be_newer().value_or(true))
    co_return make_error(kDeclined, "the lake of {} may have changes that the servers have lost", info.path);
  if (keys.empty()) co_return std::vector<RowValue>();
  if (plan.access == KeyPlan::Access::kIndex)
    co_return co_await read_by_index(table, plan, std::move(keys), deadline);
  Result<client::Matches> matches = Error{};
  if (LocalLookuper* local = table.local_lookuper(); local != nullptr && whole_keys && keys.size() == 1)
    matches = co_await local->match(keys.front(), deadline);
  if (!matches.ok() && matches.code() != ErrorCode::kAuthorization) {
    client::Lookuper* lookuper = STROM_CO_TRY(table.lookuper());
    const client::MatchOptions options{
        .by_prefix = !whole_keys, .max_rows = kMaxKeyRows, .max_bytes = kMaxKeyRowBytes};
    matches = co_await lookuper->match(std::move(keys), options, deadline);
  }
  client::Matches found = STROM_CO_TRY(std::move(matches));
  if (found.has_newer_schema)
    co_return make_error(kTableAltered, "{} was altered during the query", info.path);
  // A stored row supersedes the lake's.
  if (has_lake && found.keys_without_rows > 0) {
    if (found.lacks_partition) table.forget_lake();
    STROM_CO_TRY(co_await require_all_rows_on_servers(table, deadline));
  }
  co_return std::move(found.rows);
}

}  // namespace strom::serve
