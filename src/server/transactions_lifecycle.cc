#include "server/transactions_lifecycle.h"

#include "server/shard.h"
#include "server/transactions/coordinate_transaction.h"
#include "server/transactions/hanging_transactions.h"
#include "server/transactions/markers.h"
#include "server/transactions/transaction_report.h"

namespace strom::server {

void serve_transactions(Shard& shard, const Options& options, const MetricScope& metrics) {
  shard.transactions = std::make_shared<TransactionShard>(*shard.services, options, metrics);
  TransactionShard& transactions = *shard.transactions;
  shard.tablet->shared.transactions = &transactions;
  serve_transaction_joins(shard.dispatcher, *shard.services);
  serve_markers(shard.dispatcher, *shard.services);
  serve_hanging_transactions(shard.dispatcher, transactions);
  serve_transaction_admin(shard.dispatcher, transactions);
  if (shard.services->shard() != 0) return;
  transactions.scope.spawn(transactions.watch_leaders());
  transactions.scope.spawn(watch_hanging_transactions(transactions));
  transactions.scope.spawn(export_transaction_gauges(transactions, metrics));
  if (options.get(option::kKafkaEnabled)) transactions.scope.spawn(transactions.watch_support());
}

void request_transactions_stop(Shard& shard) {
  if (shard.transactions != nullptr) shard.transactions->scope.request_stop();
}

async::Task<void> stop_transactions(Shard& shard) {
  if (shard.transactions != nullptr) co_await shard.transactions->scope.stop();
}

}  // namespace strom::server
