#include "client/lookuper.h"

#include <algorithm>
#include <map>

#include "client/admin.h"
#include "client/attempt_failures.h"
#include "model/historical.h"
#include "model/table_names.h"
#include "rpc/messages/lookup.h"
#include "rpc/messages/prefix_lookup.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using format::RowValue;

namespace {

constexpr int64_t kMaxMatchedBucketBytes = 16 << 20;

using Answers = Result<std::vector<LookupSender::BucketValues>>;

// `insert_within`: keys without a row get one, for which the servers may take so long.
Task<Answers> ask_keys(Channel channel, std::vector<LookupSender::BucketKeys> keys,
                       std::optional<Millis> insert_within, Deadline deadline) {
  rpc::LookupRequest request{.table = keys.front().bucket.table, .buckets = {}};
  if (insert_within) {
    request.insert_if_not_exists = true;
    request.acks = -1;
    request.timeout = insert_within;
  }
  for (auto& part : keys) {
    request.buckets.push_back({.partition = part.bucket.partition,
                               .bucket = part.bucket.bucket,
                               .keys = std::move(part.keys),
                               .original_partition_name = std::move(part.original_partition),
                               .routing_bucket_count = part.bucket_count});
  }
  auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::LookupResponse>(*channel, rpc::ApiKey::kLookup,
                                                                          std::move(request), deadline));
  std::vector<LookupSender::BucketValues> found;
  for (auto& bucket : response.buckets) {
    auto& to = found.emplace_back(LookupSender::BucketValues{
        bucket.partition, bucket.bucket, bucket.error, {}, bucket.original_partition_name});
    for (auto& value : bucket.values) {
      auto& values = to.values.emplace_back();
      if (value) values.push_back(*std::move(value));
    }
  }
  co_return found;
}

LookupSender::Ask asking_keys(std::optional<Millis> insert_within) {
  return [insert_within](Channel channel, std::vector<LookupSender::BucketKeys> keys, Deadline deadline) {
    return ask_keys(std::move(channel), std::move(keys), insert_within, deadline);
  };
}

Task<Answers> ask_prefixes(Channel channel, std::vector<LookupSender::BucketKeys> keys,
                           std::optional<int64_t> max_bytes, Deadline deadline) {
  rpc::PrefixLookupRequest request{
      .table = keys.front().bucket.table, .buckets = {}, .max_bucket_bytes = max_bytes};
  for (auto& part : keys) {
    request.buckets.push_back({.partition = part.bucket.partition,
                               .bucket = part.bucket.bucket,
                               .prefixes = std::move(part.keys),
                               .routing_bucket_count = part.bucket_count});
  }
  auto response = STROM_CO_TRY(co_await rpc::call_as<rpc::PrefixLookupResponse>(
      *channel, rpc::ApiKey::kPrefixLookup, std::move(request), deadline));
  std::vector<LookupSender::BucketValues> found;
  for (auto& bucket : response.buckets) {
    found.push_back({bucket.partition, bucket.bucket, bucket.error, std::move(bucket.value_lists)});
  }
  co_return found;
}

LookupSender::Ask asking_prefixes(std::optional<int64_t> max_bytes) {
  return [max_bytes](Channel channel, std::vector<LookupSender::BucketKeys> keys, Deadline deadline) {
    return ask_prefixes(std::move(channel), std::move(keys), max_bytes, deadline);
  };
}

LookupSender::Limits limits_of(const LookupOptions& options) {
  return {.keys = std::max<size_t>(options.request_keys, 1),
          .in_flight = std::max<size_t>(options.in_flight, 1),
          .waiting = std::max<size_t>(options.waiting_keys, 1)};
}

std::vector<Slice> joined(const std::vector<std::vector<Slice>>& of_keys) {
  std::vector<Slice> values;
  for (const auto& of_key : of_keys) values.insert(values.end(), of_key.begin(), of_key.end());
  return values;
}

}  // namespace

