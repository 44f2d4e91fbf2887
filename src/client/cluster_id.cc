#include "client/cluster_id.h"

#include "client/call.h"
#include "rpc/proto/identity.pb.h"

namespace strom::client {

async::Task<Result<std::string>> cluster_id(Connection& connection, async::Deadline deadline) {
  const auto response =
      STROM_CO_TRY(co_await ask_any<rpc::ApiKey::kIdentify>(connection, proto::IdentifyRequest(), deadline));
  co_return response.cluster_id();
}

}  // namespace strom::client
