#include "client/transactions.h"

#include "client/call.h"
#include "rpc/proto/transaction_admin.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

TransactionTable transaction_table_of(const proto::PbTransactionTable& message) {
  return {{message.path().database_name(), message.path().table_name()},
          message.topic(),
          std::vector<int32_t>(message.partitions().begin(), message.partitions().end())};
}

TransactionInfo transaction_info_of(const proto::PbOpenTransaction& message) {
  TransactionInfo transaction{.id = message.transactional_id(),
                              .state = message.state(),
                              .coordinator = model::ServerId(message.coordinator_id()),
                              .producer_id = message.producer_id(),
                              .producer_epoch = message.producer_epoch(),
                              .started = model::Timestamp(message.start_ms()),
                              .age = Millis(message.age_ms()),
                              .timeout = Millis(message.timeout_ms())};
  for (const proto::PbTransactionTable& table : message.tables())
    transaction.tables.push_back(transaction_table_of(table));
  transaction.groups.assign(message.groups().begin(), message.groups().end());
  return transaction;
}

}  // namespace

Task<Result<TransactionList>> list_transactions(Connection& connection, std::optional<std::string> id,
                                                Deadline deadline) {
  proto::ListTransactionsRequest request;
  if (id) request.set_transactional_id(*std::move(id));
  const auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kListTransactions>(connection, std::move(request), deadline));
  TransactionList list;
  for (const proto::PbOpenTransaction& transaction : response.transactions())
    list.transactions.push_back(transaction_info_of(transaction));
  for (const proto::PbTransactionTable& table : response.other_tables())
    list.other_tables.push_back(transaction_table_of(table));
  co_return list;
}

// The request names the transaction by its start, so that a retry spares the producer's next one.
Task<Result<AbortOutcome>> abort_transaction(Connection& connection, std::string id, Deadline deadline) {
  const TransactionList open = STROM_CO_TRY(co_await list_transactions(connection, id, deadline));
  if (open.transactions.empty()) co_return AbortOutcome::kNotOpen;
  proto::AbortTransactionRequest request;
  request.set_transactional_id(std::move(id));
  request.set_start_ms(open.transactions.front().started.value);
  const auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kAbortTransaction>(connection, std::move(request), deadline));
  if (response.outcome() == "aborted") co_return AbortOutcome::kAborted;
  co_return response.outcome() == "committed" ? AbortOutcome::kCommitted : AbortOutcome::kNotOpen;
}

}  // namespace strom::client
