// ADJUST_ISR: a tablet server says which replicas are in sync with the buckets that it leads.
#include "rpc/proto/replication.pb.h"
#include "server/convert/isr.h"
#include "server/coordinator/submit.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::AdjustIsrResponse>> adjust(Services& services, proto::AdjustIsrRequest request) {
  const auto answers = STROM_CO_TRY(co_await ask(
      services, coordinator::AdjustIsr{model::ServerId(request.serverid()), isr_changes(request)}));
  co_return adjust_isr_response(answers);
}

}  // namespace

void serve_adjust_isr(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kAdjustIsr>(dispatcher, services, adjust);
}

}  // namespace strom::server
