#include "replica/wal_durability.h"

#include "base/logging.h"
#include "remote/wal/writer.h"
#include "replica/wal_recovery.h"

namespace strom::replica {

using async::Task;
using model::Offset;
using remote::wal::Chunk;

// Recovery may have found batches that were never acknowledged. No reader sees them before the tail says
// where this term starts, so every later leader has them too (INV-15).
Task<Status> WalDurability::prepare_term(const model::LeaderAndIsr& role, async::StopSource& stop) {
  if (!replica_.fills_start_offset(role)) STROM_CO_TRY(co_await replica_.skip_deleted_offsets());
  STROM_CHECK(term_ == nullptr, "INV-15: bucket {} starts a term without recovery", replica_.bucket());
  WalAttachment attachment{.term = {replica_.bucket(), role.leader_epoch}, .start = log_.end_offset()};
  const Offset deleted = replica_.table().options.topic.start_offset(replica_.bucket().bucket);
  const bool may_have_skipped =
      deleted > Offset(0) && log_.start_offset() == deleted && attachment.start == deleted;
  if (config_.is_salvaged || may_have_skipped) attachment.salvaged_from = log_.start_offset();
  STROM_CO_TRY(co_await label_cache(replica_.loop(), log_, role.leader_epoch));
  const AttachedTerm attached = STROM_CO_TRY(
      co_await outlast_outage(replica_.loop(), stop, [&] { return config_.wal->attach(attachment); }));
  const model::WalTail& tail = attached.tail;
  replica_.commit_recovered(attachment.start);
  term_ = std::make_unique<WalTerm>(WalTerm{.span = tail.spans.back(),
                                            .sent = attachment.start,
                                            .committed = attachment.start,
                                            .schema = attached.schema,
                                            .counted_bytes = log_.counters().appended_bytes});
  if ((config_.has_only_copy || tail.consolidated < tail.spans.front().start) &&
      tail.consolidated < attachment.start) {
    term_->upload_first = attachment.start;
    log_warn("replica", "uploading rows that only the cache may have bucket={} table={} start={} end={}",
             replica_.bucket(), replica_.path(), tail.consolidated, attachment.start);
  }
  // The streams of earlier terms can be deleted once their rows are in remote segments.
  co_return co_await log_.roll();
}

// WalRecovery has set it, unless the log was salvaged.
Task<Result<Offset>> WalDurability::find_loss(const model::LeaderAndIsr& /*role*/) {
  co_return config_.is_salvaged ? log_.end_offset() : log_.lost_at();
}

// INV-15: a successor continues at the remote log's end, so even expired rows must get there.
Offset WalDurability::retain_from() const {
  const auto& copy = replica_.tiers().last_remote();
  const Offset uploaded = copy != nullptr ? copy->manifest.copied_end : Offset(0);
  return term_ != nullptr ? std::min(uploaded, term_->copy_from.value_or(uploaded)) : uploaded;
}

bool WalDurability::has_only_copy() const {
  return term() != nullptr && term_->upload_first > Offset(0) && retain_from() < term_->upload_first;
}

Status WalDurability::admit(Acks /*acks*/) const {
  if (has_only_copy()) {
    return make_error(ErrorCode::kNotEnoughReplicas,
                      "bucket {} is uploading rows that object storage may have lost; retry",
                      replica_.bucket());
  }
  // KV stores buffer uncommitted rows in a budget that replicated tables need too.
  const bool buffers_are_full = replica_.state_if_open() != nullptr &&
                                config_.states->buffers.used_bytes > config_.states->buffers.max_bytes / 2;
  if (!config_.wal->load().is_full() && !buffers_are_full) return {};
  return make_error(ErrorCode::kNotEnoughReplicas,
                    "bucket {}: the write-ahead buffer is full, because object storage is slow or "
                    "unavailable{}; retry",
                    replica_.bucket(), config_.wal->load().failure_note());
}

Task<Error> WalDurability::refusal(Error error) const {
  if (!blames_client(error)) co_return error;
  if (replica_.is_leader()) {
    if (co_await config_.wal->is_current({replica_.bucket(), replica_.leader_epoch()})) co_return error;
  }
  co_return may_be_deposed(replica_.bucket(), error);
}

void WalDurability::note_append() {
  const uint64_t appended = log_.counters().appended_bytes;
  const uint64_t bytes = appended - std::exchange(term_->counted_bytes, appended);
  if (bytes == 0) return;
  if (term_->unsent_bytes == 0) term_->waiting_since = replica_.loop().now();
  term_->unsent_bytes += bytes;
  term_->uncommitted_bytes += bytes;
  config_.wal->load().uncommitted += bytes;
  config_.wal->announce(bytes);
}

Task<Result<std::optional<Chunk>>> WalDurability::read(size_t max_bytes) {
  auto self = replica_.shared_from_this();
  if (!has_batches()) co_return std::optional<Chunk>();
  note_append();
  if (term_->copy_from) co_return co_await read_copy(max_bytes);
  log::ReadResult read = STROM_CO_TRY(co_await log_.read(
      {.from = term_->sent, .upper_bound = log_.end_offset(), .max_bytes = max_bytes, .check_crc = true}));
  if (!replica_.is_leader()) co_return std::optional<Chunk>();
  STROM_CHECK(
      read.base_offset == term_->sent && !read.records.empty() && read.records.size() <= term_->unsent_bytes,
      "INV-15: bucket {} read {} bytes at offset {} for the write-ahead log, which is at {}",
      replica_.bucket(), read.records.size(), read.base_offset, term_->sent);
  format::LogBatchIterator batches(read.records.view(), format::PartialTail::kError);
  while (STROM_CO_TRY(batches.next())) {
    const format::LogBatchHeader header = batches.batch().header();
    if (header.schema <= term_->schema || header.base_offset < term_->schemas_checked) continue;
    term_->awaits_schema = true;
    scope_.spawn(persist_schemas());
    co_return std::optional<Chunk>();
  }
  term_->sent = read.next_offset;
  term_->unsent_bytes -= read.records.size();
  term_->waiting_since = replica_.loop().now();
  co_return std::optional(chunk_of(std::move(read)));
}

// The read has checked the CRC of each batch.
Chunk WalDurability::chunk_of(log::ReadResult read) const {
  const remote::wal::Entry entry{.term = {replica_.bucket(), term_->span.epoch},
                                 .term_start = term_->span.start,
                                 .base = read.base_offset,
                                 .end = read.next_offset,
                                 .bytes = static_cast<uint32_t>(read.records.size()),
                                 .crc = remote::wal::checked_batches_crc(read.records.view())};
  return {entry, std::move(read.records)};
}

bool WalDurability::rewind(Offset from) {
  from = std::max(from, term_->span.start);
  if (from < log_.start_offset() || from >= term_->sent) return false;
  term_->copy_from = from;
  config_.wal->announce(remote::wal::kObjectBytes);
  return true;
}

Task<Result<std::optional<Chunk>>> WalDurability::read_copy(size_t max_bytes) {
  log::ReadResult read = STROM_CO_TRY(co_await log_.read({.from = term_->copy_from.value_or(term_->sent),
                                                          .upper_bound = term_->sent,
                                                          .max_bytes = max_bytes,
                                                          .check_crc = true}));
  if (!replica_.is_leader()) co_return std::optional<Chunk>();
  term_->copy_from = read.next_offset < term_->sent ? std::optional(read.next_offset) : std::nullopt;
  term_->waiting_since = replica_.loop().now();
  co_return std::optional(chunk_of(std::move(read)));
}

// A restore could not decode a batch whose schema only the metadata store has.
Task<void> WalDurability::persist_schemas() {
  const Offset end = log_.end_offset();
  const WalAttachment own{.term = {replica_.bucket(), term_->span.epoch}, .start = term_->span.start};
  const auto attached = co_await outlast_outage(replica_.loop(), scope_.stop_source(),
                                                [&] { return config_.wal->attach(own); });
  if (!replica_.is_leader()) co_return;
  if (!attached.ok()) co_return config_.on_term_ended(attached.error());
  term_->schema = attached->schema;
  term_->schemas_checked = end;
  term_->awaits_schema = false;
  config_.wal->announce(term_->unsent_bytes);
}

void WalDurability::commit(const remote::wal::Entry& entry) {
  if (!replica_.is_leader() || term_ == nullptr || term_->span.epoch != entry.term.epoch) return;
  if (entry.end <= term_->committed) return;  // It is a copy.
  STROM_CHECK(entry.base == term_->committed && entry.end <= term_->sent,
              "INV-15: bucket {} is committed up to offset {}, but the write-ahead log continues at {}",
              replica_.bucket(), term_->committed, entry.base);
  term_->committed = entry.end;
  term_->uncommitted_bytes -= entry.bytes;
  config_.wal->load().uncommitted -= entry.bytes;
  replica_.advance_high_watermark();
}

void WalDurability::close() {
  if (term_ != nullptr) config_.wal->load().uncommitted -= std::exchange(term_->uncommitted_bytes, 0);
}

}  // namespace strom::replica
