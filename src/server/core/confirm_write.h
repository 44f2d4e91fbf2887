// Holds back the acknowledgement of a write until the server has checked lately that no restore has
// superseded it. Rows are appended first, so their order does not depend on the wait. Any shard.
#pragma once

#include "server/core/context.h"

namespace strom::server {

// This is false on a busy server, whose checks overlap.
inline bool must_confirm_write(const Services& services) {
  return !services.facts().write_gate->is_confirmed(services.loop().now());
}

// Fails as WriteGate::admit() does.
inline async::Task<Status> confirm_write(const Services& services) {
  WriteGate& gate = *services.facts().write_gate;
  STROM_CO_TRY(gate.admit());
  if (!must_confirm_write(services)) co_return Status();
  STROM_CO_TRY(co_await services.home([](Home& home) { return home.await_fence_check(); }));
  co_return gate.admit();
}

// Replaces each success with the refusal, if there is one.
template <class T>
async::Task<void> confirm_writes(const Services& services, std::vector<Result<T>>& outcomes) {
  const Status confirmed = co_await confirm_write(services);
  for (Result<T>& outcome : outcomes) {
    if (outcome.ok() && !confirmed.ok()) outcome = confirmed.error();
  }
}

}  // namespace strom::server