Task<Result<std::unique_ptr<Lookuper>>> Lookuper::open(Connection& connection, model::TablePath path,
                                                       LookupOptions options, Deadline deadline) {
  auto table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  co_return make(connection, std::move(table), options);
}

Result<std::unique_ptr<Lookuper>> Lookuper::make(Connection& connection, model::TableInfo table,
                                                 const LookupOptions& options) {
  auto keys = STROM_TRY(TableKeys::whole(table));
  auto columns = STROM_TRY(columns_of(table, options.columns));
  return std::unique_ptr<Lookuper>(
      new Lookuper(connection, std::move(table), std::move(columns), std::move(keys), options));
}

Lookuper::Lookuper(Connection& connection, model::TableInfo table, std::vector<model::Column> columns,
                   TableKeys keys, const LookupOptions& options)
    : connection_(connection),
      table_(std::move(table)),
      columns_(std::move(columns)),
      keys_(std::move(keys)),
      prefixes_(TableKeys::prefixes(table_)),
      buckets_(options.buckets == KeyBuckets::kBoth && !has_other_buckets(table_) ? KeyBuckets::kOwn
                                                                                  : options.buckets),
      rows_(connection, table_, columns_),
      whole_(connection, asking_keys(std::nullopt), limits_of(options)),
      inserting_(connection, asking_keys(connection.server_timeout()), limits_of(options)),
      by_prefix_(connection, asking_prefixes(std::nullopt), limits_of(options)),
      by_small_prefix_(connection, asking_prefixes(kMaxMatchedBucketBytes), limits_of(options)) {}

Result<std::vector<model::Column>> Lookuper::prefix_columns() const {
  if (!prefixes_.ok()) return prefixes_.error();
  return prefixes_->columns();
}

Task<Result<std::optional<RowValue>>> Lookuper::lookup(RowValue key, Deadline deadline) {
  std::vector<RowValue> one;
  one.push_back(std::move(key));
  auto rows = STROM_CO_TRY(co_await lookup_all(std::move(one), deadline));
  co_return std::move(rows.front());
}

Task<Result<std::vector<std::optional<RowValue>>>> Lookuper::lookup_all(std::vector<RowValue> keys,
                                                                        Deadline deadline) {
  Values found = STROM_CO_TRY(co_await find(&keys_, &whole_, keys, deadline, first_route()));
  if (buckets_ == KeyBuckets::kBoth)
    STROM_CO_TRY(co_await find_missing(&whole_, &keys, &found, deadline, &to_other_buckets_));
  auto decoded = STROM_CO_TRY(co_await decode(joined(found), deadline));
  std::vector<std::optional<RowValue>> rows(found.size());
  auto next = decoded.begin();
  for (size_t i = 0; i < found.size(); ++i) {
    if (!found[i].empty()) rows[i] = std::move(*next++);
  }
  co_return rows;
}

Task<Result<RowValue>> Lookuper::lookup_or_insert(RowValue key, Deadline deadline) {
  std::vector<RowValue> one;
  one.push_back(std::move(key));
  auto rows = STROM_CO_TRY(co_await lookup_or_insert_all(std::move(one), deadline));
  co_return std::move(rows.front());
}

Task<Result<std::vector<RowValue>>> Lookuper::lookup_or_insert_all(std::vector<RowValue> keys,
                                                                   Deadline deadline) {
  if (table_.is_partitioned()) {
    co_return make_error(
        ErrorCode::kInvalidTable,
        "table {} is partitioned: insert-if-not-exists lookups are not supported; upsert the rows instead",
        table_.path);
  }
  Values found(keys.size());
  if (buckets_ == KeyBuckets::kBoth) {
    found = STROM_CO_TRY(co_await find(&keys_, &whole_, keys, deadline, &to_other_buckets_));
    if (!joined(found).empty()) {
      Values own = STROM_CO_TRY(co_await find(&keys_, &whole_, keys, deadline));
      for (size_t i = 0; i < own.size(); ++i) {
        if (!own[i].empty()) found[i] = std::move(own[i]);
      }
    }
  }
  STROM_CO_TRY(co_await find_missing(&inserting_, &keys, &found, deadline, nullptr));
  std::vector<Slice> values = joined(found);
  if (values.size() < found.size()) {
    co_return make_error(ErrorCode::kUnsupportedVersion,
                         "the servers do not support insert-if-not-exists lookups (added in Fluss 0.9); "
                         "upsert the rows instead");
  }
  co_return co_await decode(std::move(values), deadline);
}

