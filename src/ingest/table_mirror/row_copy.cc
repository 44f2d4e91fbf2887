#include "ingest/table_mirror/row_copy.h"

#include <algorithm>

#include "format/log_batch.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

// After this long, a feed has its rows acknowledged, and attends to syncs and promotions.
constexpr Millis kFeedStep{100};
constexpr int64_t kBacklogRecords = 256;
constexpr std::chrono::seconds kBacklogTurn{5};
constexpr size_t kMinFetchBytes = 128 << 10;
constexpr size_t kMaxFetchBytes = 2 << 20;

bool awaits_copy(const PartitionState& partition) {
  return std::ranges::any_of(partition.buckets, &BucketState::needs_copy);
}

}  // namespace

// Nothing orders the changes of a key that is in two buckets.
Status RowCopy::check_bucket(const Partition& partition, size_t bucket, const format::RowValue& row) {
  const std::optional<client::RowRouter>& router = table_.session->router;
  if (!router || !router->by_key() || partition.buckets.size() == 1) return {};
  const model::BucketId right =
      STROM_TRY(router->bucket(row, static_cast<int32_t>(partition.buckets.size())));
  if (std::cmp_equal(right.value, bucket)) return {};
  return table_.broken(
      fmt::format("bucket {} of the source's {} has a key of bucket {}, so a client has misrouted it. Delete "
                  "such keys with "
                  "that client, and write them again with Java, Flink or `strom`",
                  bucket, partition.source.path, right));
}

// A power loss of this cluster could otherwise take rows from the source that the target keeps.
Task<Status> RowCopy::fsync_source(Partition& partition) {
  const auto fsynced = STROM_CO_TRY(co_await source_.positions(
      table_.session->source.table_id, partition.source, client::PositionDurability::kFsynced));
  for (size_t i = 0; i < partition.buckets.size(); ++i)
    partition.buckets[i].fsynced = fsynced ? fsynced->buckets[i].log_end.value : INT64_MAX;
  co_return Status();
}

Task<Status> RowCopy::copy_some() {
  Session& session = *table_.session;
  for (const async::Instant until = table_.now() + kFeedStep; table_.now() < until;) {
    if (session.copy) {
      STROM_CO_TRY(co_await copy_page());
      continue;
    }
    const auto next = std::ranges::find_if(session.partitions, [&](const auto& partition) {
      const auto known = table_.state.partitions.find(partition.first);
      return known != table_.state.partitions.end() && awaits_copy(known->second);
    });
    if (next == session.partitions.end()) {
      if (!table_.has_pending_partitions()) context_.copies.leave(&table_);
      co_return session.copied ? co_await table_.checkpoint() : Status();
    }
    if (!context_.copies.enter(&table_)) break;
    // The stored checkpoint has the offset from which the changelog corrects whatever this copy writes.
    STROM_CO_TRY(co_await context_.checkpoints.store());
    const std::vector<BucketState>& buckets = table_.state.partitions.at(next->first).buckets;
    const auto bucket =
        static_cast<size_t>(std::ranges::find_if(buckets, &BucketState::needs_copy) - buckets.begin());
    auto rows = STROM_CO_TRY(co_await BucketCopy::open(source_, session.source, next->second.source, bucket));
    session.copy.emplace(Copy{next->first, bucket, std::move(rows)});
  }
  co_return Status();
}

