// The requests of TransactionSet. docs/formats/transactions.md has their outcomes as tables.
#include <algorithm>
#include <utility>

#include "kafka/transaction/transaction_set.h"

namespace strom::kafka {

namespace {

constexpr TransactionReply kNoUnusedProducerId{.code = Code::kCoordinatorLoadInProgress, .is_certain = true};

// Flink takes epoch 0 for proof that a transactional ID is unused, so later producer IDs start at 1.
constexpr int16_t kFirstEpochOfLaterId = 1;

bool has_outcome(const TransactionRow& row, bool commits) {
  using enum TransactionState;
  return commits ? row.state == kPrepareCommit || row.state == kCompleteCommit
                 : row.state == kPrepareAbort || row.state == kCompleteAbort;
}

bool is_current_producer(const TransactionRow& row, model::Producer producer) {
  return producer == row.producer && producer.epoch <= kLastProducerEpoch;
}

// Whether the request asks for the outcome that the latest transaction already has. A commit may be repeated
// in the other protocol version, as Flink does on recovery.
bool repeats_end(const TransactionRow& row, const TransactionEnd& request) {
  if (!has_outcome(row, request.commits)) return false;
  const bool is_current = is_current_producer(row, request.producer);
  if (!request.raises_epoch && is_current) return true;
  return row.previous == request.producer && (request.commits || (request.raises_epoch && !is_current));
}

}  // namespace

void TransactionSet::init(ProducerInit request, TransactionTime now, Reply reply) {
  Entry* entry = use(request.transactional_id, now);
  if (entry == nullptr) {
    if (!request.unused_id) return reply(kNoUnusedProducerId);
    entry = &entries_[request.transactional_id];
    entry->last_use = now.monotonic;
    entry->row = {.id = std::move(request.transactional_id),
                  .producer = {*request.unused_id, 0},
                  .previous = request.current,
                  .loss_epoch = config_.loss_epoch,
                  .timeout = request.timeout};
    change(*entry, now);
    return reply({.producer = entry->row.producer});
  }
  TransactionRow& row = entry->row;
  // After a loss, the producer may be further than its row.
  const bool raises = !request.current || *request.current == row.producer || predates_loss(row);
  if (!raises && request.current != row.previous) return reply({.code = Code::kProducerFenced});
  if (row.state == TransactionState::kOngoing) {
    if (!raises) return reply({.producer = row.producer});  // The request was delayed.
    fence(*entry, request.current, now);
  }
  if (is_prepared(row.state)) {
    auto again = [this, request = std::move(request)](TransactionTime later, Reply waiting) mutable {
      init(std::move(request), later, std::move(waiting));
    };
    return wait(*entry, now, std::move(reply), std::move(again));
  }
  const int32_t epoch = row.producer.epoch + (raises ? 1 : 0);
  if (epoch > kLastProducerEpoch || predates_loss(row)) {
    if (!request.unused_id) return reply(kNoUnusedProducerId);
    row.producer = {*request.unused_id, kFirstEpochOfLaterId};
  } else {
    row.producer.epoch = static_cast<int16_t>(epoch);
  }
  row.state = TransactionState::kEmpty;
  row.previous = request.current;
  row.loss_epoch = config_.loss_epoch;
  row.timeout = request.timeout;
  row.started = model::kNoTimestamp;
  change(*entry, now);
  reply({.producer = row.producer});
}

Code TransactionSet::check_join(const Entry* entry, const TransactionJoin& request) const {
  if (entry == nullptr || entry->row.producer.id != request.producer.id || predates_loss(entry->row))
    return Code::kInvalidProducerIdMapping;
  return is_current_producer(entry->row, request.producer) ? Code::kNone : Code::kProducerFenced;
}

void TransactionSet::join(TransactionJoin request, TransactionTime now, Reply reply) {
  Entry* entry = use(request.transactional_id, now);
  if (const Code code = check_join(entry, request); code != Code::kNone) return reply({.code = code});
  TransactionRow& row = entry->row;
  if (is_prepared(row.state)) {
    auto again = [this, request = std::move(request)](TransactionTime later, Reply waiting) mutable {
      join(std::move(request), later, std::move(waiting));
    };
    return wait(*entry, now, std::move(reply), std::move(again));
  }
  const bool is_ongoing = row.state == TransactionState::kOngoing;
  // A deposed coordinator may say this too, since the participant compares the number with its last marker.
  if (is_ongoing && row.participants.includes(request.participants))
    return reply({.is_certain = is_stored(*entry), .number = row.number});
  if (!request.adds) return reply({.code = Code::kTransactionAbortable});
  if (bytes_ >= config_.max_bytes) return reply({.code = Code::kCoordinatorNotAvailable, .is_certain = true});
  if (row.participants.size() + request.participants.size() > kMaxParticipants) {
    Participants all = row.participants;
    all.add(request.participants);
    if (all.size() > kMaxParticipants) return reply({.code = Code::kInvalidRequest});
  }
  if (!is_ongoing) {
    row.state = TransactionState::kOngoing;
    row.marker = row.producer;
    row.number = row.number.next();
    row.started = now.wall;
    set_deadline(*entry, now.monotonic + row.timeout);
  }
  row.participants.add(request.participants);
  change(*entry, now);
  reply({.number = row.number});
}

Code TransactionSet::check_end(const Entry* entry, const TransactionEnd& request) const {
  if (entry == nullptr) return Code::kInvalidProducerIdMapping;
  const TransactionRow& row = entry->row;
  const bool is_current = is_current_producer(row, request.producer);
  const bool repeats = repeats_end(row, request);
  // After a loss, only a raised epoch shows that the request is about the transaction in the row.
  if (predates_loss(row) && !(repeats && request.commits && !is_current)) return Code::kProducerFenced;
  if (repeats) return Code::kNone;
  if (is_current) {
    const bool aborts_nothing = request.raises_epoch && !request.commits;
    return row.state == TransactionState::kOngoing || aborts_nothing ? Code::kNone : Code::kInvalidTxnState;
  }
  if (row.previous != request.producer)
    return row.producer.id == request.producer.id ? Code::kProducerFenced : Code::kInvalidProducerIdMapping;
  return request.raises_epoch && has_outcome(row, !request.commits) ? Code::kInvalidTxnState
                                                                    : Code::kProducerFenced;
}

void TransactionSet::end(TransactionEnd request, TransactionTime now, Reply reply) {
  Entry* entry = use(request.transactional_id, now);
  if (const Code code = check_end(entry, request); code != Code::kNone) return reply({.code = code});
  TransactionRow& row = entry->row;
  const bool repeats = repeats_end(row, request);
  if (!repeats && is_prepared(row.state)) {
    auto again = [this, request = std::move(request)](TransactionTime later, Reply waiting) mutable {
      end(std::move(request), later, std::move(waiting));
    };
    return wait(*entry, now, std::move(reply), std::move(again));
  }
  // A timeout too may have used up the last epoch.
  const bool needs_id = request.raises_epoch && row.producer.epoch + (repeats ? 0 : 1) > kLastProducerEpoch;
  if (needs_id && !request.unused_id) return reply(kNoUnusedProducerId);
  if (!repeats) {
    row.previous = row.producer;
    if (request.raises_epoch) ++row.producer.epoch;
    if (row.state == TransactionState::kOngoing) {
      row.marker = row.producer;
      decide(*entry, request.commits, now);
    } else {
      row.state = TransactionState::kCompleteAbort;
      row.started = model::kNoTimestamp;
      change(*entry, now);
    }
  }
  if (needs_id) {
    row.producer = {*request.unused_id, kFirstEpochOfLaterId};
    change(*entry, now);
  }
  reply_when_complete(*entry, now, std::move(reply), {.producer = row.producer});
}

void TransactionSet::postpone_timeout(const std::string& id, Millis period, TransactionTime now) {
  if (Entry* entry = use(id, now)) entry->deadline = std::max(entry->deadline, now.monotonic + period);
}

void TransactionSet::abort(const std::string& id, std::optional<model::Timestamp> started,
                           TransactionTime now, Reply reply) {
  Entry* entry = use(id, now);
  const bool is_meant =
      entry != nullptr && (started ? entry->row.started == *started : is_unfinished(entry->row.state));
  if (!is_meant || entry->row.started == model::kNoTimestamp)
    return reply({.outcome = AbortOutcome::kNotOpen});
  if (has_outcome(entry->row, true)) return reply({.outcome = AbortOutcome::kCommitting});
  if (entry->row.state == TransactionState::kOngoing) fence(*entry, std::nullopt, now);
  reply_when_complete(*entry, now, std::move(reply), {.outcome = AbortOutcome::kAborted});
}

}  // namespace strom::kafka
