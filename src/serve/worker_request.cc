#include "serve/worker_request.h"

#include "model/store_settings.h"
#include "rpc/login_properties.h"

namespace strom::serve {

async::Task<Result<WorkerRequest>> worker_request(const Host& host, async::EventLoop& loop,
                                                  rpc::ClientSecurity login) {
  const auto options = co_await host.current_options(loop);
  if (!options.ok()) co_return Error{kQueryFailed, options.error().message};
  WorkerRequest request;
  request.server = host.child_bootstrap_address().to_string();
  request.options.set("remote.data.dir", options->get(option::kRemoteDataDir));
  for (const auto& [key, value] : model::lake_settings(*options)) request.options.set(key, value);
  rpc::put_login(login, request.options);
  co_return request;
}

}  // namespace strom::serve
