// A transaction hangs if it is open in a partition or group, and no coordinator lists it there. Only lost
// data causes that. Its participant aborts it, since it would hold readers back permanently. Lives on: the
// participant's shard. Format: docs/formats/transactions.md.
#pragma once

#include "model/transaction_marker.h"
#include "replica/transaction_recovery.h"
#include "rpc/dispatcher.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

// Searches all shards every few seconds, until the scope stops. On the home shard.
async::Task<void> watch_hanging_transactions(TransactionShard& home);

// For an operator: aborts the producer's open transaction in a bucket of this shard, if it has one. A
// transaction that a coordinator lists is aborted as a whole. Errors: INVALID_PRODUCER_EPOCH if the bucket
// has a newer epoch, INVALID_TXN_STATE if the transaction commits, and temporary ones.
async::Task<Status> abort_in_bucket(TransactionShard& shard, model::TableBucket bucket,
                                    model::Producer producer);

// Implements replica::SettleTransactions.
async::Task<Result<std::vector<replica::DecidedCommit>>> settle_cut_off(
    TransactionShard& shard, model::TableBucket bucket, std::vector<model::Producer> producers);

// Serves STROM_FIND_TRANSACTIONS and STROM_FENCE_TRANSACTION. `shard` outlives the dispatcher.
void serve_hanging_transactions(rpc::Dispatcher& dispatcher, TransactionShard& shard);

}  // namespace strom::server
