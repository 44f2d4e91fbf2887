// Access rules of Strom's requests about Kafka transactions. They are applied by the server that the client
// talks to, because it forwards requests with its own, internal session.
#include "rpc/proto/transaction_admin.pb.h"
#include "server/access/guard.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using auth::Resource;

namespace {

// A user who may describe a topic learns that a transaction holds it back, but not which one.
Task<rpc::Response> guard_list_transactions(GuardedCall call) {
  auto request = STROM_CO_TRY(rpc::parse_message<proto::ListTransactionsRequest>(call.body));
  if (request.has_transactional_id())
    STROM_CO_TRY(call.require(Resource::transactional_id(request.transactional_id())));
  auto all = STROM_CO_TRY(co_await call.ask<proto::ListTransactionsResponse>(std::move(request)));
  proto::ListTransactionsResponse response;
  for (proto::PbOpenTransaction& transaction : *all.mutable_transactions()) {
    erase_entries(*transaction.mutable_tables(), [&call](const proto::PbTransactionTable& table) {
      return !call.allows(Resource::table(table_path(table.path()))) &&
             !call.allows(Resource::topic(table.topic()));
    });
    erase_entries(*transaction.mutable_groups(),
                  [&call](const std::string& group) { return !call.allows(Resource::group(group)); });
    if (call.allows(Resource::transactional_id(transaction.transactional_id()))) {
      *response.add_transactions() = std::move(transaction);
    } else {
      response.mutable_other_tables()->MergeFrom(transaction.tables());
    }
  }
  co_return rpc::reply(response);
}

Task<rpc::Response> guard_abort_transaction(GuardedCall call) {
  const auto request = STROM_CO_TRY(rpc::parse_message<proto::AbortTransactionRequest>(call.body));
  STROM_CO_TRY(call.require(Resource::transactional_id(request.transactional_id())));
  co_return co_await call.pass();
}

}  // namespace

void add_transaction_rules(AccessRules& rules) {
  rules[rpc::ApiKey::kListTransactions] = guard_list_transactions;
  rules[rpc::ApiKey::kAbortTransaction] = guard_abort_transaction;
}

}  // namespace strom::server
