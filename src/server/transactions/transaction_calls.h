// How other code reaches transaction coordinators. All of these run on any shard of a tablet server. An error
// without an embedded Kafka code is temporary, and leaves open whether the call has taken effect.
#pragma once

#include <vector>

#include "kafka/transaction/transaction_values.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

// A participant calls this before it takes the first write of a transaction, and takes that write only if the
// producer's last marker has a lower number. The coordinator may be on any server. Every error has an
// embedded Kafka code:
//   PRODUCER_FENCED              the epoch is not the current one
//   INVALID_PRODUCER_ID_MAPPING  the transactional ID is unknown, or has another producer ID
//   TRANSACTION_ABORTABLE        a participant was not added; INVALID_TXN_STATE for older request versions
//   CONCURRENT_TRANSACTIONS      the previous transaction is still ending; temporary
//   COORDINATOR_NOT_AVAILABLE    any other temporary failure
async::Task<Result<model::TransactionNumber>> join_transaction(const Services& services,
                                                               kafka::TransactionJoin join,
                                                               async::Deadline deadline);

// A bucket of the internal table that this server leads, and how long the caller waits for its coordinator.
struct TransactionCall {
  const Services& services;
  model::TableBucket bucket;
  async::Deadline deadline;
};

// Returns the transactions that are ongoing or prepared, by ID. It reads only memory.
async::Task<Result<std::vector<kafka::TransactionRow>>> unfinished_transactions(TransactionCall call,
                                                                                Consistency consistency);

// Aborts the ID's transaction and fences its producer. With `started`, it spares a transaction that has
// another start time. kAborted is returned when all participants have the marker, also if that transaction
// had been aborted before. CONCURRENT_TRANSACTIONS if the abort is decided, but a participant is unavailable.
async::Task<Result<kafka::AbortOutcome>> abort_transaction(TransactionCall call, std::string id,
                                                           std::optional<model::Timestamp> started);

}  // namespace strom::server
