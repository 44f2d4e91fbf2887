#include "server/ingest/promotion_apis.h"

#include "auth/access_control.h"
#include "coordinator/ingest/pipelines.h"
#include "rpc/proto/promotion.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/dropped_tables.h"
#include "server/coordinator/submit.h"

namespace strom::server {

using async::Task;

namespace {

// A resync can be undone for this long even if strom.drop.keep-time is 0.
constexpr Millis kResyncProtection = std::chrono::hours(24);

Task<Result<model::PromotionResult>> promote_at_home(Home& home, model::PromotionRequest request) {
  const auto pipelines = home.pipelines;
  if (pipelines == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await pipelines->until_loaded());
  co_return co_await pipelines->promote(std::move(request));
}

Task<Result<proto::PromoteResponse>> handle_promote(Services& services, auth::Session session,
                                                    proto::PromoteRequest message) {
  STROM_CO_TRY(check_descriptor_bytes(ErrorCode::kRecordTooLarge, message.request_json().size()));
  const auto request = STROM_CO_TRY(model::PromotionRequest::parse_json(message.request_json()));
  STROM_CO_TRY(check_change_count(static_cast<int>(request.targets.size())));
  const auto result =
      co_await services.home([request](Home& home) { return promote_at_home(home, request); });
  // The polls in between are not audited.
  const auth::AccessControl* access = services.facts().access;
  if (access != nullptr && (request.pipeline_id.empty() || !result.ok() || result->confirmed)) {
    access->audit("admin request", session,
                  {{"request", std::string(rpc::api_name(rpc::ApiKey::kPromote))},
                   {"action", request.accept_late ? "accept late"
                              : request.force     ? "force"
                                                  : "promote"},
                   {"pipeline", model::invalid_name_reason(request.pipeline) ? "" : request.pipeline},
                   {"result", std::string(!result.ok()        ? error_name(result.code())
                                          : result->confirmed ? "OK"
                                                              : "PENDING")}});
  }
  if (!result.ok()) co_return result.error();
  ++*services.facts().table_changes;  // The response may overtake UPDATE_METADATA.
  proto::PromoteResponse response;
  response.set_result_json(result->to_json());
  co_return response;
}

Task<Status> drop_for_resync(Home& home, model::TargetChange change) {
  const auto dropped = home.dropped;
  if (dropped == nullptr || home.coordinator == nullptr) co_return no_coordinator();
  DropRequest how{.mode = DropRequest::Mode::kKeep,
                  .ignore_if_missing = true,
                  .id = change.table_id,
                  .client = "pipeline " + change.pipeline};
  if (home.coordinator->settings().options.get(option::kDropKeepTime) == Millis(0))
    how.protect = kResyncProtection;
  STROM_CO_TRY(co_await dropped->drop_table(change.path, std::move(how)));
  co_return Status();
}

Task<Status> change_target_at_home(Home& home, model::TargetChange change) {
  const auto pipelines = home.pipelines;
  if (pipelines == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await pipelines->until_loaded());
  co_return co_await pipelines->change_target(change,
                                              [&home, change] { return drop_for_resync(home, change); });
}

Task<Result<proto::MirrorTargetResponse>> handle_mirror_target(Services& services,
                                                               proto::MirrorTargetRequest request) {
  using Action = model::TargetChange::Action;
  if (request.action() < 0 || request.action() > static_cast<int32_t>(Action::kDrop))
    co_return make_error(ErrorCode::kInvalidConfig, "invalid action {}; valid values: 0, 1, 2",
                         request.action());
  const model::TargetChange change{request.pipeline(), request.worker(),
                                   static_cast<Action>(request.action()), table_path(request.table_path()),
                                   model::TableId(request.table_id())};
  STROM_CO_TRY(change.path.validate());
  STROM_CO_TRY(co_await services.home([change](Home& home) { return change_target_at_home(home, change); }));
  ++*services.facts().table_changes;
  co_return proto::MirrorTargetResponse();
}

}  // namespace

void serve_promotion_apis(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kPromote>(
      dispatcher, [&services](const rpc::RequestContext& context, proto::PromoteRequest request) {
        return handle_promote(services, context.connection->session, std::move(request));
      });
  rpc::serve<rpc::ApiKey::kMirrorTarget>(
      dispatcher, [&services](const rpc::RequestContext&, proto::MirrorTargetRequest request) {
        return handle_mirror_target(services, std::move(request));
      });
}

}  // namespace strom::server
