#include "server/lake/lake_removal.h"

#include "auth/access_control.h"
#include "rpc/predicate_decoding.h"
#include "rpc/proto/lake_removal.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/mirrored_partitions.h"
#include "server/coordinator/replacement_apis.h"
#include "server/lake/on_lake.h"

namespace strom::server {

using async::Task;
using proto::LakeRemoveRequest;

namespace {

constexpr size_t kMaxRemovedPartitionBytes = 4096;

Result<model::RemovalOrder> checked_removal_order(const LakeRemoveRequest& request,
                                                  const model::Schema& schema) {
  if (request.predicate().size() > model::kMaxRemovalPredicateBytes ||
      request.partition().size() > kMaxRemovedPartitionBytes) {
    return make_error(ErrorCode::kInvalidConfig,
                      "a removal allows a predicate of {} bytes and a partition name of {}, found {} and {}",
                      model::kMaxRemovalPredicateBytes, kMaxRemovedPartitionBytes, request.predicate().size(),
                      request.partition().size());
  }
  model::RemovalOrder order{request.removal_id(), model::SchemaId(request.schema_id())};
  if (request.has_partition()) order.partition = request.partition();
  order.drops_partitions = request.has_partition() || request.drops_partitions();
  if (!request.has_predicate()) return order;
  const Slice encoded = Slice::copy(as_bytes(request.predicate()));
  STROM_TRY(rpc::decode_predicate(STROM_TRY(rpc::parse_message<proto::PbPredicate>(encoded)), schema));
  order.predicate = request.predicate();
  return order;
}

Task<Result<proto::LakeRemoveResponse>> handle_lake_removal(coordinator::Lake& lake,
                                                            LakeRemoveRequest request) {
  const model::TablePath path = table_path(request.table_path());
  const coordinator::RemovalKey key{model::TableId(request.table_id()), request.removal_id()};
  const LakeRemoveRequest::Action action = request.action();
  proto::LakeRemoveResponse response;
  if (action == LakeRemoveRequest::CHECK || action == LakeRemoveRequest::START) {
    const model::Schema schema =
        STROM_CO_TRY(co_await lake.check_removal(path, key.table, model::SchemaId(request.schema_id())));
    model::RemovalOrder order = STROM_CO_TRY(checked_removal_order(request, schema));
    if (action == LakeRemoveRequest::CHECK) co_return response;
    STROM_CO_TRY(lake.start_removal(key.table, std::move(order)));
  } else if (action != LakeRemoveRequest::WAIT) {
    STROM_CO_TRY(lake.end_removal(path, key, action == LakeRemoveRequest::REPORT_EMPTY));
    co_return response;
  }
  const coordinator::RemovalProgress progress = STROM_CO_TRY(co_await lake.await_removal(path, key));
  if (progress.rows) response.set_rows(*progress.rows);
  if (progress.is_unknown) response.set_unknown(true);
  if (progress.failure) {
    response.mutable_failure()->set_error_code(static_cast<int32_t>(progress.failure->code));
    response.mutable_failure()->set_error_message(progress.failure->message);
  }
  co_return response;
}

Task<Result<proto::LakeRemoveResponse>> remove_and_mark(Services& services, LakeRemoveRequest request) {
  const auto ask = [&](LakeRemoveRequest::Action action) {
    LakeRemoveRequest asked = request;
    asked.set_action(action);
    return on_lake(services, [asked](coordinator::Lake& lake) { return handle_lake_removal(lake, asked); });
  };
  const auto partition = request.has_partition() ? std::optional(request.partition()) : std::nullopt;
  // No undo may come between the round's look at the partitions and the release of those that it misses.
  if (request.action() == LakeRemoveRequest::START) {
    STROM_CO_TRY(co_await ask(LakeRemoveRequest::CHECK));
    STROM_CO_TRY(co_await release_kept_rows(services, table_path(request.table_path()), partition));
  }
  proto::LakeRemoveResponse response = STROM_CO_TRY(co_await ask(request.action()));
  // A partition may have been dropped and kept during the removal.
  if (response.has_rows())
    STROM_CO_TRY(co_await release_kept_rows(services, table_path(request.table_path()), partition));
  const bool begins = request.action() == LakeRemoveRequest::CHECK;
  if (request.has_partition() && !request.has_predicate() && (begins || response.has_rows())) {
    const auto mark = [request, begins](Home& home) {
      return mark_partition_purge(home, table_path(request.table_path()), request.partition(), begins);
    };
    STROM_CO_TRY(co_await services.home(mark));
  }
  co_return response;
}

// The guard would log every request of a waiting client. The predicate is left out, since it may name a
// person.
void audit_lake_removal(const auth::AccessControl& access, const rpc::RequestContext& context,
                        const LakeRemoveRequest& request) {
  if (request.action() != LakeRemoveRequest::START || !access.config().audit) return;
  access.audit("admin request", context.connection->session,
               {{"request", std::string(rpc::api_name(context.api))},
                {"table", table_path(request.table_path()).to_string()}});
}

}  // namespace

void serve_lake_removal(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kLakeRemove>(
      dispatcher, [&services](const rpc::RequestContext& context, LakeRemoveRequest request) {
        audit_lake_removal(*services.facts().access, context, request);
        return remove_and_mark(services, std::move(request));
      });
}

}  // namespace strom::server
