#include "server/tablet/historical.h"

#include "coordinator/lake/config.h"
#include "coordinator/lake/ports.h"
#include "coordinator/read_nodes.h"
#include "format/arrow/reader.h"
#include "format/log_batch_records.h"
#include "format/row/row_codec.h"
#include "kv/put_condition.h"
#include "kv/put_merge.h"
#include "model/historical.h"
#include "model/node_paths.h"
#include "server/metadata/dynamic_options.h"
#include "server/tablet/historical_buckets.h"

namespace strom::server {

using async::Task;

namespace {

// The table, if the request is one that the replica serves.
Result<const MetadataCache::Table*> historical_table(const TabletShard& shard,
                                                     const replica::Replica& replica,
                                                     const HistoricalTarget& target) {
  if (!replica.is_historical()) {
    return make_error(ErrorCode::kPartitionSpecInvalid,
                      "the request for {} names the original partition {:.200}; expected that only for {}",
                      replica.path(), target.partition, model::kHistoricalPartition);
  }
  const MetadataCache::Table* table = shard.metadata.find(replica.bucket().table);
  if (table == nullptr || !replica.is_leader()) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "this server is not the leader of bucket {}; refresh the metadata", replica.bucket());
  }
  if (!table->info->options.lake_historical_partition) {
    return make_error(ErrorCode::kPartitionSpecInvalid,
                      "partition {:.200} does not exist, and table {} has {}=false", target.partition,
                      table->info->path, model::kLakeHistoricalPartitionKey);
  }
  if (!table->partitions.contains(target.partition)) return table;
  // The client may have heard of the drop before this server.
  if (model::is_expired_partition(*table->info, target.partition, target.services->now())) {
    return make_error(ErrorCode::kHistoricalPartitionThrottled,
                      "partition {} of {} is not dropped yet; retry", target.partition, table->info->path);
  }
  return make_error(ErrorCode::kPartitionAlreadyExists,
                    "partition {} of {} exists, but the request is for the lake; reopen the table",
                    target.partition, table->info->path);
}

// While the metadata store is unreachable, returns the last one that was read, unless that is outdated.
Task<Result<model::LakeTableNode>> lake_registration(Home& home, model::TableId table) {
  const model::LakeTableNode* last = home.lake_registrations.find(table);
  if (last != nullptr && !home.metastore.connected()) co_return *last;
  const auto node = co_await coordinator::read_node(home.metastore, model::node_paths::lake_table(table));
  last = home.lake_registrations.find(table);
  if (!node.ok() && last != nullptr) co_return *last;
  if (!node.ok()) co_return Error{ErrorCode::kHistoricalPartitionThrottled, node.error().message};
  model::LakeTableNode lake;
  if (!node->empty()) lake = STROM_CO_TRY(model::LakeTableNode::parse_json(*node));
  home.lake_registrations.note_read(table, lake);
  co_return lake;
}

Task<Result<kv::StoredValues>> look_up_at_home(Home& home, const ServerFacts* facts,
                                               coordinator::LakeLookup lookup, async::Instant deadline) {
  if (facts->lake == nullptr)
    co_return make_error(ErrorCode::kLakeStorageNotConfigured,
                         "this server was built without a lake catalog");
  lookup.registered = STROM_CO_TRY(co_await lake_registration(home, lookup.table->table_id));
  const Options& options = home.options->current();
  const coordinator::LakeConfig config(options, facts->remote_data_dir, facts->standalone);
  deadline = std::min(deadline, home.loop.now() + options.get(option::kLakeLookupTimeout));
  co_return co_await facts->lake->look_up(std::move(lookup), config.child_options(), deadline);
}

// The rows that the tail has, and the keys that it says nothing about.
struct TailRows {
  kv::StoredValues values;
  std::vector<size_t> missing;  // positions in `values`
  coordinator::LakeLookup lookup;
};

template <class Keys>
TailRows read_tail(const HistoricalTurn& turn, const replica::Replica& replica, const std::string& partition,
                   const Keys& keys) {
  TailRows rows{
      kv::StoredValues(keys.size()), {}, {turn.table()->info(), partition, replica.bucket().bucket, {}}};
  for (size_t i = 0; i < keys.size(); ++i) {
    const ByteView key = keys[i];
    if (const std::optional<Slice>* changed = turn.tail().find(partition, key)) {
      rows.values[i] = *changed;
    } else {
      rows.missing.push_back(i);
      rows.lookup.keys.push_back(Slice::own(Buffer(key.begin(), key.end())));
    }
  }
  return rows;
}

