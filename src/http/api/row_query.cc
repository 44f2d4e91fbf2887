#include "http/api/row_query.h"

#include <fmt/ranges.h>

#include "client/table_keys.h"
#include "text/condition.h"
#include "text/value_text.h"

namespace strom::http {

using async::Task;
using format::Predicate;
using format::RowValue;

namespace {

Status parse_start(const ApiCall& call, RowQuery& query) {
  using enum RowQuery::Start;
  constexpr std::pair<std::string_view, RowQuery::Start> kStarts[] = {{"from", kOldest},
                                                                      {"from_offset", kOffset},
                                                                      {"from_time", kTime},
                                                                      {"cursor", kAfterCursor},
                                                                      {"before", kBeforeCursor}};
  std::string_view given;
  for (const auto& [name, start] : kStarts) {
    if (!call.text(name)) continue;
    if (!given.empty())
      return make_error(ErrorCode::kInvalidConfig,
                        "the parameters {} and {} both set the start; pass only one", given, name);
    given = name;
    query.start = start;
  }
  if (STROM_TRY(call.choice("from", {"oldest", "newest"})) == "newest") query.start = kNewest;
  if (query.start == kOffset || query.start == kTime)
    query.offset_or_time = *STROM_TRY(call.integer64(given, 0));
  return {};
}

Result<Cursor> cursor_of(const ApiCall& call, const model::TableInfo& table, const RowQuery& query) {
  if (query.continues()) {
    Cursor cursor = STROM_TRY(Cursor::parse(*call.text(query.forwards() ? "cursor" : "before")));
    if (cursor.table == table.table_id) return cursor;
    return make_error(ErrorCode::kInvalidConfig,
                      "the cursor is of table ID {}, but {} has ID {}; start again without a cursor",
                      cursor.table, table.path, table.table_id);
  }
  Cursor cursor{.table = table.table_id, .partition = call.text("partition")};
  const int32_t last_bucket = table.is_rescaled() ? INT32_MAX : table.bucket_count - 1;
  if (const auto bucket = STROM_TRY(call.integer("bucket", 0, last_bucket)))
    cursor.bucket = model::BucketId(*bucket);
  return cursor;
}

Result<Predicate> key_predicate(const model::Schema& schema, const RowValue& key) {
  const auto& columns = schema.columns();
  std::vector<Predicate> parts;
  for (size_t i = 0; i < key.fields.size(); ++i) {
    const auto column = std::ranges::find(columns, schema.primary_key()[i], &model::Column::name);
    auto equal = Predicate::compare(schema, static_cast<size_t>(column - columns.begin()),
                                    format::Operator::kEqual, {key.fields[i]});
    if (!equal.ok()) return make_error(ErrorCode::kInvalidConfig, "invalid key: {}", equal.error().message);
    parts.push_back(*std::move(equal));
  }
  return Predicate::all_of(std::move(parts));
}

// Narrows the query to the records and the bucket of one key.
Task<Status> select_key(ApiCall& call, const model::TableInfo& table, RowQuery& query) {
  if (call.text("partition") || call.text("bucket"))
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the key determines the partition and the bucket; omit these parameters");
  const auto keys = STROM_CO_TRY(client::TableKeys::whole(table));
  const RowValue key = STROM_CO_TRY(parse_key(call.request, keys.columns()));
  std::optional<std::string> partition;
  if (table.is_partitioned()) partition = STROM_CO_TRY(keys.partition(key));
  int32_t bucket_count = table.bucket_count;
  if (partition && table.is_rescaled()) {
    const auto partitions = STROM_CO_TRY(co_await call.partitions(table.path));
    for (const client::PartitionInfo& info : partitions) {
      if (info.partition.name() == *partition) bucket_count = info.bucket_count.value_or(bucket_count);
    }
  }
  const model::BucketId bucket = STROM_CO_TRY(keys.bucket(key, bucket_count));
  Cursor& cursor = query.cursor;
  if ((cursor.partition && cursor.partition != partition) || cursor.bucket.value_or(bucket) != bucket)
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the cursor is not of this key's bucket; start again without a cursor");
  cursor.partition = std::move(partition);
  cursor.bucket = bucket;
  Predicate matches = STROM_CO_TRY(key_predicate(table.schema, key));
  if (query.filter) matches = Predicate::all_of({matches, *query.filter});
  query.filter = std::move(matches);
  query.by_key = true;
  co_return Status();
}

}  // namespace

Result<RowValue> parse_key(const Request& request, const std::vector<model::Column>& columns) {
  (void)request.parameter("key");  // It marks them as read.
  std::vector<std::string_view> texts;
  for (const auto& [name, value] : request.query) {
    if (name == "key") texts.emplace_back(value);
  }
  if (texts.size() != columns.size()) {
    std::vector<std::string_view> names;
    names.reserve(columns.size());
    for (const model::Column& column : columns) names.emplace_back(column.name);
    return make_error(ErrorCode::kInvalidConfig, "expected one key parameter for each of {}, found {}",
                      fmt::join(names, ", "), texts.size());
  }
  RowValue key;
  for (size_t i = 0; i < columns.size(); ++i) {
    auto value = text::parse_value(texts[i], columns[i].type);
    if (!value.ok()) {
      return make_error(ErrorCode::kInvalidConfig, "invalid key column {}: {}", columns[i].name,
                        value.error().message);
    }
    key.fields.push_back(*std::move(value));
  }
  return key;
}

Result<std::optional<Predicate>> parse_where(const ApiCall& call, const model::TableInfo& table) {
  const auto given = call.text("where");
  if (!given) return std::optional<Predicate>();
  auto condition = text::parse_condition(*given, table.schema);
  if (condition.ok()) return std::optional(*std::move(condition));
  return make_error(ErrorCode::kInvalidConfig, "invalid filter: {}", condition.error().message);
}

Result<int64_t> parse_max_scanned(const ApiCall& call) {
  constexpr int64_t kMaxScanned = 10'000'000;
  return STROM_TRY(call.integer64("max_scanned", 1, kMaxScanned)).value_or(kMaxScanned);
}

Result<RowQuery> parse_row_range(ApiCall& call, const model::TableInfo& table) {
  RowQuery query;
  query.limit = static_cast<int64_t>(STROM_TRY(call.page()).limit);
  query.max_scanned = STROM_TRY(parse_max_scanned(call));
  STROM_TRY(parse_start(call, query));
  query.cursor = STROM_TRY(cursor_of(call, table, query));
  return query;
}

Task<Result<RowQuery>> parse_row_query(ApiCall& call, const model::TableInfo& table) {
  RowQuery query = STROM_CO_TRY(parse_row_range(call, table));
  query.filter = STROM_CO_TRY(parse_where(call, table));
  if (call.request.parameter("key")) STROM_CO_TRY(co_await select_key(call, table, query));
  co_return query;
}

}  // namespace strom::http
