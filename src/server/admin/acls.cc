// CREATE_ACLS, LIST_ACLS, DROP_ACLS: refused with the error that Fluss gives where access control is turned
// off, since clients show it as what it is.
#include "rpc/proto/acl.pb.h"
#include "rpc/typed.h"
#include "server/handlers.h"

namespace strom::server {

namespace {

template <class Response>
async::Task<Result<Response>> refuse() {
  co_return make_error(
      ErrorCode::kSecurityDisabled,
      "authorization is disabled: all operations are allowed, and there are no ACLs to list or alter");
}

}  // namespace

void serve_list_acls(rpc::Dispatcher& dispatcher, Services&) {
  rpc::serve<rpc::ApiKey::kListAcls>(dispatcher, [](rpc::RequestContext, const proto::ListAclsRequest&) {
    return refuse<proto::ListAclsResponse>();
  });
}

void serve_alter_acls(rpc::Dispatcher& dispatcher, Services&) {
  rpc::serve<rpc::ApiKey::kCreateAcls>(dispatcher, [](rpc::RequestContext, const proto::CreateAclsRequest&) {
    return refuse<proto::CreateAclsResponse>();
  });
  rpc::serve<rpc::ApiKey::kDropAcls>(dispatcher, [](rpc::RequestContext, const proto::DropAclsRequest&) {
    return refuse<proto::DropAclsResponse>();
  });
}

}  // namespace strom::server
