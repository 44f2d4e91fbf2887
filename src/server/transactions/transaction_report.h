// What operators see of open transactions and do with them: STROM_LIST_TRANSACTIONS, STROM_ABORT_TRANSACTION
// and the gauges. Lives on: any shard of a tablet server. Usage: docs/reference/transactions.md.
#pragma once

#include "rpc/dispatcher.h"
#include "rpc/proto/transaction_admin.pb.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

// `shard` outlives the dispatcher.
void serve_transaction_admin(rpc::Dispatcher& dispatcher, TransactionShard& shard);

// Returns the open transactions that this server coordinates, oldest first. It waits for no replica, and
// leaves out the buckets whose coordinators do not respond promptly.
async::Task<proto::ListTransactionsResponse> sample_transactions(TransactionShard& shard);

// Keeps the gauges of open transactions current until the shard's scope stops. On the home shard.
async::Task<void> export_transaction_gauges(TransactionShard& shard, MetricScope metrics);

}  // namespace strom::server