Task<Result<std::vector<RowValue>>> Lookuper::lookup_in_every_bucket(
    std::vector<RowValue> keys, Deadline deadline, std::vector<model::TableBucket>* origins) {
  std::vector<RowValue> copies;
  std::vector<model::TableBucket> asked;
  std::vector<model::BucketId> buckets;
  for (const RowValue& key : keys) {
    std::string partition = STROM_CO_TRY(keys_.partition(key));
    const auto known = places_.find(partition);
    auto placement = known != places_.end() ? Result<std::shared_ptr<const Placement>>(known->second)
                                            : co_await place(std::move(partition), deadline);
    const std::shared_ptr<const Placement> placed = STROM_CO_TRY(std::move(placement));
    copies.insert(copies.end(), static_cast<size_t>(placed->bucket_count()), key);
    for (int32_t bucket = 0; bucket < placed->bucket_count(); ++bucket)
      asked.push_back(placed->bucket(buckets.emplace_back(bucket)));
  }
  Route route{.buckets = &buckets};
  const Values found = STROM_CO_TRY(co_await find(&keys_, &whole_, copies, deadline, &route));
  for (size_t i = 0; origins != nullptr && i < found.size(); ++i)
    origins->insert(origins->end(), found[i].size(), asked[i]);
  co_return co_await decode(joined(found), deadline);
}

Task<Result<std::vector<RowValue>>> Lookuper::prefix_lookup(RowValue prefix, Deadline deadline) {
  if (!prefixes_.ok()) co_return prefixes_.error();
  std::vector<RowValue> one;
  one.push_back(std::move(prefix));
  if (buckets_ == KeyBuckets::kBoth) one.push_back(one.front());
  Route route{.first_copy = buckets_ == KeyBuckets::kOther ? 0U : 1U};
  Values found = STROM_CO_TRY(co_await find(&*prefixes_, &by_prefix_, one, deadline, &route));
  if (found.size() > 1) found[0].insert(found[0].end(), found[1].begin(), found[1].end());
  co_return co_await decode(std::move(found.front()), deadline);
}

Task<Result<Matches>> Lookuper::match(std::vector<RowValue> keys, MatchOptions options, Deadline deadline) {
  if (options.by_prefix && !prefixes_.ok()) co_return prefixes_.error();
  const size_t count = keys.size();
  Route route{.first_copy = count};
  if (table_.bucket_count > 1 || table_.is_rescaled()) {
    keys.reserve(2 * count);
    for (size_t i = 0; i < count; ++i) keys.push_back(keys[i]);
  }
  const TableKeys* encoder = options.by_prefix ? &*prefixes_ : &keys_;
  LookupSender* sender = options.by_prefix ? &by_small_prefix_ : &whole_;
  const Values found = STROM_CO_TRY(co_await find(encoder, sender, keys, deadline, &route));
  Matches matches{.rows = {}, .lacks_partition = route.lacks_partition};
  for (size_t i = 0; i < count; ++i) {
    if (found[i].empty() && (found.size() == count || found[count + i].empty())) ++matches.keys_without_rows;
  }
  std::vector<Slice> values = joined(found);
  size_t bytes = 0;
  for (const Slice& value : values) {
    bytes += value.size();
    if (STROM_CO_TRY(format::KvValue::parse(value.view())).schema > table_.schema_id)
      matches.has_newer_schema = true;
  }
  if (values.size() > options.max_rows || bytes > options.max_bytes) {
    co_return make_error(ErrorCode::kRecordTooLarge,
                         "the keys have {} rows of {} bytes in all; the limits are {} rows and {} bytes",
                         values.size(), bytes, options.max_rows, options.max_bytes);
  }
  matches.rows = STROM_CO_TRY(co_await decode(std::move(values), deadline));
  co_return matches;
}

