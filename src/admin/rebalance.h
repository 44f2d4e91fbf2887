// Starts and cancels a rebalance. Both functions return its ID. Lives on: the connection's loop.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"

namespace strom::admin {

// Without goals it balances replicas, then leaders. Fails with kRebalanceFailure while one is running.
async::Task<Result<std::string>> start_rebalance(client::Admin& admin,
                                                 std::vector<client::RebalanceGoal> goals,
                                                 async::Deadline deadline);

// Fails with kNoRebalanceInProgress if none is running, or if `id` is set and names another one.
async::Task<Result<std::string>> cancel_rebalance(client::Admin& admin, std::optional<std::string> id,
                                                  async::Deadline deadline);

}  // namespace strom::admin
