// The values that describe a Kafka transaction, and its limits. Any thread.
// Format of the stored ones: docs/formats/transactions.md.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "model/table_bucket.h"
#include "model/transaction_marker.h"

namespace strom::kafka {

inline constexpr size_t kMaxTransactionalIdBytes = 1024;
inline constexpr size_t kMaxParticipants = 100'000;
// The highest epoch that a producer gets. The next one is kept for the marker that fences it.
inline constexpr int16_t kLastProducerEpoch = INT16_MAX - 1;

// Returns whether `id` is UTF-8 of 1 to kMaxTransactionalIdBytes bytes.
bool is_valid_transactional_id(std::string_view id);

enum class TransactionState : uint8_t {
  kEmpty,
  kOngoing,
  kPrepareCommit,
  kPrepareAbort,
  kCompleteCommit,
  kCompleteAbort,
};

// Returns the state's name on the wire and in the table, such as "PrepareCommit".
std::string_view to_string(TransactionState state);
std::optional<TransactionState> parse_transaction_state(std::string_view name);
// Returns whether the outcome is decided, and some participants may lack the marker.
constexpr bool is_prepared(TransactionState state) {
  return state == TransactionState::kPrepareCommit || state == TransactionState::kPrepareAbort;
}
constexpr bool is_unfinished(TransactionState state) {
  return state == TransactionState::kOngoing || is_prepared(state);
}

// The partitions that a transaction writes to, and the groups whose offsets it commits.
struct Participants {
  std::set<model::TableBucket> buckets = {};
  std::set<std::string> groups = {};

  size_t size() const { return buckets.size() + groups.size(); }
  bool empty() const { return size() == 0; }
  bool includes(const Participants& others) const;
  void add(const Participants& others);
  friend bool operator==(const Participants&, const Participants&) = default;
};

// What a participant asks before it takes the first write of a transaction (TXN-3).
struct TransactionJoin {
  std::string transactional_id;
  model::Producer producer;
  Participants participants = {};
  // In protocol version 2, the participants are added. Otherwise the producer must have added them.
  bool adds = false;
};

// One row of the internal table: a transactional ID and its latest transaction.
struct TransactionRow {
  std::string id;
  TransactionState state = TransactionState::kEmpty;
  model::Producer producer = {};
  // The identity that sent the last InitProducerId or EndTxn, or timed out. It may repeat that request.
  std::optional<model::Producer> previous = std::nullopt;
  // The identity in the latest transaction's markers; while that is ongoing, in its writes. Its ID differs
  // from that of `producer` when the epochs have run out.
  model::Producer marker = {};
  model::TransactionNumber number{0};  // of the latest transaction; the first has 1
  model::LeaderEpoch loss_epoch{-1};   // of the table's bucket, when the producer ID was issued
  Millis timeout{0};
  model::Timestamp started = model::kNoTimestamp;
  model::Timestamp finished = model::kNoTimestamp;  // the last change, unless the transaction is unfinished
  Participants participants = {};                   // of an unfinished transaction

  friend bool operator==(const TransactionRow&, const TransactionRow&) = default;
};

enum class AbortOutcome : uint8_t {
  kAborted,
  kCommitting,  // the commit was decided before
  kNotOpen,
};

}  // namespace strom::kafka
