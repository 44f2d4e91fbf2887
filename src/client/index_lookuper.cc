#include "client/index_lookuper.h"

#include <algorithm>
#include <set>

#include "async/join.h"
#include "base/endian.h"
#include "client/attempt_failures.h"
#include "client/call.h"
#include "client/index_status.h"
#include "format/index_hash.h"
#include "format/index_order.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/index.pb.h"
#include "rpc/remote_error.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using format::RowValue;

namespace {

// A request takes the first pages of many buckets, or large further pages of a few: a server reads all
// matching entries of a bucket for each page.
constexpr size_t kFirstIndexPagesPerRequest = 1024;
constexpr size_t kFurtherIndexPagesPerRequest = 4;

// Returns the bytes with which the entries of these values begin.
Result<std::string> index_prefix_of(std::span<const format::Value> values, bool ordered) {
  Buffer prefix(ordered ? 0 : values.size() * format::kIndexHashSize);
  for (size_t i = 0; i < values.size(); ++i) {
    if (ordered) {
      STROM_TRY(format::append_ordered(values[i], prefix));
    } else {
      store_be(prefix.data() + i * format::kIndexHashSize, STROM_TRY(format::index_hash(values[i])));
    }
  }
  return std::string(as_text(prefix));
}

// Clients can write more digits than a column has, which SQL does not see.
bool is_same_index_value(const format::Value& a, const format::Value& b, const model::DataType& type) {
  const auto* first = a.get_if<format::Timestamp>();
  const auto* second = b.get_if<format::Timestamp>();
  if (first == nullptr || second == nullptr || type.precision > 6) return format::sql_order(a, b) == 0;
  return first->millis == second->millis && first->nanos_of_milli / 1000 == second->nanos_of_milli / 1000;
}

bool is_value_of(const format::Value& value, const model::DataType& type) {
  using enum model::TypeRoot;
  if (const auto* decimal = value.get_if<format::Decimal>())
    return type.root == kDecimal && decimal->scale == type.scale;
  if (value.is<format::Timestamp>()) return type.root == kTimestamp || type.root == kTimestampLtz;
  if (value.is<std::string>()) return type.root == kChar || type.root == kString;
  if (value.is<Buffer>()) return type.root == kBinary || type.root == kBytes;
  if (value.is<int32_t>()) return type.root == kInteger || type.root == kDate || type.root == kTime;
  return value.is_null() || (value.is<bool>() && type.root == kBoolean) ||
         (value.is<int8_t>() && type.root == kTinyInt) || (value.is<int16_t>() && type.root == kSmallInt) ||
         (value.is<int64_t>() && type.root == kBigInt);
}

void fold_index_values(std::span<format::Value> values, const model::TableIndex& index) {
  for (size_t i = 0; i < std::min(values.size(), index.folds.size()); ++i) {
    if (values[i].is<std::string>())
      values[i] = model::fold_text(values[i].get<std::string>(), index.folds[i]);
  }
}

std::vector<model::Column> with_index_columns(std::vector<model::Column> columns,
                                              const model::TableIndex& index) {
  columns.insert(columns.end(), index.columns.begin(), index.columns.end());
  return columns;
}

}  // namespace

// One request to each server.
struct IndexLookuper::Round {
  struct Asked {
    IndexLookup::Bucket* bucket;
    int32_t bucket_count;
  };

  void note_failure(const IndexLookup::Bucket& bucket, Error error) {
    failed.insert(bucket.where.path);
    if (!failure || may_pass(failure->code)) failure = std::move(error);
  }

  IndexLookup& lookup;
  std::map<model::ServerId, std::vector<Asked>> by_server = {};
  std::vector<std::pair<model::TableBucket, std::string>> values = {};
  bool has_advanced = false;
  std::optional<Error> failure = std::nullopt;
  std::set<model::PhysicalTablePath> failed = {};
};

IndexLookuper::IndexLookuper(Connection& connection, model::TableInfo table, model::TableIndex index,
                             IndexLookupOptions options)
    : connection_(connection),
      table_(std::move(table)),
      index_(std::move(index)),
      columns_(options.columns.empty() ? std::vector(table_.schema.columns()) : std::move(options.columns)),
      page_bytes_(options.page_bytes),
      rows_(connection, table_, with_index_columns(columns_, index_)) {}

