// Brings a transaction's marker to its participants: the leaders of partitions, and the coordinators of
// groups. Used on any shard of a tablet server. Format: docs/formats/transactions.md.
#pragma once

#include "kafka/transaction/transaction_values.h"
#include "rpc/dispatcher.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

struct MarkerFailures {
  kafka::Participants participants = {};  // that may lack the marker
  std::string reason = {};                // of one of them
  bool vetoes = false;                    // In a vote, one of them may lack writes of the transaction.
};

// Makes one attempt, which ends within seconds, with one request to each server that is concerned.
async::Task<MarkerFailures> send_markers(TransactionShard& shard, model::TransactionMarker marker,
                                         kafka::Participants participants, async::StopSource& stop);

enum class CommitVote : uint8_t { kCommit, kAbort, kUnknown };

// Asks the participants of an ongoing transaction whether they still have its writes (TXN-6). A dropped topic
// does not. Returns kUnknown if one has not responded by the deadline.
async::Task<CommitVote> vote_on_commit(TransactionShard& shard, kafka::TransactionRow row,
                                       async::Deadline deadline);

// Removes the buckets that this shard does not know, if the metadata store confirms that they do not exist.
// That may take a read of every table's node, so unless `is_overdue`, it asks only about tables that it saw
// dropped.
async::Task<void> forget_dropped_buckets(const Services& services, kafka::Participants& participants,
                                         bool is_overdue);

// Serves STROM_WRITE_MARKERS. `services` outlives the dispatcher.
void serve_markers(rpc::Dispatcher& dispatcher, const Services& services);

}  // namespace strom::server
