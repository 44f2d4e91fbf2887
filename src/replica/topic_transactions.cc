#include "replica/topic_transactions.h"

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

log::Log& TopicTransactions::log() const { return replica_.log(); }

Offset TopicTransactions::last_stable_offset() const {
  if (!replica_.table_->is_topic()) return replica_.high_watermark_;
  const log::TransactionState& state = log().transactions();
  return state.is_known() ? state.last_stable_offset(replica_.high_watermark_) : Offset(0);
}

bool TopicTransactions::is_open(Producer producer) const {
  const OpenTransaction* open = log().transactions().find_open(producer.id);
  return open != nullptr && open->producer.epoch == producer.epoch;
}

std::vector<OpenTransaction> TopicTransactions::open() const {
  std::vector<OpenTransaction> found;
  for (const auto& [first, open] : log().transactions().open()) {
    found.push_back(open);
    found.back().is_overtaken = contains(overtaken_, first);
  }
  return found;
}

Status TopicTransactions::admit_plain(ByteView stored) const {
  const auto batch = format::LogBatchHeader::parse(stored);
  if (!replica_.table_->is_topic() || !batch.ok() || !Producer::is_producer(batch->writer)) return {};
  const Producer producer = Producer::of(batch->writer);
  const OpenTransaction* open = log().transactions().find_open(producer.id);
  if (open == nullptr || producer.epoch < open->producer.epoch) return {};  // The log refuses an old epoch.
  return kafka::error(kafka::Code::kInvalidTxnState,
                      "producer {} has an open transaction in bucket {}, but its batch is not transactional",
                      producer.id, replica_.bucket());
}

// Neither a batch nor a marker may join a transaction whose own marker may have been lost.
Status TopicTransactions::admit_in_transaction(int64_t producer_id) const {
  if (!replica_.table_->is_topic())
    return make_error(ErrorCode::kInvalidTable, "table {} is not a Kafka topic", replica_.path_);
  if (!log().transactions().is_known()) {
    return make_error(ErrorCode::kNotEnoughReplicas,
                      "bucket {} is rebuilding its lost writer snapshots; retry", replica_.bucket());
  }
  const OpenTransaction* open = log().transactions().find_open(producer_id);
  if (open == nullptr || open->first_offset >= log().lost_at()) return {};
  return make_error(ErrorCode::kNotEnoughReplicas,
                    "bucket {} may have lost data, and is aborting the transaction of producer {}; retry",
                    replica_.bucket(), producer_id);
}

Status TopicTransactions::admit_transactional(ByteView stored,
                                              std::optional<model::TransactionNumber> number) {
  const format::LogBatchHeader batch = STROM_TRY(format::LogBatchHeader::parse(stored));
  if (batch.transaction_role() != format::TransactionRole::kData || !Producer::is_producer(batch.writer)) {
    return kafka::error(kafka::Code::kInvalidRecord,
                        "expected a transactional batch with a producer ID for bucket {}", replica_.bucket());
  }
  const Producer producer = Producer::of(batch.writer);
  STROM_TRY(admit_in_transaction(producer.id));
  const log::WriterState& writers = log().writers();
  if (producer.epoch < writers.epoch_of(producer.id).value_or(0)) return {};  // The log refuses it.
  const OpenTransaction* open = writers.transactions().find_open(producer.id);
  if (open != nullptr && open->producer.epoch < producer.epoch) {
    std::erase_if(overtaken_, [&](Offset first) { return !writers.transactions().open().contains(first); });
    if (!contains(overtaken_, open->first_offset)) overtaken_.push_back(open->first_offset);
    return make_error(
        ErrorCode::kNotEnoughReplicas,
        "producer {} uses epoch {}, but its transaction of epoch {} is still open at offset {} of "
        "bucket {}; retry",
        producer.id, producer.epoch, open->producer.epoch, open->first_offset, replica_.bucket());
  }
  const log::LastMarker* last = writers.last_marker(producer.id);
  const bool has_ended =
      number ? replica_.config_.checks_transaction_numbers && last != nullptr && last->covers(*number)
             : open == nullptr;
  if (!has_ended) return {};
  return kafka::error(kafka::Code::kInvalidTxnState, "the transaction of producer {} has ended in bucket {}",
                      producer.id, replica_.bucket());
}

Task<Result<AppendAnswer>> TopicTransactions::append(TransactionalAppend batch) {
  auto appending =
      replica_.append_as(replica_.shared_from_this(), std::move(batch.stored), batch.acks, batch.deadline,
                         true, std::nullopt, batch.may_resume && !batch.starts_at_zero, &batch);
  Result<AppendAnswer> appended = co_await std::move(appending);
  if (!batch.starts_at_zero || appended.code() != ErrorCode::kUnknownWriterId) co_return appended;
  co_return make_error(ErrorCode::kOutOfOrderSequence,
                       "the first batch of a transaction must have sequence 0 in each partition");
}

