#include "http/api/log_seek.h"

#include <numeric>

#include "async/join.h"
#include "client/call.h"
#include "http/api/bucket_status.h"
#include "model/lake_table_node.h"
#include "rpc/proto/lake_record.pb.h"
#include "rpc/proto/log.pb.h"

namespace strom::http {

using async::Task;
using model::Offset;

namespace {

constexpr size_t kConcurrentSeeks = 32;
// Remote storage that hangs must leave time to read the local records.
constexpr async::Duration kLogStartTimeout = std::chrono::seconds(2);

class LogSeek {
 public:
  LogSeek(ApiCall& call, const model::TableInfo& table, const RowQuery& query)
      : call_(call), table_(table), query_(query), start_{.cursor = query.cursor} {}

  Task<Result<LogStart>> run() {
    start_.cursor.next.clear();
    auto found = co_await read_buckets(call_, table_.path, query_.cursor.partition);
    if (query_.by_key && found.code() == ErrorCode::kPartitionNotExists) co_return start_;
    buckets_ = STROM_CO_TRY(std::move(found));
    choose_buckets();
    if (STROM_CO_TRY(call_.choice("removed", {"show", "hide"})) == "hide")
      hidden_until_ = STROM_CO_TRY(co_await last_removal());
    if (table_.is_rescaled() && table_.is_partitioned()) {
      const auto partitions = STROM_CO_TRY(co_await call_.partitions(table_.path));
      for (const client::PartitionInfo& partition : partitions)
        bucket_counts_[partition.id] = partition.bucket_count;
    }
    servers_ = STROM_CO_TRY(co_await call_.session.tablet_servers(call_.deadline));
    log_start_deadline_ = call_.within(kLogStartTimeout);
    std::vector<size_t> indexes(buckets_.size());
    std::iota(indexes.begin(), indexes.end(), 0);
    const auto results = co_await async::for_each(call_.session.loop(), std::move(indexes), kConcurrentSeeks,
                                                  [this](size_t i) { return add_bucket(buckets_[i]); });
    for (const Status& result : results) {
      if (!result.ok()) co_return result.error();
    }
    std::ranges::sort(start_.logs, {}, [](const BucketLog& log) { return log.all.bucket; });
    note_gaps();
    keep_cursor_full();
    co_return std::move(start_);
  }

 private:
  // A bucket that did not exist when the cursor was made is read from its start. Topics gain buckets, and an
  // undo brings back a partition with an old ID.
  bool is_new(const model::TableBucket& key) const {
    if (key.partition && *key.partition > query_.cursor.newest_partition) return true;
    return query_.cursor.next.size() < kMaxCursorBuckets;
  }

  // A full cursor may have omitted buckets, which would count as new once a partition is dropped.
  void keep_cursor_full() {
    if (query_.cursor.next.size() < kMaxCursorBuckets) return;
    for (const auto& entry : query_.cursor.next) {
      const auto is_read = [&](const BucketStatus& one) { return bucket_key(one) == entry.first; };
      if (start_.cursor.next.size() >= kMaxCursorBuckets || std::ranges::any_of(buckets_, is_read)) continue;
      start_.cursor.next.insert(entry);
      ++start_.dropped_buckets;
    }
  }

  // The condition of a removal is not stored, so any record up to this time may have a removed row.
  Task<Result<model::Timestamp>> last_removal() {
    if (table_.has_primary_key() || !table_.options.lake_format) co_return table_.purged;
    proto::LakeRecordRequest request;
    request.set_node_only(true);
    client::set_path(request.mutable_table_path(), table_.path);
    const auto record = STROM_CO_TRY(
        co_await call_.session.call<rpc::ApiKey::kLakeRecord>(std::move(request), call_.deadline));
    const auto node = STROM_CO_TRY(model::LakeTableNode::parse_json(record.node()));
    co_return node.removal ? node.removal->time : model::kNoTimestamp;
  }

