#include "admin/rebalance.h"

namespace strom::admin {

async::Task<Result<std::string>> start_rebalance(client::Admin& admin,
                                                 std::vector<client::RebalanceGoal> goals,
                                                 async::Deadline deadline) {
  const auto current = co_await admin.rebalance(deadline);
  if (current.ok() && *current && (*current)->rebalance.is_running()) {
    co_return make_error(ErrorCode::kRebalanceFailure,
                         "a rebalance is already running: wait for it with `strom cluster rebalance status "
                         "--follow`, or stop it with `strom cluster rebalance cancel`");
  }
  if (goals.empty()) goals = {client::RebalanceGoal::kReplicas, client::RebalanceGoal::kLeaders};
  co_return co_await admin.start_rebalance(std::move(goals), deadline);
}

async::Task<Result<std::string>> cancel_rebalance(client::Admin& admin, std::optional<std::string> id,
                                                  async::Deadline deadline) {
  const auto current = STROM_CO_TRY(co_await admin.rebalance(deadline));
  if (!current) co_return make_error(ErrorCode::kNoRebalanceInProgress, "this cluster was never rebalanced");
  if (!current->rebalance.is_running()) {
    co_return make_error(ErrorCode::kNoRebalanceInProgress, "no rebalance is running; the last one is {}",
                         to_string(current->rebalance.status));
  }
  STROM_CO_TRY(co_await admin.cancel_rebalance(id.value_or(current->rebalance.id), deadline));
  co_return current->rebalance.id;
}

}  // namespace strom::admin