Task<Status> TopicTransactions::append_marker(model::TransactionMarker marker, async::Instant deadline) {
  auto self = replica_.shared_from_this();
  STROM_CO_TRY(replica_.check_leads());
  STROM_CO_TRY(admit_in_transaction(marker.producer.id));
  // The transaction's batches were refused, and its marker would take an offset of the source.
  if (replica_.mirror().number() != 0 && log().transactions().find_open(marker.producer.id) == nullptr)
    co_return Status();
  const log::LastMarker* last = log().writers().last_marker(marker.producer.id);
  if (replica_.config_.checks_transaction_numbers && last != nullptr && last->covers(marker.number))
    co_return co_await replica_.wait_until_committed(last->offset.next(), deadline);
  // The number of its own marker may be forgotten, but it cannot be that of a later epoch's transaction.
  const OpenTransaction* open = log().transactions().find_open(marker.producer.id);
  if (open != nullptr && open->producer.epoch > marker.producer.epoch)
    co_return co_await replica_.wait_until_committed(open->first_offset.next(), deadline);
  co_return co_await write_marker(marker, deadline);
}

Task<Result<bool>> TopicTransactions::abort(OpenTransaction transaction, async::Instant deadline) {
  auto self = replica_.shared_from_this();
  STROM_CO_TRY(replica_.check_leads());
  STROM_CO_TRY(admit_in_transaction(transaction.producer.id));
  const OpenTransaction* open = log().transactions().find_open(transaction.producer.id);
  if (open == nullptr || open->first_offset != transaction.first_offset) co_return false;
  STROM_CO_TRY(co_await write_marker({.producer = open->producer, .number = kNoTransactionNumber}, deadline));
  co_return true;
}

// It gets its offset before the first wait, so the caller's checks still hold then.
Task<Status> TopicTransactions::write_marker(model::TransactionMarker marker, async::Instant deadline) {
  // The leader's own markers do not wait for a full ISR, since followers need them to join it.
  STROM_CO_TRY(
      replica_.durability_->admit(marker.number == kNoTransactionNumber ? Acks::kLeader : Acks::kAll));
  log().note_committed(replica_.high_watermark_);
  const model::Timestamp now(log().directory().runtime().clock().wall_ms());
  Slice stored = Slice::own(kafka::stored_marker(marker, now));
  const LakeState::RunningWrite running(replica_.lake_);
  const WalRequest waiting(replica_.durability_->wal_load(), stored.size());
  auto append = log().append_as_leader(std::move(stored), {.check_crc = false});
  const auto appended = co_await std::move(append);
  if (!appended.ok()) {
    replica_.wake_followers();  // A write that fails may still have reached the log.
    co_return appended.error();
  }
  if (replica_.is_leader()) replica_.durability_->note_append();
  co_return co_await replica_.wait_until_committed(appended->next_offset, deadline);
}

void TopicTransactions::review() {
  if (!log().transactions().is_known()) {
    const bool is_all_deleted =
        log().start_offset() <= replica_.deleted_before_ && !replica_.table_->options.lake_enabled;
    if (!replica_.table_->is_topic() || replica_.tiers_.store() == nullptr || is_all_deleted)
      log().mark_transactions_known(false);
  }
  if (replica_.state_.leader_epoch.value < 0 || repairs_ || !needs_repair()) return;
  repairs_ = true;
  replica_.scope_.spawn(repair());
}

bool TopicTransactions::needs_repair() const {
  const log::TransactionState& state = log().transactions();
  if (replica_.closed_ || !replica_.table_->is_topic()) return false;
  return !state.is_known() || (replica_.is_leader() && recovery_.has_cut_off());
}

Task<void> TopicTransactions::repair() {
  async::Backoff backoff({});
  while (needs_repair()) {
    auto step = log().transactions().is_known() ? recovery_.end_cut_off() : rebuild();
    const Status repaired = co_await std::move(step);
    if (repaired.ok() || replica_.closed_) continue;
    if (backoff.attempts() % kTransactionRepairsPerWarning == 0) {
      log_warn("replica", "failed to recover transactions, retrying bucket={} table={} reason={}",
               replica_.bucket(), replica_.path_, repaired.error().message);
    }
    co_await async::sleep_for(replica_.loop_, backoff.next(0), &replica_.scope_.stop_source());
    if (!log().transactions().is_known()) replica_.tiers_.invalidate();
  }
  repairs_ = false;
}

Task<Status> TopicTransactions::rebuild() {
  const Offset start = log().start_offset();
  remote::WriterRebuild request{
      .aborted_from = start, .end = start, .cancelled = [this] { return replica_.closed_; }};
  const log::WriterState writers =
      STROM_CO_TRY(co_await remote::rebuild_writers(replica_.loop_, replica_.tiers_, std::move(request)));
  if (log().transactions().is_known() || start != log().start_offset()) co_return Status();
  if (writers.transactions().is_used()) {
    STROM_CO_TRY(co_await log().reload_writers(log::make_writer_snapshot(writers, start)));
  } else {
    log().mark_transactions_known(false);
  }
  replica_.wake();
  co_return Status();
}

}  // namespace strom::replica
