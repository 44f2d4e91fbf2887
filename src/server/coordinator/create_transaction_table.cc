// STROM_CREATE_TRANSACTION_TABLE: a tablet server needs the internal table of transactional IDs.
#include "coordinator/feature_gate.h"
#include "model/transaction_table.h"
#include "rpc/proto/transactions.pb.h"
#include "rpc/typed.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::CreateTransactionTableResponse>> create_transaction_table(
    Home& home, model::TableDescriptor table) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator::require_feature(*active, model::feature::kKafkaTransactions));
  const model::TablePath& path = model::transaction_table_path();
  STROM_CO_TRY(co_await active->submit(coordinator::CreateDatabase{path.database, {}, true}));
  STROM_CO_TRY(co_await active->submit(coordinator::CreateTable{path, std::move(table), true}));
  co_return proto::CreateTransactionTableResponse();
}

}  // namespace

void serve_create_transaction_table(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kCreateTransactionTable>(
      dispatcher,
      [&services](const rpc::RequestContext&, const proto::CreateTransactionTableRequest& request) {
        return services.home(
            [buckets = request.bucket_count(), retention = Millis(request.id_retention_ms())](Home& home) {
              return create_transaction_table(home, model::transaction_table_descriptor(buckets, retention));
            });
      });
}

}  // namespace strom::server
