#include "rpc/peer_channel.h"

namespace strom::rpc {

async::Task<Result<Slice>> PeerChannel::call(ApiKey key, ApiVersion version, Payload body,
                                             async::Deadline deadline) {
  const std::optional<async::Address> address = locate_();
  if (!address) co_return make_error(ErrorCode::kNetwork, "no address is known for {}", name_);
  SharedChannel channel = STROM_CO_TRY(co_await pool_.get(*address, deadline));
  co_return co_await channel->call(key, version, std::move(body), deadline);
}

}  // namespace strom::rpc
