#include "client/table_offsets.h"

#include <map>

#include "async/join.h"
#include "client/call.h"
#include "client/table_leaders.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/table_offsets.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

constexpr size_t kPartitionsAtOnce = 16;
constexpr async::Duration kQuietWait = std::chrono::seconds(1);

using OffsetsByBucket = std::map<model::TableBucket, BucketOffsets>;

Task<Status> ask_table_offsets(Channel channel, model::TableId table, std::vector<LedBucket> buckets,
                               OffsetsByBucket& offsets, const OffsetListing& how, Deadline deadline) {
  if (buckets.empty()) co_return Status();
  proto::ListTableOffsetsRequest request;
  request.set_table_id(table.value);
  for (const LedBucket& bucket : buckets) {
    proto::PbRoutedBucket& asked = *request.add_buckets();
    rpc::set_bucket(asked, bucket.id);
    asked.set_routing_bucket_count(bucket.bucket_count);
  }
  const auto response = STROM_CO_TRY(
      co_await rpc::call<rpc::ApiKey::kListTableOffsets>(*channel, std::move(request), deadline));
  for (const proto::PbBucketOffsetRange& entry : response.buckets()) {
    const model::TableBucket bucket = bucket_named_by(table, entry);
    offsets[bucket] = {model::Offset(entry.start_offset()), model::Offset(entry.high_watermark())};
    if (how.row_counts != nullptr) how.row_counts->erase(bucket);  // An earlier leader may have told one.
    if (how.row_counts != nullptr && entry.has_row_count())
      (*how.row_counts)[bucket] = {entry.row_count(), model::Offset(entry.row_count_offset())};
    if (how.source_marks != nullptr) how.source_marks->erase(bucket);
    if (how.source_marks != nullptr && entry.has_source_end())
      (*how.source_marks)[bucket] = {model::Offset(entry.source_end()),
                                     model::SourcePosition(entry.unsettled())};
    if (how.refills != nullptr) (*how.refills)[bucket] = entry.refills();
    if (how.loss_epochs != nullptr && entry.has_loss_epoch())
      (*how.loss_epochs)[bucket] = model::LeaderEpoch(entry.loss_epoch());
  }
  co_return Status();
}

// Leaves the offsets of a partition empty unless all its buckets have responded.
Task<std::vector<PartitionOffsets>> list_offsets_by_server(Connection& connection, model::TableId table,
                                                           const std::vector<ListedPartition>& partitions,
                                                           const OffsetListing& how, Deadline deadline) {
  const BucketFilter& wanted = how.wanted;
  std::vector<model::PhysicalTablePath> paths;
  paths.reserve(partitions.size());
  for (const ListedPartition& partition : partitions) paths.push_back(partition.path);
  OffsetsByBucket offsets;
  AskLeader ask = [&](Channel channel, std::vector<LedBucket> buckets, Deadline until) {
    std::erase_if(buckets, [&](const LedBucket& own) {
      return wanted && !wanted(own.id.bucket.value, own.bucket_count);
    });
    return ask_table_offsets(std::move(channel), table, std::move(buckets), offsets, how, until);
  };
  const auto located =
      co_await ask_table_leaders(connection, table, std::move(paths), std::move(ask), deadline);
  std::vector<PartitionOffsets> all(partitions.size());
  for (size_t i = 0; i < all.size(); ++i) {
    for (int32_t bucket = 0; wanted && bucket < located[i].bucket_count; ++bucket) {
      if (!wanted(bucket, located[i].bucket_count))
        offsets.try_emplace({table, located[i].partition, model::BucketId(bucket)});
    }
    if (located[i].partition != partitions[i].id || !located[i].is_covered_by(offsets)) continue;
    for (int32_t bucket = 0; bucket < located[i].bucket_count; ++bucket)
      all[i].push_back(offsets.at({table, partitions[i].id, model::BucketId(bucket)}));
    connection.metadata().forget(partitions[i].path);
  }
  co_return all;
}

Task<Result<PartitionOffsets>> list_partition_offsets(Connection& connection, model::TableId table,
                                                      ListedPartition partition, async::Duration patience,
                                                      std::function<void(const Error&)>& on_wait) {
  Admin admin(connection);
  const model::PhysicalTablePath& path = partition.path;
  const Deadline deadline = Deadline::after(connection.loop(), patience);
  PartitionOffsets offsets;
  const Deadline first = on_wait ? deadline.earlier(connection.loop().now() + kQuietWait) : deadline;
  const bool is_probe = on_wait != nullptr;
  auto starts = co_await admin.offsets(path, Position::earliest(), first);
  if (is_probe && !starts.ok() && may_pass(starts.code())) {
    if (on_wait) std::exchange(on_wait, nullptr)(starts.error());
    starts = co_await admin.offsets(path, Position::earliest(), deadline);
  }
  const auto ends = starts.ok() ? co_await admin.offsets(path, Position::latest(), deadline) : starts;
  if (ends.code() == ErrorCode::kPartitionNotExists) co_return offsets;
  if (!ends.ok()) co_return ends.error();
  // The offsets were asked for by name.
  const auto placement = STROM_CO_TRY(co_await admin.placement(path, table, deadline));
  if (placement->partition != partition.id || starts->size() != ends->size()) {
    co_return make_error(ErrorCode::kPartitionNotExists, "{} was dropped and recreated during the scan",
                         path);
  }
  for (size_t i = 0; i < ends->size(); ++i) offsets.push_back({(*starts)[i], (*ends)[i]});
  co_return offsets;
}

}  // namespace

Task<Result<std::vector<PartitionOffsets>>> list_table_offsets(Connection& connection, model::TableId table,
                                                               std::vector<ListedPartition> partitions,
                                                               async::Duration patience, OffsetListing how) {
  std::vector<PartitionOffsets> all = co_await list_offsets_by_server(
      connection, table, partitions, how, Deadline::after(connection.loop(), patience));
  std::vector<size_t> missing;
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i].empty()) missing.push_back(i);
  }
  const auto list_one = [&](size_t i) {
    return list_partition_offsets(connection, table, partitions[i], patience, how.on_wait);
  };
  auto listed = co_await async::for_each(connection.loop(), missing, kPartitionsAtOnce, list_one);
  std::vector<ListedPartition> recovered;
  for (size_t i = 0; i < missing.size(); ++i) {
    all[missing[i]] = STROM_CO_TRY(std::move(listed[i]));
    if (how.loss_epochs != nullptr) recovered.push_back(partitions[missing[i]]);
  }
  if (recovered.empty()) co_return all;
  // Only this request returns loss epochs, and a failover is when they change.
  std::vector<PartitionOffsets> again = co_await list_offsets_by_server(
      connection, table, recovered, how, Deadline::after(connection.loop(), patience));
  for (size_t i = 0; i < missing.size(); ++i) {
    if (!again[i].empty()) all[missing[i]] = std::move(again[i]);
  }
  co_return all;
}

}  // namespace strom::client
