#include "rpc/permission.h"

namespace strom::rpc {
namespace {

Error internal_only(std::string_view request, const ConnectionInfo& connection) {
  if (connection.session.principal_name != Session().principal_name) {
    return make_error(
        ErrorCode::kAuthorization,
        "{} is only accepted from servers, but came from {} on listener {}; servers must use the "
        "internal listener and be listed in strom.internal.principals",
        request, connection.session.principal(), connection.listener);
  }
  return make_error(ErrorCode::kAuthorization,
                    "{} is only accepted on the internal listener, but arrived on listener {}; set "
                    "internal.listener.name to the same value on all servers",
                    request, connection.listener);
}

}  // namespace

Status authorize(const ApiRow& row, const ConnectionInfo& connection) {
  if (row.permission.operation != Operation::kInternal || connection.session.internal) return {};
  return internal_only(row.name, connection);
}

Status authorize_follower(const RequestContext& context) {
  if (context.connection->session.internal) return {};
  return internal_only(fmt::format("{} from a follower", api_name(context.api)), *context.connection);
}

}  // namespace strom::rpc