Task<Status> RowCopy::copy_page() {
  Copy& copy = *table_.session->copy;
  Partition& partition = table_.session->partitions.at(copy.partition);
  STROM_CO_TRY(co_await table_.open_writer(partition));
  STROM_CO_TRY(co_await partition.writer->wait_for_room(worker_.deadline()));
  const std::vector<format::RowValue> rows = STROM_CO_TRY(co_await copy.rows->next());
  if (table_.session->site.same_cluster && copy.count == 0 && !rows.empty())
    STROM_CO_TRY(co_await fsync_source(partition));
  for (const format::RowValue& row : rows) {
    STROM_CO_TRY(check_bucket(partition, copy.bucket, row));
    partition.dirty = true;
    STROM_CO_TRY(partition.writer->copy({table_.source_id(copy.bucket), model::SourcePosition(0)}, row));
  }
  copy.count += std::ssize(rows);
  if (!copy.rows->finished()) co_return Status();
  BucketState& bucket = table_.state.partitions.at(copy.partition).buckets[copy.bucket];
  if (copy.rows->log_end().value < bucket.next) {
    co_return make_error(ErrorCode::kNetwork,
                         "the source has the rows of bucket {} of {} at offset {}, expected {}", copy.bucket,
                         partition.source.path, copy.rows->log_end(), bucket.next);
  }
  bucket.needs_copy = false;
  bucket.consistent = std::max(bucket.consistent, copy.rows->log_end().value);
  table_.state.copied_rows += copy.count;
  table_.session->copied = true;
  co_await copy.rows->close();
  table_.session->copy.reset();
  co_return Status();
}

// Adds the partitions whose start and copy are in the checkpoint to the scan.
Task<Status> RowCopy::start_following() {
  Session& session = *table_.session;
  const TableState& saved = context_.checkpoints.states().at(table_.name);
  for (auto& [name, partition] : session.partitions) {
    const auto known = saved.partitions.find(name);
    if (partition.following || known == saved.partitions.end() || awaits_copy(known->second) ||
        !table_.state.partitions.contains(name) || awaits_copy(table_.state.partitions.at(name)))
      continue;
    STROM_CO_TRY(co_await context_.checkpoints.store());
    client::Connection& connection = *STROM_CO_TRY(co_await source_.scan_connection(number_));
    if (session.scanner == nullptr) {
      const bool has_backlog = table_.records_behind(false) > kBacklogRecords;
      if (has_backlog && !context_.backlogs.enter(&table_)) co_return Status();
      if (has_backlog) session.backlog_since = table_.now();
      if (!has_backlog) context_.backlogs.leave(&table_);
      const size_t tables = context_.checkpoints.states().size();
      const auto bytes = static_cast<int32_t>(
          std::clamp(topic::memory_budget(worker_) / (2 * tables), kMinFetchBytes, kMaxFetchBytes));
      // After any failure the source may have another history, so the scanner itself must not retry.
      session.scanner = STROM_CO_TRY(client::LogScanner::open_empty(
          connection, session.source,
          {.follow = true,
           .max_wait = std::clamp(Millis(10) * static_cast<int64_t>(tables), Millis(500), Millis(3000)),
           .request_bytes = bytes,
           .bucket_bytes = bytes / 2,
           .patience = Millis(-1)}));
    }
    connection.metadata().forget(partition.source.path);
    for (size_t i = 0; i < partition.buckets.size(); ++i) {
      const model::Offset from(partition.buckets[i].cursor.begin(table_.state.partitions.at(name).buckets[i],
                                                                 partition.source.offsets[i].start.value));
      client::BucketRange range{partition.source.bucket(session.source.table_id, i),
                                partition.source.path.partition, from, model::Offset(INT64_MAX)};
      STROM_CO_TRY(from_source(co_await session.scanner->add_range(std::move(range), source_.deadline())));
    }
    partition.following = true;
  }
  co_return Status();
}

Task<void> RowCopy::stop_following() {
  if (table_.session->scanner != nullptr) co_await table_.session->scanner->close();
  table_.session->scanner.reset();
  table_.session->backlog_since.reset();
  context_.backlogs.leave(&table_);
  for (auto& [name, partition] : table_.session->partitions) partition.following = false;
}

