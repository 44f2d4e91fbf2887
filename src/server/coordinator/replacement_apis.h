// What the handlers of drops, ALTER and removals share with the requests about replacements. Lives on: the
// connection's shard.
#pragma once

#include "rpc/dispatcher.h"
#include "server/coordinator/replacements.h"
#include "server/coordinator/submit.h"

namespace strom::server {

void serve_replacements(rpc::Dispatcher& dispatcher, Services& services);

// Deletes the kept rows of the table that has this name, or only those of one partition name, so that
// no undo returns rows that were erased.
async::Task<Status> release_kept_rows(Services& services, model::TablePath path,
                                      std::optional<std::string> partition);

template <class F>
std::invoke_result_t<const F&, Replacements&> run_on_replacements(Home& home, F function) {
  const auto replacements = home.replacements;
  if (replacements == nullptr) co_return why_no_coordinator(home.metastore);
  co_return co_await function(*replacements);
}
// Runs `function(Replacements&)`, which returns a Task of a Result and owns what it uses, on the home shard.
template <class F>
auto on_replacements(Services& services, F function) {
  return services.home(
      [function = std::move(function)](Home& home) { return run_on_replacements(home, function); });
}

}  // namespace strom::server