Result<IndexLookup> IndexLookuper::begin(const std::vector<RowValue>& values,
                                         std::optional<std::vector<IndexBucket>> buckets) const {
  IndexLookup lookup = STROM_TRY(begin_values(values, 1, std::move(buckets)));
  if (index_.ordered) lookup.ranges_.emplace_back();
  return lookup;
}

Result<IndexLookup> IndexLookuper::begin_range(const std::vector<RowValue>& values, const IndexRange& range,
                                               std::optional<std::vector<IndexBucket>> buckets,
                                               std::optional<IndexProbe> probe) const {
  IndexLookup lookup = STROM_TRY(begin_values(values, 0, std::move(buckets)));
  lookup.probe_ = probe;
  const size_t next = values.empty() ? 0 : values.front().fields.size();
  if (index_.ordered && !range.is_bounded() && range.with_nulls && (!probe || probe->rows == 0)) {
    lookup.ranges_.emplace_back();
    return lookup;
  }
  if (!index_.ordered || next == index_.columns.size() ||
      !is_value_of(range.min, index_.columns[next].type) ||
      !is_value_of(range.max, index_.columns[next].type)) {
    return make_error(ErrorCode::kCorruptRecord, "the range does not fit index '{}' of {}", index_.name,
                      table_.path);
  }
  const std::string null(1, static_cast<char>(format::kOrderedNull));
  std::string first;
  std::string last(1, static_cast<char>(format::kOrderedNull - 1));
  if (!range.min.is_null()) first = STROM_TRY(index_prefix_of({&range.min, 1}, true));
  if (!range.max.is_null()) last = STROM_TRY(index_prefix_of({&range.max, 1}, true));
  if (range.with_values && first <= last) lookup.ranges_.emplace_back(first, last);
  if (range.with_nulls) lookup.ranges_.emplace_back(null, null);
  return lookup;
}

// Each of the values has at least `least` columns.
Result<IndexLookup> IndexLookuper::begin_values(const std::vector<RowValue>& values, size_t least,
                                                std::optional<std::vector<IndexBucket>> buckets) const {
  if (values.size() > kMaxIndexLookupValues) {
    return make_error(ErrorCode::kCorruptRecord, "a lookup by index '{}' has {} values, the limit is {}",
                      index_.name, values.size(), kMaxIndexLookupValues);
  }
  IndexLookup lookup;
  for (RowValue value : values) {
    fold_index_values(value.fields, index_);
    const size_t count = value.fields.size();
    bool fits = count >= least && count <= index_.columns.size() && count == values.front().fields.size();
    for (size_t i = 0; fits && i < count; ++i) fits = is_value_of(value.fields[i], index_.columns[i].type);
    if (!fits) {
      return make_error(ErrorCode::kCorruptRecord, "{} does not fit the leading columns of index '{}' of {}",
                        format::debug_text(value), index_.name, table_.path);
    }
    if (std::ranges::none_of(value.fields, &format::Value::is_null))
      lookup.values_.emplace(STROM_TRY(index_prefix_of(value.fields, index_.ordered)), value);
  }
  lookup.chosen_ = buckets.has_value();
  lookup.located_ = lookup.chosen_ || lookup.values_.empty();
  if (buckets && !lookup.values_.empty()) {
    for (IndexBucket& bucket : *buckets) lookup.buckets_.push_back({std::move(bucket)});
  }
  return lookup;
}

Task<Status> IndexLookuper::locate(IndexLookup& lookup, Deadline deadline) {
  const std::vector<ListedPath> paths = STROM_CO_TRY(co_await physical_paths(connection_, table_, deadline));
  for (const ListedPath& listed : paths) {
    auto placement = co_await connection_.placement(listed.path, table_.table_id, deadline);
    if (placement.ok() && (*placement)->partition != listed.partition) {
      connection_.metadata().forget(listed.path);
      placement = co_await connection_.placement(listed.path, table_.table_id, deadline);
    }
    if (placement.code() == ErrorCode::kPartitionNotExists) continue;
    if (!placement.ok()) co_return placement.error();
    for (int32_t bucket = 0; bucket < (*placement)->bucket_count(); ++bucket)
      lookup.buckets_.push_back({{listed.path, (*placement)->bucket(model::BucketId(bucket))}});
  }
  lookup.located_ = true;
  co_return Status();
}

