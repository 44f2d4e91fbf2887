// STROM_ACT_AS and STROM_CHECK_READ: the requests of services that work for other users. Their permissions
// are checked before these handlers run.
#include "auth/access_control.h"
#include "rpc/proto/access.pb.h"
#include "rpc/typed.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

Result<proto::ActAsResponse> act_as(const rpc::RequestContext& context, const proto::ActAsRequest& request) {
  rpc::Session session{.principal_name = request.principal_name(), .host = context.connection->session.host};
  if (request.has_principal_type()) session.principal_type = request.principal_type();
  if (request.has_client_address()) session.host = auth::host_of(request.client_address());
  if (session.principal_name.empty() ||
      session.principal().size() + session.host.size() > 2 * auth::kMaxPrincipalBytes) {
    return make_error(ErrorCode::kInvalidConfig,
                      "STROM_ACT_AS needs a principal and address of 1 to {} bytes",
                      2 * auth::kMaxPrincipalBytes);
  }
  if (context.replace_session(std::move(session))) return proto::ActAsResponse();
  return make_error(ErrorCode::kUnsupportedVersion, "STROM_ACT_AS needs a network connection");
}

}  // namespace

void serve_delegation(rpc::Dispatcher& dispatcher, Services&) {
  rpc::serve<rpc::ApiKey::kActAs>(dispatcher,
                                  [](const rpc::RequestContext& context, const proto::ActAsRequest& request) {
                                    return async::ready(act_as(context, request));
                                  });
  rpc::serve<rpc::ApiKey::kCheckRead>(
      dispatcher, [](const rpc::RequestContext&, const proto::CheckReadRequest&) {
        return async::ready(Result<proto::CheckReadResponse>(proto::CheckReadResponse()));
      });
}

}  // namespace strom::server
