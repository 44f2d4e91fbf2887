#include "rpc/peer_channel.h"

namespace strom::rpc {

async::Task<Result<Slice>> PeerChannel::call(ApiKey key, ApiVersion version, Payload body,
                                             async::Deadline deadline) {
  const std::optional<async::Address> address = locate_();
  if (!address) co_return make_error(ErrorCode::kNetwork, "no address is known for {}", name_);
  const Result<SharedChannel> channel = co_await pool_.get(*address, deadline);
  Result<Slice> response = Slice();
  if (channel.ok()) response = co_await (*channel)->call(key, version, std::move(body), deadline);
  if (channel.ok() && response.ok()) co_return response;
  Error error = channel.ok() ? std::move(response).error() : channel.error();
  // A new connection resolves the name again, which may have led to another process.
  if (channel.ok() && reached_wrong_process(error)) {
    error = make_error(ErrorCode::kNetwork, "the process at {} is not the registered {}: {}",
                       address->to_string(), name_, error.message);
    (*channel)->fail(error);
  }
  if (channel.ok() && error.code == ErrorCode::kNotCoordinatorLeader && !(*channel)->has_open_requests())
    (*channel)->fail(Error{ErrorCode::kNetwork, error.message});
  // To callers, a peer that rejects this server's login is unreachable until the operator has fixed it.
  if (error.code == ErrorCode::kAuthenticate || error.code == ErrorCode::kRetriableAuthenticate) {
    error = make_error(ErrorCode::kNetwork,
                       "{} (check client.security.* and security.ssl.* of this server and of {})",
                       error.message, name_);
  }
  co_return error;
}

}  // namespace strom::rpc
