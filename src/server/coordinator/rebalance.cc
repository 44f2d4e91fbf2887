// REBALANCE, LIST_REBALANCE_PROGRESS, CANCEL_REBALANCE: replicas and leaders are spread evenly over the
// tablet servers.
#include "coordinator/plan.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<proto::RebalanceResponse>> rebalance(Services& services, proto::RebalanceRequest request) {
  coordinator::StartRebalance event;
  for (int32_t goal : request.goals()) event.goals.push_back(static_cast<coordinator::Goal>(goal));
  const std::string id = STROM_CO_TRY(co_await ask(services, std::move(event)));
  proto::RebalanceResponse response;
  response.set_rebalance_id(id);
  co_return response;
}

void write_move(const model::TableBucket& bucket, const model::BucketMove& move,
                proto::PbRebalancePlanForBucket& message) {
  rpc::set_bucket(message, bucket);
  message.set_original_leader(move.old_leader.value);
  message.set_new_leader(move.new_leader.value);
  write(move.old_replicas, *message.mutable_original_replicas());
  write(move.new_replicas, *message.mutable_new_replicas());
}

// Nothing when there never was a rebalance.
Result<proto::ListRebalanceProgressResponse> progress_of(const coordinator::State& state,
                                                         const std::optional<std::string>& id) {
  if (id) STROM_TRY(coordinator::check_is_last_rebalance(state, *id));
  const auto& rebalance = state.rebalance;
  proto::ListRebalanceProgressResponse response;
  if (!rebalance) return response;
  response.set_rebalance_id(rebalance->task.id);
  response.set_rebalance_status(static_cast<int32_t>(rebalance->task.status));
  for (const auto& [bucket, move] : rebalance->task.moves) {
    auto& table = rpc::table_entry(*response.mutable_table_progress(), bucket.table);
    proto::PbRebalanceProgressForBucket& entry = *table.add_buckets_progress();
    write_move(bucket, move, *entry.mutable_rebalance_plan());
    entry.set_rebalance_status(static_cast<int32_t>(rebalance->progress.at(bucket).status));
  }
  return response;
}

Task<Result<proto::CancelRebalanceResponse>> cancel(Services& services, std::optional<std::string> id) {
  STROM_CO_TRY(co_await submit(services, coordinator::CancelRebalance{std::move(id)}));
  co_return proto::CancelRebalanceResponse();
}

template <class Request>
std::optional<std::string> rebalance_id(const Request& request) {
  return request.has_rebalance_id() ? std::optional(request.rebalance_id()) : std::nullopt;
}

Task<Result<proto::ListRebalanceProgressResponse>> list_at_home(Home& home, std::optional<std::string> id) {
  const auto coordinator = home.coordinator;
  if (coordinator == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator->until_leads());
  co_return progress_of(coordinator->state(), id);
}

Task<Result<proto::ListRebalanceProgressResponse>> list(Services& services, std::optional<std::string> id) {
  co_return co_await services.home([id = std::move(id)](Home& home) { return list_at_home(home, id); });
}

}  // namespace

void serve_rebalance(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kRebalance>(dispatcher, services, rebalance);
  rpc::serve<rpc::ApiKey::kListRebalanceProgress>(
      dispatcher, [&services](rpc::RequestContext, proto::ListRebalanceProgressRequest request) {
        return list(services, rebalance_id(request));
      });
  rpc::serve<rpc::ApiKey::kCancelRebalance>(
      dispatcher, [&services](rpc::RequestContext, proto::CancelRebalanceRequest request) {
        return cancel(services, rebalance_id(request));
      });
}

}  // namespace strom::server