Task<Status> Lookuper::find_missing(LookupSender* sender, const std::vector<RowValue>* keys, Values* found,
                                    Deadline deadline, Routing routing) {
  STROM_CHECK(keys->size() == found->size(), "{} results for {} keys", found->size(), keys->size());
  std::vector<RowValue> missing;
  for (size_t i = 0; i < keys->size(); ++i) {
    if ((*found)[i].empty()) missing.push_back((*keys)[i]);
  }
  if (missing.empty()) co_return Status();
  Values more = STROM_CO_TRY(co_await find(&keys_, sender, missing, deadline, routing));
  auto next = more.begin();
  for (std::vector<Slice>& values : *found) {
    if (values.empty()) values = std::move(*next++);
  }
  co_return Status();
}

// The values of each key. Asks again for those whose bucket gave none for a reason that may pass.
Task<Result<Lookuper::Values>> Lookuper::find(const TableKeys* keys, LookupSender* sender,
                                              const std::vector<RowValue>& rows, Deadline deadline,
                                              Routing routing) {
  auto round = std::make_shared<LookupRound>(connection_.loop(), rows.size());
  Backoff backoff(connection_.options().retry);
  AttemptFailures failures(connection_.loop(), deadline);
  std::string reason;
  while (true) {
    round->failure.reset();
    Status asked = co_await ask(keys, sender, &rows, round, deadline, routing);
    if (!asked.ok()) co_return failures.note(std::move(asked).error());
    while (round->open > 0) {
      if (co_await round->answered.wait(deadline) == async::WaitResult::kReady) continue;
      co_return make_error(ErrorCode::kRequestTimeOut, "lookup in {} timed out{}", table_.path, reason);
    }
    if (!round->failure) break;
    Error failure = model::with_table_name(*round->failure, table_.table_id, table_.path,
                                           [](model::PartitionId) { return std::optional<std::string>(); });
    if (!may_pass(failure.code)) co_return failure;
    reason = ": " + failure.message;
    failure = failures.note(std::move(failure));
    if (means_stale_metadata(failure.code)) forget_places();
    if (!co_await connection_.pause(pause_after(failure.code, backoff, connection_.random()), deadline))
      co_return failure;
  }
  Values values;
  values.reserve(rows.size());
  for (auto& found : round->values) values.push_back(*std::move(found));
  co_return values;
}