// The lake's newest snapshot has at least what the tail had released when `rows` were read.
Task<Result<kv::StoredValues>> complete_from_lake(const replica::Replica& replica,
                                                  const HistoricalTarget* target, TailRows rows) {
  if (rows.missing.empty()) co_return std::move(rows.values);
  const model::SchemaId schema = rows.lookup.table->schema_id;
  auto ask = [facts = &target->services->facts(), lookup = std::move(rows.lookup),
              deadline = target->deadline](Home& home) mutable {
    return look_up_at_home(home, facts, std::move(lookup), deadline);
  };
  Result<kv::StoredValues> result = co_await target->services->home_from(replica.loop(), std::move(ask));
  // The lake table may have dropped or widened a column of that schema meanwhile.
  if (!result.ok() && replica.table().schema_id > schema) {
    co_return make_error(ErrorCode::kHistoricalPartitionThrottled,
                         "table {} was altered during a lake lookup; retry", replica.path().path);
  }
  kv::StoredValues found = STROM_CO_TRY(std::move(result));
  for (size_t i = 0; i < rows.missing.size(); ++i) rows.values[rows.missing[i]] = std::move(found[i]);
  co_return std::move(rows.values);
}

Task<Status> check_tail_memory(TabletShard& shard, async::EventLoop& loop, const Services* services) {
  const auto limit = STROM_CO_TRY(co_await services->home_from(loop, [](Home& home) {
    return Result<int64_t>(home.options->current().get(option::kLakeHistoricalMemory).bytes);
  }));
  const size_t used = shard.historical->release();
  if (std::cmp_less(used, limit)) co_return Status();
  co_return make_error(ErrorCode::kHistoricalPartitionThrottled,
                       "{} bytes of changes to historical partitions are not tiered yet, the limit is {} "
                       "(strom.lake.historical-memory); retry after the next lake commit",
                       used, limit);
}

// A row of another partition would be merged with the wrong one, and tiered into its own.
Status check_rows_partition(const kv::Table& table, ByteView changelog, const std::string& partition) {
  for (const HistoricalChange& change : STROM_TRY(read_historical_changes(table, changelog))) {
    if (change.partition == partition) continue;
    return make_error(ErrorCode::kPartitionSpecInvalid,
                      "a row belongs to partition {:.200}, but the request names {}", change.partition,
                      partition);
  }
  return {};
}

// The partition key is a STRING or a DATE.
Status check_appended_partition(const format::Value& value, const std::string& partition) {
  const auto* days = value.get_if<int32_t>();
  const auto* text = value.get_if<std::string>();
  if (days == nullptr && text == nullptr) {
    return make_error(ErrorCode::kPartitionSpecInvalid,
                      "a row has a null partition value, but the request names partition {}", partition);
  }
  const std::string name = days != nullptr ? model::partition_value_of_date(*days) : *text;
  if (name == partition) return {};
  return make_error(ErrorCode::kPartitionSpecInvalid,
                    "a row belongs to partition {:.200}, but the request names {}", name, partition);
}

// Tiering takes a row's partition from the row, and cannot get past one that has none.
Status check_appended_rows(const format::LogBatchView& batch, const model::TableInfo& table,
                           const model::Schema& schema, const std::string& partition) {
  const std::optional<size_t> column = schema.index_of(table.partition_keys.front());
  STROM_CHECK(column.has_value(), "a schema of table {} lacks the partition key", table.path);
  if (batch.record_count() == 0) return {};
  const model::DataType type = schema.row_type();
  if (table.options.log_format == model::LogFormat::kArrow) {
    const format::ArrowRecords records = STROM_TRY(batch.arrow_records());
    for (const format::RowValue& row : STROM_TRY(format::arrow::read_rows(records.message, type)))
      STROM_TRY(check_appended_partition(row.fields[*column], partition));
    return {};
  }
  format::RowRecordIterator records(batch.records(), batch.record_count());
  while (STROM_TRY(records.next())) {
    const format::RowValue row = STROM_TRY(
        format::decode_row(format::row_format(table.options.log_format), type, records.record().row));
    STROM_TRY(check_appended_partition(row.fields[*column], partition));
  }
  return {};
}

}  // namespace

std::shared_ptr<const HistoricalTarget> historical_target(const Services& services,
                                                          const rpc::RequestContext& context,
                                                          const std::optional<std::string>& partition) {
  if (!partition) return nullptr;
  return std::make_shared<const HistoricalTarget>(
      HistoricalTarget{&services, *partition, context.deadline.at});
}

Status check_historical_write(const TabletShard& shard, const replica::Replica& replica,
                              const HistoricalTarget* target, bool keyed) {
  if (target == nullptr) {
    if (!replica.is_historical()) return {};
    return make_error(ErrorCode::kPartitionSpecInvalid, "a write to {} must name its original partition",
                      replica.path());
  }
  const model::TableInfo& table = *STROM_TRY(historical_table(shard, replica, *target))->info;
  if (keyed != table.has_primary_key()) {
    return make_error(keyed ? ErrorCode::kNonPrimaryKeyTable : ErrorCode::kInvalidTable,
                      "table {} has {} primary key: use {}", table.path, keyed ? "no" : "a",
                      keyed ? "appends (PRODUCE_LOG)" : "upserts (PUT_KV)");
  }
  if (model::is_expired_partition(table, target->partition, target->services->now()) &&
      model::is_calendar_time(table.options.auto_partition, target->partition))
    return {};
  return make_error(
      ErrorCode::kPartitionSpecInvalid,
      "partition {:.200} of table {} is not a time past its retention, so it is not historical; "
      "create it and write to it directly",
      target->partition, table.path);
}

