// What a Replica of a topic does for Kafka transactions: admits their batches, appends their markers, and
// repairs what lost snapshots or lost data have left. Rationale:
// docs/decisions/0104-transactions-in-the-log.md.
#include <algorithm>

#include "async/backoff.h"
#include "base/contains.h"
#include "base/logging.h"
#include "kafka/error.h"
#include "kafka/stored_batch.h"
#include "log/log_directory.h"
#include "remote/writer_rebuild.h"
#include "replica/replica.h"
#include "replica/wal_port.h"

namespace strom::replica {

using async::Task;
using model::Offset;
using model::OpenTransaction;
using model::Producer;

namespace {

constexpr int kTransactionRepairsPerWarning = 16;

}  // namespace

Offset Replica::last_stable_offset() const {
  if (!table_->is_topic()) return high_watermark_;
  const log::TransactionState& state = log_->transactions();
  return state.is_known() ? state.last_stable_offset(high_watermark_) : Offset(0);
}

bool Replica::has_open_transaction(Producer producer) const {
  const OpenTransaction* open = log_->transactions().find_open(producer.id);
  return open != nullptr && open->producer.epoch == producer.epoch;
}

std::vector<OpenTransaction> Replica::open_transactions() const {
  std::vector<OpenTransaction> found;
  for (const auto& [first, open] : log_->transactions().open()) {
    found.push_back(open);
    found.back().is_overtaken = contains(overtaken_, first);
  }
  return found;
}

Status Replica::admit_plain(ByteView stored) const {
  const auto batch = format::LogBatchHeader::parse(stored);
  if (!table_->is_topic() || !batch.ok() || !Producer::is_producer(batch->writer)) return {};
  const Producer producer = Producer::of(batch->writer);
  const OpenTransaction* open = log_->transactions().find_open(producer.id);
  if (open == nullptr || producer.epoch < open->producer.epoch) return {};  // The log refuses an old epoch.
  return kafka::error(kafka::Code::kInvalidTxnState,
                      "producer {} has an open transaction in bucket {}, but its batch is not transactional",
                      producer.id, bucket());
}

// Neither a batch nor a marker may join a transaction whose own marker may have been lost.
Status Replica::admit_in_transaction(int64_t producer_id) const {
  if (!table_->is_topic())
    return make_error(ErrorCode::kInvalidTable, "table {} is not a Kafka topic", path_);
  if (!log_->transactions().is_known()) {
    return make_error(ErrorCode::kNotEnoughReplicas,
                      "bucket {} is rebuilding its lost writer snapshots; retry", bucket());
  }
  const OpenTransaction* open = log_->transactions().find_open(producer_id);
  if (open == nullptr || open->first_offset >= log_->lost_at()) return {};
  return make_error(ErrorCode::kNotEnoughReplicas,
                    "bucket {} may have lost data, and is aborting the transaction of producer {}; retry",
                    bucket(), producer_id);
}

Status Replica::admit_transactional(ByteView stored, std::optional<model::TransactionNumber> number) {
  const format::LogBatchHeader batch = STROM_TRY(format::LogBatchHeader::parse(stored));
  if (batch.transaction_role() != format::TransactionRole::kData || !Producer::is_producer(batch.writer)) {
    return kafka::error(kafka::Code::kInvalidRecord,
                        "expected a transactional batch with a producer ID for bucket {}", bucket());
  }
  const Producer producer = Producer::of(batch.writer);
  STROM_TRY(admit_in_transaction(producer.id));
  const log::WriterState& writers = log_->writers();
  if (producer.epoch < writers.epoch_of(producer.id).value_or(0)) return {};  // The log refuses it.
  const OpenTransaction* open = writers.transactions().find_open(producer.id);
  if (open != nullptr && open->producer.epoch < producer.epoch) {
    std::erase_if(overtaken_, [&](Offset first) { return !writers.transactions().open().contains(first); });
    if (!contains(overtaken_, open->first_offset)) overtaken_.push_back(open->first_offset);
    return make_error(
        ErrorCode::kNotEnoughReplicas,
        "producer {} uses epoch {}, but its transaction of epoch {} is still open at offset {} of "
        "bucket {}; retry",
        producer.id, producer.epoch, open->producer.epoch, open->first_offset, bucket());
  }
  const log::LastMarker* last = writers.last_marker(producer.id);
  const bool has_ended = number
                             ? config_.checks_transaction_numbers && last != nullptr && last->covers(*number)
                             : open == nullptr;
  if (!has_ended) return {};
  return kafka::error(kafka::Code::kInvalidTxnState, "the transaction of producer {} has ended in bucket {}",
                      producer.id, bucket());
}

Task<Result<AppendAnswer>> Replica::append_transactional(TransactionalAppend batch) {
  auto appending = append_as(shared_from_this(), std::move(batch.stored), batch.acks, batch.deadline, true,
                             std::nullopt, batch.may_resume && !batch.starts_at_zero, &batch);
  Result<AppendAnswer> appended = co_await std::move(appending);
  if (!batch.starts_at_zero || appended.code() != ErrorCode::kUnknownWriterId) co_return appended;
  co_return make_error(ErrorCode::kOutOfOrderSequence,
                       "the first batch of a transaction must have sequence 0 in each partition");
}

Task<Status> Replica::append_marker(model::TransactionMarker marker, async::Instant deadline) {
  auto self = shared_from_this();
  STROM_CO_TRY(check_leads());
  STROM_CO_TRY(admit_in_transaction(marker.producer.id));
  // The transaction's batches were refused, and its marker would take an offset of the source.
  if (mirror_ != 0 && log_->transactions().find_open(marker.producer.id) == nullptr) co_return Status();
  const log::LastMarker* last = log_->writers().last_marker(marker.producer.id);
  if (config_.checks_transaction_numbers && last != nullptr && last->covers(marker.number))
    co_return co_await wait_until_committed(last->offset.next(), deadline);
  // The number of its own marker may be forgotten, but it cannot be that of a later epoch's transaction.
  const OpenTransaction* open = log_->transactions().find_open(marker.producer.id);
  if (open != nullptr && open->producer.epoch > marker.producer.epoch)
    co_return co_await wait_until_committed(open->first_offset.next(), deadline);
  co_return co_await write_marker(marker, deadline);
}

Task<Result<bool>> Replica::abort_transaction(OpenTransaction transaction, async::Instant deadline) {
  auto self = shared_from_this();
  STROM_CO_TRY(check_leads());
  STROM_CO_TRY(admit_in_transaction(transaction.producer.id));
  const OpenTransaction* open = log_->transactions().find_open(transaction.producer.id);
  if (open == nullptr || open->first_offset != transaction.first_offset) co_return false;
  STROM_CO_TRY(co_await write_marker({.producer = open->producer, .number = kNoTransactionNumber}, deadline));
  co_return true;
}

// It gets its offset before the first wait, so the caller's checks still hold then.
Task<Status> Replica::write_marker(model::TransactionMarker marker, async::Instant deadline) {
  // The leader's own markers do not wait for a full ISR, since followers need them to join it.
  STROM_CO_TRY(durability_->admit(marker.number == kNoTransactionNumber ? Acks::kLeader : Acks::kAll));
  log_->note_committed(high_watermark_);
  const model::Timestamp now(log_->directory().runtime().clock().wall_ms());
  Slice stored = Slice::own(kafka::stored_marker(marker, now));
  const LakeState::RunningWrite running(lake_);
  const WalRequest waiting(durability_->wal_load(), stored.size());
  auto append = log_->append_as_leader(std::move(stored), {.check_crc = false});
  const auto appended = co_await std::move(append);
  if (!appended.ok()) {
    wake_followers();  // A write that fails may still have reached the log.
    co_return appended.error();
  }
  if (is_leader()) durability_->note_append();
  co_return co_await wait_until_committed(appended->next_offset, deadline);
}

void Replica::review_transactions() {
  if (!log_->transactions().is_known()) {
    const bool is_all_deleted = log_->start_offset() <= deleted_before_ && !table_->options.lake_enabled;
    if (!table_->is_topic() || tiers_.store() == nullptr || is_all_deleted)
      log_->mark_transactions_known(false);
  }
  if (state_.leader_epoch.value < 0 || repairs_transactions_ || !needs_transaction_repair()) return;
  repairs_transactions_ = true;
  scope_.spawn(repair_transactions());
}

bool Replica::needs_transaction_repair() const {
  const log::TransactionState& state = log_->transactions();
  if (closed_ || !table_->is_topic()) return false;
  return !state.is_known() || (is_leader() && transaction_recovery_.has_cut_off());
}

Task<void> Replica::repair_transactions() {
  async::Backoff backoff({});
  while (needs_transaction_repair()) {
    auto step =
        log_->transactions().is_known() ? transaction_recovery_.end_cut_off() : rebuild_transactions();
    const Status repaired = co_await std::move(step);
    if (repaired.ok() || closed_) continue;
    if (backoff.attempts() % kTransactionRepairsPerWarning == 0) {
      log_warn("replica", "failed to recover transactions, retrying bucket={} table={} reason={}", bucket(),
               path_, repaired.error().message);
    }
    co_await async::sleep_for(loop_, backoff.next(0), &scope_.stop_source());
    if (!log_->transactions().is_known()) tiers_.invalidate();
  }
  repairs_transactions_ = false;
}

Task<Status> Replica::rebuild_transactions() {
  const Offset start = log_->start_offset();
  remote::WriterRebuild request{.aborted_from = start, .end = start, .cancelled = [this] { return closed_; }};
  const log::WriterState writers =
      STROM_CO_TRY(co_await remote::rebuild_writers(loop_, tiers_, std::move(request)));
  if (log_->transactions().is_known() || start != log_->start_offset()) co_return Status();
  if (writers.transactions().is_used()) {
    STROM_CO_TRY(co_await log_->reload_writers(log::make_writer_snapshot(writers, start)));
  } else {
    log_->mark_transactions_known(false);
  }
  wake();
  co_return Status();
}

}  // namespace strom::replica