Task<Status> IndexLookuper::route(Round& round, Deadline deadline) {
  std::shared_ptr<const Placement> placement;
  for (IndexLookup::Bucket& bucket : round.lookup.buckets_) {
    const IndexBucket& where = bucket.where;
    // The first attempt may find an earlier partition of this name in the cache.
    for (int attempt = 0; attempt < 2 && (!placement || placement->partition != where.id.partition);
         ++attempt) {
      if (attempt > 0) connection_.metadata().forget(where.path);
      auto found = co_await connection_.placement(where.path, table_.table_id, deadline);
      if (!found.ok() && found.code() != ErrorCode::kPartitionNotExists) co_return found.error();
      placement = found.ok() ? *found : nullptr;
    }
    if (!placement || placement->partition != where.id.partition) {
      if (round.lookup.chosen_)
        co_return make_error(ErrorCode::kPartitionNotExists, "{} was dropped during the query", where.path);
      bucket.finished = round.has_advanced = true;
    } else if (const auto leader = placement->leader(where.id.bucket)) {
      std::vector<Round::Asked>& asked = round.by_server[*leader];
      if (asked.size() < (bucket.from_key ? kFurtherIndexPagesPerRequest : kFirstIndexPagesPerRequest))
        asked.push_back({&bucket, placement->bucket_count()});
    } else {
      round.note_failure(bucket, make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader",
                                            where.id.bucket, where.path));
    }
  }
  co_return Status();
}

Task<Status> IndexLookuper::ask(Round& round, model::ServerId server, Deadline deadline) {
  const std::vector<Round::Asked>& asked = round.by_server.at(server);
  proto::IndexLookupRequest request;
  request.set_table_id(table_.table_id.value);
  request.set_max_bytes(static_cast<int32_t>(std::min<size_t>(page_bytes_, INT32_MAX)));
  for (const int32_t id : index_.column_ids()) request.add_column_ids(id);
  if (index_.ordered) request.set_ordered(true);
  const auto& values = round.lookup.values_;
  for (auto value = values.begin(); value != values.end(); value = values.upper_bound(value->first)) {
    if (!index_.ordered) request.add_prefixes(value->first);
    for (const auto& [first, last] : round.lookup.ranges_) {
      proto::PbIndexRange& range = *request.add_ranges();
      range.set_first(value->first + first);
      range.set_last(value->first + last);
    }
  }
  if (const std::optional<IndexProbe>& probe = round.lookup.probe_) {
    request.mutable_probe()->set_rows(static_cast<uint32_t>(std::min<size_t>(probe->rows, UINT32_MAX)));
    request.mutable_probe()->set_descending(probe->descending);
    request.mutable_probe()->set_max_entries(
        static_cast<uint32_t>(std::min<size_t>(probe->max_entries, UINT32_MAX)));
  }
  for (const auto& [bucket, count] : asked) {
    proto::PbIndexLookupBucket& entry = *request.add_buckets();
    rpc::set_bucket(entry, bucket->where.id);
    entry.set_routing_bucket_count(count);
    if (bucket->from_key) entry.set_from_key(*bucket->from_key);
    if (bucket->scans) entry.set_scan(true);
  }
  const Channel channel = STROM_CO_TRY(co_await connection_.metadata().server(server, deadline));
  auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kIndexLookup>(*channel, std::move(request), deadline));
  if (!index_.folds.empty() && response.last_fold() < static_cast<int32_t>(std::ranges::max(index_.folds)))
    co_return make_error(ErrorCode::kUnsupportedVersion, "server {} has no folded indexes", server);
  if (response.buckets_size() != std::ssize(asked)) {
    co_return make_error(ErrorCode::kNetwork, "requested {} buckets, but the response has {}", asked.size(),
                         response.buckets_size());
  }
  for (size_t i = 0; i < asked.size(); ++i) {
    proto::PbIndexPage& page = *response.mutable_buckets(static_cast<int>(i));
    IndexLookup::Bucket& bucket = *asked[i].bucket;
    if (page.has_error_code()) {
      Error error = rpc::remote_error(ErrorCode(page.error_code()), page.error_message());
      // The metadata will tell whether the partition or the whole table is gone.
      if (error.code == ErrorCode::kPartitionNotExists) error.code = ErrorCode::kUnknownTableOrBucket;
      round.note_failure(bucket, std::move(error));
      continue;
    }
    for (std::string& value : *page.mutable_values())
      round.values.emplace_back(bucket.where.id, std::move(value));
    bucket.from_key = page.next_key();
    bucket.finished = !page.has_next_key();
    bucket.scans = page.scanned();
    round.lookup.scanned_ = round.lookup.scanned_ || page.scanned();
    round.has_advanced = true;
  }
  co_return Status();
}

