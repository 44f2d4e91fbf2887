// How the handlers of lake APIs reach the active coordinator's Lake, on the home shard.
#pragma once

#include "coordinator/lake/lake.h"
#include "server/coordinator/submit.h"

namespace strom::server {

template <class F>
std::invoke_result_t<const F&, coordinator::Lake&> run_on_lake(Home& home, F function) {
  const auto coordinator = home.coordinator;
  const auto lake = home.lake;
  if (coordinator == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await coordinator->until_leads());
  co_return co_await function(*lake);
}

// Runs `function(coordinator::Lake&)`, which returns a Task of a Result and owns what it uses.
template <class F>
auto on_lake(const Services& services, F function) {
  return services.home([function = std::move(function)](Home& home) { return run_on_lake(home, function); });
}

}  // namespace strom::server