  void choose_buckets() {
    if (const auto only = query_.cursor.bucket)
      std::erase_if(buckets_, [&](const BucketStatus& one) { return bucket_key(one).bucket != *only; });
    const size_t total = buckets_.size();
    model::PartitionId& newest = start_.cursor.newest_partition;
    for (const BucketStatus& bucket : buckets_)
      newest = std::max(newest, bucket_key(bucket).partition.value_or(newest));
    std::erase_if(buckets_, [&](const BucketStatus& bucket) {
      const model::TableBucket key = bucket_key(bucket);
      return query_.continues() && !query_.cursor.next.contains(key) && !is_new(key);
    });
    std::ranges::sort(buckets_, {}, [](const BucketStatus& bucket) {
      const proto::PbReplicaStatus& leader = bucket.leader_status();
      return std::tuple(-leader.last_write_ms(), -leader.high_watermark(), bucket_key(bucket));
    });
    buckets_.resize(std::min(buckets_.size(), kMaxCursorBuckets));
    start_.omitted_buckets = total - buckets_.size();
    if (start_.omitted_buckets == 0) return;
    call_.missing.push_back(fmt::format(
        "Only {} of {} buckets are read, the most recently written; choose a partition or bucket.",
        buckets_.size(), total));
  }

  // Returns the first offset that was committed at or after `time`, or without it the first readable one.
  Task<Result<Offset>> list_offset(LogRange log, std::optional<int64_t> time, async::Deadline deadline) {
    constexpr int32_t kEarliest = 0;
    constexpr int32_t kByTime = 2;
    const auto address = servers_.find(log.leader);
    if (address == servers_.end())
      co_return make_error(ErrorCode::kLeaderNotAvailable, "tablet server {} is down", log.leader);
    proto::ListOffsetsRequest request;
    request.set_follower_server_id(model::kNoServer.value);
    request.set_table_id(log.bucket.table.value);
    if (log.bucket.partition) request.set_partition_id(log.bucket.partition->value);
    if (log.bucket_count) request.set_routing_bucket_count(*log.bucket_count);
    request.add_bucket_id(log.bucket.bucket.value);
    request.set_offset_type(time ? kByTime : kEarliest);
    if (time) request.set_starttimestamp(*time);
    const auto channel = STROM_CO_TRY(co_await call_.session.channel(address->second, deadline));
    const auto response =
        STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kListOffsets>(*channel, std::move(request), deadline));
    if (response.buckets_resp().empty())
      co_return make_error(ErrorCode::kNetwork, "the list of offsets lacks bucket {}", log.bucket);
    const auto& bucket = response.buckets_resp(0);
    if (bucket.has_error_code()) co_return Error{ErrorCode(bucket.error_code()), bucket.error_message()};
    co_return Offset(bucket.offset());
  }

  Task<BucketLog> describe_log(const BucketStatus& bucket) {
    const proto::PbReplicaStatus& leader = bucket.leader_status();
    const model::TableBucket key = bucket_key(bucket);
    const Offset end(leader.has_last_stable_offset() ? leader.last_stable_offset() : leader.high_watermark());
    BucketLog log{.all = {key, model::ServerId(bucket.leader()), Offset(first_offset(leader)), end,
                          std::nullopt, bucket_counts_[key.partition]},
                  .local_start = Offset(leader.local_start_offset())};
    if (leader.has_last_write_ms()) log.all.last_write = model::Timestamp(leader.last_write_ms());
    if (bucket.path().has_partition_name()) log.partition_name = bucket.path().partition_name();
    // The leader has not read its remote manifest yet. If it cannot, reads of older offsets must fail too.
    if (!leader.has_log_start_offset() && log.all.from > Offset(0)) {
      const auto first = co_await list_offset(log.all, std::nullopt, log_start_deadline_);
      log.all.from = first.ok() ? *first : Offset(0);
    }
    log.all.to = std::max(log.all.from, log.all.to);
    log.record_bytes +=
        (leader.local_log_bytes() + leader.remote_log_bytes()) / (log.all.to - log.all.from + 1);
    co_return log;
  }

