// What the leader of a diskless bucket does: the write-ahead log takes the place of its followers.
#include <algorithm>

#include "base/crc32c.h"
#include "base/logging.h"
#include "replica/replica.h"
#include "replica/wal_recovery.h"

namespace strom::replica {

using async::Task;
using model::Offset;
using remote::wal::Chunk;

// Recovery may have found batches that were never acknowledged. No reader sees them before the tail says
// where this term starts, so every later leader has them too (INV-15).
Task<Status> Replica::attach_to_wal(model::LeaderEpoch epoch, async::StopSource& stop) {
  STROM_CHECK(wal_ == nullptr, "INV-15: bucket {} starts a term without recovery", bucket());
  WalAttachment attachment{.term = {bucket(), epoch}, .start = log_->end_offset()};
  const bool may_have_skipped = deleted_before_ > Offset(0) && log_->start_offset() == deleted_before_ &&
                                attachment.start == deleted_before_;
  if (config_.is_salvaged || may_have_skipped) attachment.salvaged_from = log_->start_offset();
  STROM_CO_TRY(co_await label_cache(loop_, *log_, epoch));
  const AttachedTerm attached =
      STROM_CO_TRY(co_await outlast_outage(loop_, stop, [&] { return config_.wal->attach(attachment); }));
  const model::WalTail& tail = attached.tail;
  high_watermark_ = attachment.start;
  wal_ = std::make_unique<WalTerm>(WalTerm{.span = tail.spans.back(),
                                           .sent = attachment.start,
                                           .committed = attachment.start,
                                           .schema = attached.schema,
                                           .counted_bytes = log_->counters().appended_bytes});
  if ((config_.has_only_copy || tail.consolidated < tail.spans.front().start) &&
      tail.consolidated < attachment.start) {
    wal_->upload_first = attachment.start;
    log_warn("replica", "uploading rows that only the cache may have bucket={} table={} start={} end={}",
             bucket(), path(), tail.consolidated, attachment.start);
  }
  // The streams of earlier terms can be deleted once their rows are in remote segments.
  co_return co_await log_->roll();
}

bool Replica::has_only_copy() const {
  if (wal_term() == nullptr || wal_->upload_first == Offset(0)) return false;
  const auto& copy = tiers_.last_remote();
  return copy == nullptr || copy->manifest.copied_end < wal_->upload_first;
}

Status Replica::check_wal_has_room() const {
  if (has_only_copy()) {
    return make_error(ErrorCode::kNotEnoughReplicas,
                      "bucket {} is uploading rows that object storage has lost; retry", bucket());
  }
  // KV stores buffer uncommitted rows in a budget that replicated tables need too.
  const bool buffers_are_full =
      kv_ != nullptr && config_.states->buffers.used_bytes > config_.states->buffers.max_bytes / 2;
  if (!config_.wal->load().is_full() && !buffers_are_full) return {};
  return make_error(ErrorCode::kNotEnoughReplicas,
                    "bucket {}: the write-ahead buffer is full, because object storage is slow or "
                    "unavailable; retry",
                    bucket());
}

WalLoad* Replica::wal_load() const { return is_diskless() ? &config_.wal->load() : nullptr; }

void Replica::announce_to_wal() {
  const uint64_t appended = log_->counters().appended_bytes;
  const uint64_t bytes = appended - std::exchange(wal_->counted_bytes, appended);
  if (bytes == 0) return;
  if (wal_->unsent_bytes == 0) wal_->waiting_since = loop_.now();
  wal_->unsent_bytes += bytes;
  wal_->uncommitted_bytes += bytes;
  config_.wal->load().uncommitted += bytes;
  config_.wal->announce(bytes);
}

Task<Result<std::optional<Chunk>>> Replica::read_for_wal(size_t max_bytes) {
  auto self = shared_from_this();
  if (!has_batches_for_wal()) co_return std::optional<Chunk>();
  announce_to_wal();
  log::ReadResult read = STROM_CO_TRY(co_await log_->read(
      {.from = wal_->sent, .upper_bound = log_->end_offset(), .max_bytes = max_bytes, .check_crc = true}));
  if (!is_leader()) co_return std::optional<Chunk>();
  STROM_CHECK(
      read.base_offset == wal_->sent && !read.records.empty() && read.records.size() <= wal_->unsent_bytes,
      "INV-15: bucket {} read {} bytes at offset {} for the write-ahead log, which is at {}", bucket(),
      read.records.size(), read.base_offset, wal_->sent);
  format::LogBatchIterator batches(read.records.view(), format::PartialTail::kError);
  while (STROM_CO_TRY(batches.next())) {
    const format::LogBatchHeader header = batches.batch().header();
    if (header.schema <= wal_->schema || header.base_offset < wal_->schemas_checked) continue;
    wal_->awaits_schema = true;
    scope_.spawn(persist_schemas());
    co_return std::optional<Chunk>();
  }
  const remote::wal::Entry entry{.term = {bucket(), wal_->span.epoch},
                                 .term_start = wal_->span.start,
                                 .base = wal_->sent,
                                 .end = read.next_offset,
                                 .bytes = static_cast<uint32_t>(read.records.size()),
                                 .crc = crc32c(read.records.view())};
  wal_->sent = entry.end;
  wal_->unsent_bytes -= entry.bytes;
  wal_->waiting_since = loop_.now();
  co_return std::optional(Chunk{entry, std::move(read.records)});
}

// A restore could not decode a batch whose schema only the metadata store has.
Task<void> Replica::persist_schemas() {
  const Offset end = log_->end_offset();
  const WalAttachment own{.term = {bucket(), wal_->span.epoch}, .start = wal_->span.start};
  const auto attached =
      co_await outlast_outage(loop_, scope_.stop_source(), [&] { return config_.wal->attach(own); });
  if (!is_leader()) co_return;
  if (!attached.ok()) co_return config_.on_term_ended(attached.error());
  wal_->schema = attached->schema;
  wal_->schemas_checked = end;
  wal_->awaits_schema = false;
  config_.wal->announce(wal_->unsent_bytes);
}

void Replica::commit_from_wal(const remote::wal::Entry& entry) {
  if (!is_leader() || wal_ == nullptr || wal_->span.epoch != entry.term.epoch) return;
  STROM_CHECK(entry.base == wal_->committed && entry.end <= wal_->sent,
              "INV-15: bucket {} is committed up to offset {}, but the write-ahead log continues at {}",
              bucket(), wal_->committed, entry.base);
  wal_->committed = entry.end;
  wal_->uncommitted_bytes -= entry.bytes;
  config_.wal->load().uncommitted -= entry.bytes;
  advance_high_watermark();
}

void Replica::leave_wal() {
  if (wal_ != nullptr) config_.wal->load().uncommitted -= std::exchange(wal_->uncommitted_bytes, 0);
}

}  // namespace strom::replica