Task<Status> RowCopy::follow_some() {
  Session& session = *table_.session;
  STROM_CO_TRY(co_await start_following());
  if (session.scanner == nullptr) {
    if (!session.copy) co_await worker_.pause(kFeedStep / 2);
    co_return Status();
  }
  const async::Deadline until = async::Deadline::after(worker_.loop(), session.copy ? Millis(0) : kFeedStep);
  do {
    const std::vector<client::LogRows> batches =
        STROM_CO_TRY(from_source(co_await session.scanner->poll(until)));
    for (const client::LogRows& batch : batches) STROM_CO_TRY(co_await write(batch));
    // Small writes to a source in this cluster share an fsync.
    if (session.site.same_cluster && !batches.empty() && batches.size() < 4 && !session.backlog_since &&
        batches.front().batch().size() < kMinFetchBytes / 4)
      co_await async::sleep_until(worker_.loop(), until);
  } while (!until.passed(worker_.loop()));
  const auto positions = session.scanner->positions();
  const auto ends = session.scanner->high_watermarks();
  for (auto& [name, partition] : session.partitions) {
    for (size_t i = 0; partition.following && i < partition.buckets.size(); ++i) {
      const model::TableBucket id = partition.source.bucket(session.source.table_id, i);
      model::Offset& end = partition.source.offsets[i].end;
      if (ends.contains(id)) end = std::max(end, ends.at(id));
      if (positions.contains(id) && !partition.buckets[i].cursor.advance(
                                        table_.state.partitions.at(name).buckets[i], positions.at(id).value))
        co_return diverged(partition, i);
    }
  }
  if (session.backlog_since && table_.records_behind(false) <= kBacklogRecords) {
    session.backlog_since.reset();
    context_.backlogs.leave(&table_);
  }
  if (session.backlog_since && table_.now() - *session.backlog_since > kBacklogTurn &&
      context_.backlogs.contended())
    co_await stop_following();
  co_return Status();
}

Error RowCopy::diverged(const Partition& partition, size_t bucket) {
  return table_.broken(fmt::format(
      "the source's log was truncated: bucket {} of {} has other rows than before below offset {}", bucket,
      partition.source.path, table_.state.partitions.at(partition.source.name()).buckets[bucket].seen));
}

Task<Status> RowCopy::write(const client::LogRows& batch) {
  const std::string name = batch.partition() != nullptr ? *batch.partition() : "";
  Partition& partition = table_.session->partitions.at(name);
  const auto index = static_cast<size_t>(batch.bucket().bucket.value);
  BucketState& state = table_.state.partitions.at(name).buckets[index];
  Bucket& bucket = partition.buckets[index];
  const auto view = STROM_CO_TRY(from_source(format::LogBatchView::parse(batch.batch().view())));
  // The scanner would leave out the new columns.
  if (view.schema() > table_.session->source.schema_id) co_return columns_changed();
  const int64_t end = batch.first_offset().value + batch.row_count();
  if (table_.session->site.same_cluster && end > std::max(bucket.fsynced, state.next))
    STROM_CO_TRY(co_await fsync_source(partition));
  if (!bucket.cursor.take(
          state, {view.base_offset().value, batch.first_offset().value, end, view.commit_timestamp().value}))
    co_return diverged(partition, index);
  if (end <= state.next) co_return Status();
  STROM_CO_TRY(co_await table_.open_writer(partition));
  client::SourceWriter& writer = *partition.writer;
  // Waiting before the batch is decoded leaves only one decoded batch in memory, for all tables.
  if (writer.full()) STROM_CO_TRY(co_await writer.wait_for_room(worker_.deadline()));
  const std::vector<client::ChangedRow> rows = STROM_CO_TRY(from_source(batch.decode_changes()));
  model::SourcePoint at{table_.source_id(index), model::SourcePosition(batch.first_offset().value)};
  for (const auto& [change, row] : rows) {
    at.position = at.position.next();
    if (at.position.value <= state.next || change == format::ChangeType::kUpdateBefore) continue;
    STROM_CO_TRY(check_bucket(partition, index, row));
    partition.dirty = true;
    STROM_CO_TRY(change == format::ChangeType::kDelete ? writer.remove(at, row) : writer.write(at, row));
    const bool is_copied = at.position.value <= state.consistent;
    if (!is_copied) ++changes_;
    if (is_copied && (!table_.session->router || !source_.can_scan())) ++table_.state.copied_rows;
  }
  state.next = end;
  co_return Status();
}

}  // namespace strom::ingest::table_mirror
