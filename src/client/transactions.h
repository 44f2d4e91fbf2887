// The open transactions of Kafka producers, and their abort. Each call retries until its deadline. Lives on:
// the connection's loop. Usage: docs/reference/transactions.md. Fluss has no counterpart: its servers return
// kUnsupportedVersion.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

struct TransactionTable {
  model::TablePath path;
  std::string topic;
  std::vector<int32_t> partitions;
};

struct TransactionInfo {
  std::string id;     // the transactional ID
  std::string state;  // Ongoing, PrepareCommit or PrepareAbort
  model::ServerId coordinator;
  int64_t producer_id = 0;
  int32_t producer_epoch = 0;
  model::Timestamp started;
  Millis age{0};
  Millis timeout{0};
  // These have only the topics and consumer groups that the user may describe.
  std::vector<TransactionTable> tables;
  std::vector<std::string> groups;
};

struct TransactionList {
  std::vector<TransactionInfo> transactions;   // those whose IDs the user may describe, oldest first
  std::vector<TransactionTable> other_tables;  // the topics of the other transactions
};

// Returns the transactions that have not completed, or only that of `id`. Fails if a coordinator that it
// needs is unavailable. kInvalidConfig for an invalid ID, in both calls.
async::Task<Result<TransactionList>> list_transactions(Connection& connection, std::optional<std::string> id,
                                                       async::Deadline deadline);

enum class AbortOutcome : uint8_t {
  kAborted,
  kCommitted,  // The producer's commit came first.
  kNotOpen,
};
// Aborts the open transaction of a transactional ID, and fences its producer. Returns once every partition
// has the marker.
async::Task<Result<AbortOutcome>> abort_transaction(Connection& connection, std::string id,
                                                    async::Deadline deadline);

}  // namespace strom::client
