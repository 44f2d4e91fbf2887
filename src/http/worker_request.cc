#include "http/worker_request.h"

#include "http/session.h"
#include "model/store_settings.h"
#include "rpc/login_properties.h"

namespace strom::http {

async::Task<Result<serve::WorkerRequest>> worker_request(const Host& host, async::EventLoop& loop,
                                                         rpc::ClientSecurity login) {
  const auto options = co_await host.current_options(loop);
  if (!options.ok()) co_return Error{serve::kQueryFailed, options.error().message};
  serve::WorkerRequest request;
  request.server = child_bootstrap_address(host).to_string();
  request.options.set("remote.data.dir", options->get(option::kRemoteDataDir));
  for (const auto& [key, value] : model::lake_settings(*options)) request.options.set(key, value);
  rpc::put_login(login, request.options);
  co_return request;
}

int status_of_query_error(const Error& error) {
  switch (error.code) {
    case serve::kQueryInterrupted:
      return 504;
    case serve::kQueryFailed:
    case serve::kQueryLoginFailed:
      return 503;
    case serve::kQueryDenied:
      return 403;
    case serve::kQueryBusy:
      return 429;
    case serve::kQueryWorkerDied:
      return 500;
    default:
      return 400;
  }
}

}  // namespace strom::http
