#include "server/coordinator/ingest_worker.h"

#include "coordinator/ingest/pipelines.h"
#include "server/coordinator/submit.h"

namespace strom::server {

namespace {

async::Task<Status> check_worker_at_home(Home& home, std::string worker) {
  const auto pipelines = home.pipelines;
  if (pipelines == nullptr) co_return no_coordinator();
  if (pipelines->has_worker(worker)) co_return Status();
  co_return make_error(ErrorCode::kInvalidUpdateVersion, "the coordinator has replaced worker {:.200}",
                       worker);
}

}  // namespace

async::Task<Status> check_ingest_worker(Services& services, std::string worker) {
  co_return co_await services.home([worker](Home& home) { return check_worker_at_home(home, worker); });
}

}  // namespace strom::server