Task<Result<replica::AppendAnswer>> append_historical(std::shared_ptr<replica::Replica> replica,
                                                      std::shared_ptr<const HistoricalTarget> target,
                                                      Slice records, WriteTerms terms, bool may_resume) {
  format::LogBatchIterator batches(records.view(), format::PartialTail::kError);
  while (STROM_CO_TRY(batches.next())) {
    const format::LogBatchView& batch = batches.batch();
    STROM_CO_TRY(batch.check_crc());
    // Only a batch of another schema than the latest may wait, and be overtaken by a later one.
    std::shared_ptr<const model::Schema> other;
    if (batch.schema() != replica->table().schema_id)
      other = STROM_CO_TRY(co_await replica->schema(batch.schema()));
    const model::TableInfo& table = replica->table();
    STROM_CO_TRY(kv::not_retriable(
        check_appended_rows(batch, table, other ? *other : table.schema, target->partition)));
  }
  co_return co_await replica->append(std::move(records), terms.acks, terms.deadline, std::nullopt,
                                     may_resume);
}

Task<Result<kv::PutResult>> put_historical(TabletShard& shard, std::shared_ptr<replica::Replica> replica,
                                           std::shared_ptr<const HistoricalTarget> target,
                                           kv::PutRequest request, WriteTerms terms) {
  const auto batch = STROM_CO_TRY(kv::parse_put(request.records.view()));
  const std::vector<format::KvRecord> records = STROM_CO_TRY(kv::not_retriable(batch.records()));
  const HistoricalTurn turn = STROM_CO_TRY(co_await HistoricalTurn::take(shard, replica, target));
  STROM_CO_TRY(co_await check_tail_memory(shard, replica->loop(), target->services));
  kv::Table& table = *turn.table();
  STROM_CO_TRY(kv::check_schema(table, batch.schema()));
  auto targets = STROM_CO_TRY(table.newest_positions(batch.schema(), std::move(request.target_columns)));
  const auto merger =
      STROM_CO_TRY(table.merger({.target_columns = std::move(targets), .overwrite = request.overwrite}));
  const kv::KeyRouting routing{replica->bucket().bucket, replica->bucket_count(),
                               &replica->table_traffic().misrouted_keys};
  if (request.condition != nullptr) STROM_CO_TRY(request.condition->bind(turn.table(), request.records));
  kv::PutMerge merge(table, *merger, batch.schema(), records, kv::kNothingExpired, routing,
                     request.condition);
  const kv::StoredValues old = STROM_CO_TRY(co_await complete_from_lake(
      *replica, target.get(), read_tail(turn, *replica, target->partition, merge.keys_to_read())));
  kv::ChangelogBuilder changelog(table.rows(), batch.writer(), batch.sequence());
  kv::IdPool no_ids;
  STROM_CO_TRY(kv::not_retriable(merge.run(old, no_ids, changelog)));
  const int32_t offsets = std::max(changelog.record_count(), 1);
  Buffer changes = STROM_CO_TRY(std::move(changelog).finish());
  STROM_CO_TRY(kv::not_retriable(check_rows_partition(table, changes, target->partition)));
  STROM_CO_TRY(turn.check_still_leads());
  const auto appended = STROM_CO_TRY(co_await replica->append(
      Slice::own(std::move(changes)), terms.acks, terms.deadline, std::nullopt, request.may_resume));
  // The append does not say whether the batch was a duplicate.
  if (request.condition != nullptr) request.condition->defer_to(appended.base_offset);
  co_return kv::PutResult{std::min(appended.base_offset + offsets, replica->log().end_offset())};
}

Task<Result<kv::StoredValues>> look_up_historical(TabletShard& shard,
                                                  std::shared_ptr<replica::Replica> replica,
                                                  std::shared_ptr<const HistoricalTarget> target,
                                                  std::vector<Slice> keys) {
  if (!STROM_CO_TRY(historical_table(shard, *replica, *target))->info->has_primary_key())
    co_return make_error(ErrorCode::kNonPrimaryKeyTable, "table {} has no primary key", replica->path().path);
  HistoricalTurn turn = STROM_CO_TRY(co_await HistoricalTurn::take(shard, replica, target));
  std::vector<ByteView> views;
  views.reserve(keys.size());
  for (const Slice& key : keys) views.push_back(key.view());
  TailRows rows = read_tail(turn, *replica, target->partition, views);
  const model::Offset end = std::min(turn.tail().end(), replica->log().end_offset());
  turn.end();
  // The tail includes changes that are not replicated yet.
  STROM_CO_TRY(co_await replica->wait_until_committed(end, target->deadline));
  STROM_CO_TRY(turn.check_still_leads());
  co_return co_await complete_from_lake(*replica, target.get(), std::move(rows));
}

}  // namespace strom::server