  // Returns the position as far as the request alone determines it.
  Offset requested_offset(const model::TableBucket& key) const {
    if (query_.start == RowQuery::Start::kNewest) return kUnknownOffset;
    if (query_.start == RowQuery::Start::kOffset) return Offset(query_.offset_or_time);
    const auto known = query_.cursor.next.find(key);
    return known == query_.cursor.next.end() ? Offset(0) : known->second;
  }

  Task<Status> add_bucket(const BucketStatus& bucket) {
    const model::TableBucket key = bucket_key(bucket);
    Offset& position = start_.cursor.next[key] = requested_offset(key);
    if (!bucket.has_leader_status()) {
      if (query_.start != RowQuery::Start::kOffset && query_.start != RowQuery::Start::kTime)
        co_return Status();
      co_return make_error(
          ErrorCode::kLeaderNotAvailable,
          "failed to seek in table {}: bucket {} has no reachable leader; retry, or choose another bucket",
          table_.path, key.bucket);
    }
    BucketLog log = co_await describe_log(bucket);
    if (hidden_until_ != model::kNoTimestamp && log.all.from < log.all.to) {
      const auto found = co_await list_offset(log.all, hidden_until_.value + 1, call_.deadline);
      if (!found.ok() && found.code() != ErrorCode::kInvalidTimestamp) co_return found.error();
      const Offset first = found.ok() ? std::clamp(*found, log.all.from, log.all.to) : log.all.to;
      if (std::exchange(log.all.from, first) < first) start_.hides_records = true;
    }
    if (query_.start == RowQuery::Start::kTime) {
      const auto found = co_await list_offset(log.all, query_.offset_or_time, call_.deadline);
      if (!found.ok() && found.code() != ErrorCode::kInvalidTimestamp) co_return found.error();
      position = found.ok() ? *found : log.all.to;  // A time in the future is the end.
      log.all.to = std::max(log.all.to, position);
    }
    if (position == kUnknownOffset) position = log.all.to;
    if (query_.continues() && position > log.all.to) {
      // A new leader's high watermark can be lower for a moment, but not the end of its log.
      if (position.value > bucket.leader_status().log_end_offset()) ++truncated_;
      co_return Status();
    }
    log.position = std::clamp(position, log.all.from, log.all.to);
    if (query_.start == RowQuery::Start::kAfterCursor) expired_ += log.position - position;
    // Going backwards keeps an expired position, so that a later step forwards reports the gap.
    if (query_.start != RowQuery::Start::kBeforeCursor) position = log.position;
    start_.logs.push_back(std::move(log));
    co_return Status();
  }

  void note_gaps() {
    if (expired_ > 0)
      call_.missing.push_back(fmt::format("{} records expired before they were read.", expired_));
    if (truncated_ == 0) return;
    call_.missing.push_back(
        fmt::format("The cursor is past the end of {} buckets, whose logs were truncated or restored; start "
                    "again without a cursor.",
                    truncated_));
  }

  ApiCall& call_;
  const model::TableInfo& table_;
  const RowQuery& query_;
  LogStart start_;
  std::vector<BucketStatus> buckets_;
  std::map<std::optional<model::PartitionId>, std::optional<int32_t>> bucket_counts_;
  std::map<model::ServerId, async::Address> servers_;
  async::Deadline log_start_deadline_;
  int64_t expired_ = 0;
  int32_t truncated_ = 0;
  model::Timestamp hidden_until_ = model::kNoTimestamp;
};

}  // namespace

Task<Result<LogStart>> seek_log(ApiCall& call, const model::TableInfo& table, const RowQuery& query) {
  LogSeek seek(call, table, query);
  co_return co_await seek.run();
}

}  // namespace strom::http