// Gives the sender all keys without values whose bucket has a leader; the failure of the round tells of
// others.
Task<Status> Lookuper::ask(const TableKeys* keys, LookupSender* sender, const std::vector<RowValue>* rows,
                           std::shared_ptr<LookupRound> round, Deadline deadline, Routing routing) {
  std::map<std::string, Error> missing;  // for this call only: the next may find the partition created
  const auto known_place = [&](const std::string& name) {
    std::optional<Result<std::shared_ptr<const Placement>>> known;
    if (const auto absent = missing.find(name); absent != missing.end()) known.emplace(absent->second);
    if (const auto found = places_.find(name); found != places_.end()) known.emplace(found->second);
    return known;
  };
  for (size_t i = 0; i < rows->size(); ++i) {
    if (round->values[i]) continue;
    const RowValue& row = (*rows)[i];
    const std::string partition = STROM_CO_TRY(keys->partition(row));
    auto known = known_place(partition);
    auto place_found = known ? *std::move(known) : co_await place(partition, deadline);
    if (place_found.code() == ErrorCode::kPartitionNotExists)
      missing.try_emplace(partition, place_found.error());
    std::optional<std::string> original;
    if (place_found.code() == ErrorCode::kPartitionNotExists && sender == &whole_ && routing == nullptr &&
        may_be_in_lake(partition)) {
      original = partition;
      const std::string historical(model::kHistoricalPartition);
      known = known_place(historical);
      place_found = known ? *std::move(known) : co_await place(historical, deadline);
      if (place_found.code() == ErrorCode::kPartitionNotExists)
        missing.try_emplace(historical, place_found.error());
    }
    if (place_found.code() == ErrorCode::kPartitionNotExists) {
      if (routing != nullptr) routing->lacks_partition = true;
      round->values[i].emplace();
      continue;
    }
    const auto placement = STROM_CO_TRY(std::move(place_found));
    const auto chosen = STROM_CO_TRY(bucket_for(*keys, row, i, placement->bucket_count(), routing));
    if (!chosen) {
      round->values[i].emplace();
      continue;
    }
    const model::BucketId bucket = *chosen;
    Slice key = Slice::own(STROM_CO_TRY(keys->encode(row)));
    const auto leader = placement->leader(bucket);
    if (!leader) {
      round->failure =
          make_error(ErrorCode::kLeaderNotAvailable, "bucket {} of {} has no leader", bucket, table_.path);
      continue;
    }
    if (sender->is_full(*leader)) STROM_CO_TRY(co_await sender->room(*leader, deadline));
    sender->add(*leader, {placement->bucket(bucket), std::move(key), round, i, placement->bucket_count(),
                          std::move(original)});
  }
  co_return Status();
}

Result<std::optional<model::BucketId>> Lookuper::bucket_for(const TableKeys& keys, const RowValue& key,
                                                            size_t index, int32_t bucket_count,
                                                            Routing routing) {
  if (routing != nullptr && routing->buckets != nullptr) return std::optional((*routing->buckets)[index]);
  if (routing != nullptr && index >= routing->first_copy) return keys.other_bucket(key, bucket_count);
  return std::optional(STROM_TRY(keys.bucket(key, bucket_count)));
}

Task<Result<std::shared_ptr<const Placement>>> Lookuper::place(std::string partition, Deadline deadline) {
  model::PhysicalTablePath path{table_.path, std::nullopt};
  if (table_.is_partitioned()) path.partition = partition;
  auto placement = STROM_CO_TRY(co_await connection_.placement(std::move(path), table_.table_id, deadline));
  places_[std::move(partition)] = placement;
  co_return placement;
}

bool Lookuper::may_be_in_lake(const std::string& partition) const {
  const model::Timestamp now(connection_.runtime().clock().wall_ms());
  return table_.options.lake_historical_partition && model::is_past_partition(table_, partition, now);
}

void Lookuper::forget_places() {
  for (const auto& [partition, placement] : places_) {
    model::PhysicalTablePath path{table_.path, std::nullopt};
    if (table_.is_partitioned()) path.partition = partition;
    connection_.metadata().forget(path);
  }
  places_.clear();
}

Task<Result<std::vector<RowValue>>> Lookuper::decode(std::vector<Slice> values, Deadline deadline) {
  std::vector<RowValue> rows;
  rows.reserve(values.size());
  for (const Slice& value : values) {
    const auto stored = STROM_CO_TRY(format::KvValue::parse(value.view()));
    if (!rows_.knows(stored.schema)) STROM_CO_TRY(co_await rows_.learn(stored.schema, deadline));
    rows.push_back(STROM_CO_TRY(read_row(*rows_.mappings(), stored)).value());  // there is no filter
  }
  co_return rows;
}

Task<void> Lookuper::close() {
  co_await whole_.close();
  co_await inserting_.close();
  co_await by_prefix_.close();
  co_await by_small_prefix_.close();
}

}  // namespace strom::client
