// Runs an operation on a transaction coordinator of this server, from any shard. The operation runs on the
// coordinator's shard, so it must own what it uses.
#pragma once

#include "server/transactions/transaction_calls.h"
#include "server/transactions/transaction_coordinator.h"

namespace strom::rpc {
class Dispatcher;
}

namespace strom::server {

// Returns what the request's `release`, which this sets, gets, or kRequestTimeOut. The operation may run
// after a timeout.
async::Task<Status> coordinate_transaction(TransactionCall call, TransactionRequest request);

// For one of the requests of TransactionSet. A reply with an error code is a value.
using TransactionOperation = std::move_only_function<void(kafka::TransactionSet&, kafka::TransactionTime,
                                                          kafka::TransactionSet::Reply)>;
async::Task<Result<kafka::TransactionReply>> ask_transaction(TransactionCall call, std::string id,
                                                             TransactionOperation operation);

// The same for a participant's request.
async::Task<Result<kafka::TransactionReply>> join_own_transaction(TransactionCall call,
                                                                  kafka::TransactionJoin join);

// Returns nothing for an unknown ID. It may show changes that are not durable.
async::Task<Result<std::optional<kafka::TransactionRow>>> read_transaction(TransactionCall call,
                                                                           std::string id);

// Returns the rows in memory for which `is_wanted`, which runs on the coordinator's shard, returns true.
async::Task<Result<std::vector<kafka::TransactionRow>>> select_transactions(
    TransactionCall call, Consistency consistency,
    std::function<bool(const kafka::TransactionRow&)> is_wanted);

// Serves STROM_JOIN_TRANSACTION. `services` outlives the dispatcher.
void serve_transaction_joins(rpc::Dispatcher& dispatcher, const Services& services);

}  // namespace strom::server
