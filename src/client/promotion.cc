#include "client/promotion.h"

#include "client/call.h"
#include "rpc/proto/promotion.pb.h"

namespace strom::client {

async::Task<Result<model::PromotionResult>> promote(Connection& connection, model::PromotionRequest request,
                                                    async::Deadline deadline) {
  proto::PromoteRequest message;
  message.set_request_json(request.to_json());
  const auto response = STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kPromote>(
      connection, std::move(message), Repeat::kAlways, deadline));
  co_return model::PromotionResult::parse_json(response.result_json());
}

async::Task<Status> change_mirror_target(Connection& connection, model::TargetChange change,
                                         async::Deadline deadline) {
  proto::MirrorTargetRequest request;
  request.set_pipeline(std::move(change.pipeline));
  request.set_worker(std::move(change.worker));
  request.set_action(static_cast<int32_t>(change.action));
  set_path(request.mutable_table_path(), change.path);
  request.set_table_id(change.table_id.value);
  co_return co_await order<rpc::ApiKey::kMirrorTarget>(connection, std::move(request), Repeat::kAlways,
                                                       deadline);
}

}  // namespace strom::client
