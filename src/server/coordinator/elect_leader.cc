// STROM_ELECT_LEADER: the operator says who leads a bucket, also when acknowledged rows are lost by it.
#include <fmt/ranges.h>

#include "base/logging.h"
#include "coordinator/table_names.h"
#include "rpc/proto/replication.pb.h"
#include "server/convert/names.h"
#include "server/coordinator/recorded_log.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::ElectLeaderResponse>> elect_at_home(Home& home, model::TableBucket bucket,
                                                              model::ServerId leader, bool accept_loss) {
  const auto salvage = home.salvage;
  const auto active = home.coordinator;
  if (salvage == nullptr || active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  proto::ElectLeaderResponse response;
  // The records are read first, because the election resets them.
  if (const auto place = active->state().find_bucket(bucket); place && accept_loss) {
    const auto recorded = co_await read_recorded_log(home.metastore, bucket, *place->bucket);
    if (!recorded.ok()) {
      log_warn("coordinator", "failed to read the log inventory bucket={} reason={}", bucket,
               recorded.error().message);
    } else if (const std::optional<RecordedLog>& log = *recorded) {
      response.set_recorded_start(log->start.value);
      response.set_recorded_end(log->end.value);
      response.set_recorded_exactly(log->is_exact);
    }
  }
  const auto elected = co_await salvage->elect(bucket, leader, accept_loss);
  if (!elected.ok()) co_return coordinator::with_table_name(elected.error(), bucket.table, active->state());
  response.set_leader(elected->value);
  co_return response;
}

async::Task<Result<proto::ElectLeaderResponse>> elect_without_at_home(Home& home,
                                                                      proto::ElectLeaderRequest request) {
  constexpr int kMaxGivenUp = 1000;
  if (!request.accept_loss() || request.without_servers_size() > kMaxGivenUp) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "an election without servers must accept data loss, and name at most {}",
                         kMaxGivenUp);
  }
  const auto salvage = home.salvage;
  const auto active = home.coordinator;
  if (salvage == nullptr || active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  const std::vector<model::ServerId> servers(request.without_servers().begin(),
                                             request.without_servers().end());
  size_t elected = 0;
  // One round may not reach all of many buckets.
  for (size_t more = 1; more > 0; elected += more)
    more = STROM_CO_TRY(co_await salvage->elect_without(servers));
  log_warn("coordinator", "elected leaders without waiting for servers servers={} buckets={}",
           fmt::join(servers, ","), elected);
  proto::ElectLeaderResponse response;
  response.set_leader(model::kNoServer.value);
  response.set_elected_buckets(static_cast<int64_t>(elected));
  response.set_waiting_buckets(std::ssize(salvage->waits()));
  co_return response;
}

async::Task<Result<proto::ElectLeaderResponse>> elect(Services& services, proto::ElectLeaderRequest request) {
  if (!request.without_servers().empty())
    return services.home([request](Home& home) { return elect_without_at_home(home, request); });
  const model::ServerId wanted = request.has_leader() ? model::ServerId(request.leader()) : model::kNoServer;
  return services.home([bucket = table_bucket(request.table_bucket()), wanted, loss = request.accept_loss()](
                           Home& home) { return elect_at_home(home, bucket, wanted, loss); });
}

}  // namespace

void serve_elect_leader(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kElectLeader>(dispatcher, services, elect);
}

}  // namespace strom::server