Task<Result<std::vector<RowValue>>> IndexLookuper::next(IndexLookup& lookup, Deadline deadline) {
  lookup.origins_.clear();
  if (!lookup.located_) STROM_CO_TRY(co_await locate(lookup, deadline));
  Backoff backoff(connection_.options().retry);
  AttemptFailures failures(connection_.loop(), deadline);
  while (!lookup.done()) {
    Round round{lookup};
    if (Status routed = co_await route(round, deadline); !routed.ok())
      co_return failures.note(std::move(routed).error());
    std::vector<Task<Status>> requests;
    requests.reserve(round.by_server.size());
    for (const auto& [server, asked] : round.by_server)
      requests.push_back(ask(round, server, connection_.attempt(deadline)));
    const std::vector<Status> outcomes = co_await async::when_all(connection_.loop(), std::move(requests));
    for (auto outcome = outcomes.begin(); const auto& [server, asked] : round.by_server) {
      for (size_t i = 0; !outcome->ok() && i < asked.size(); ++i)
        round.note_failure(*asked[i].bucket, outcome->error());
      ++outcome;
    }
    std::erase_if(lookup.buckets_, [](const IndexLookup::Bucket& bucket) { return bucket.finished; });
    if (round.failure && !may_pass(round.failure->code)) co_return *round.failure;
    for (const model::PhysicalTablePath& path : round.failed) connection_.metadata().forget(path);
    if (round.has_advanced || !round.failure) co_return co_await decode(round, deadline);
    const Error failure = failures.note(*round.failure);
    if (!co_await connection_.pause(pause_after(failure.code, backoff, connection_.random()), deadline))
      co_return failure;
  }
  co_return std::vector<RowValue>();
}

// The servers have compared only hashes, or the first bytes.
Task<Result<std::vector<RowValue>>> IndexLookuper::decode(Round& round, Deadline deadline) {
  const auto& wanted = round.lookup.values_;
  const size_t compared = wanted.begin()->second.fields.size();
  std::vector<RowValue> rows;
  rows.reserve(round.values.size());
  for (const auto& [origin, value] : round.values) {
    const auto stored = STROM_CO_TRY(format::KvValue::parse(as_bytes(value)));
    if (!rows_.knows(stored.schema)) STROM_CO_TRY(co_await rows_.learn(stored.schema, deadline));
    RowValue row = STROM_CO_TRY(read_row(*rows_.mappings(), stored)).value();  // There is no filter.
    const auto indexed = std::span<format::Value>(row.fields).subspan(columns_.size(), compared);
    fold_index_values(indexed, index_);
    const auto [first, last] = wanted.equal_range(STROM_CO_TRY(index_prefix_of(indexed, index_.ordered)));
    bool matches = false;
    for (auto candidate = first; candidate != last && !matches; ++candidate) {
      matches = true;
      for (size_t i = 0; matches && i < compared; ++i)
        matches = is_same_index_value(indexed[i], candidate->second.fields[i], index_.columns[i].type);
    }
    if (!matches) continue;
    row.fields.resize(columns_.size());
    rows.push_back(std::move(row));
    round.lookup.origins_.push_back(origin);
  }
  co_return rows;
}

}  // namespace strom::client
