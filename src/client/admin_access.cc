// Admin: ACLs and users.
#include <algorithm>

#include "client/admin.h"
#include "client/call.h"
#include "rpc/acl_messages.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

template <class Message>
Status acl_entry_status(const Message& message) {
  if (message.error_code() == 0) return {};
  return Error{ErrorCode(message.error_code()), message.error_message()};
}

Result<proto::AlterUserRequest> password_request(const std::string& name, rpc::UserAction action,
                                                 std::string_view password) {
  STROM_TRY(auth::validate_password(password));
  proto::AlterUserRequest request;
  request.set_name(name);
  request.set_action(static_cast<int32_t>(action));
  rpc::write_verifiers(auth::make_verifiers(password, auth::random_bytes(auth::kSaltBytes)), request);
  return request;
}

// The coordinator responds too, which matters when a login problem keeps the tablet servers out.
template <ApiKey kKey>
Task<Result<ResponseOf<kKey>>> ask_any_role(Connection& connection, RequestOf<kKey> request,
                                            Deadline deadline) {
  const auto tablet_server = co_await connection.metadata().any_tablet_server(connection.attempt(deadline));
  if (tablet_server.ok()) co_return co_await ask_any<kKey>(connection, std::move(request), deadline);
  co_return co_await ask_coordinator<kKey>(connection, std::move(request), Repeat::kAlways, deadline);
}

}  // namespace

Task<Status> Admin::create_acls(std::vector<auth::Acl> acls, Deadline deadline) {
  proto::CreateAclsRequest request;
  for (const auth::Acl& acl : acls) {
    STROM_CO_TRY(acl.validate());
    rpc::write_acl(acl, *request.add_acl());
  }
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kCreateAcls>(
      connection_, std::move(request), Repeat::kAlways, deadline));
  for (const auto& result : response.aclres()) STROM_CO_TRY(acl_entry_status(result));
  co_return Status();
}

Task<Result<std::vector<auth::Acl>>> Admin::list_acls(auth::AclFilter filter, Deadline deadline) {
  proto::ListAclsRequest request;
  rpc::write_acl_filter(filter, *request.mutable_acl_filter());
  const auto response =
      STROM_CO_TRY(co_await ask_any_role<ApiKey::kListAcls>(connection_, std::move(request), deadline));
  std::vector<auth::Acl> acls;
  for (const auto& message : response.acl()) acls.push_back(STROM_CO_TRY(rpc::read_acl(message)));
  std::ranges::sort(acls);
  co_return acls;
}

Task<Result<std::vector<auth::Acl>>> Admin::drop_acls(std::vector<auth::AclFilter> filters,
                                                      Deadline deadline) {
  proto::DropAclsRequest request;
  for (const auth::AclFilter& filter : filters) {
    if (filter.resource_name && !filter.resource_type) {
      co_return make_error(ErrorCode::kInvalidConfig,
                           "an ACL filter with a resource name needs a resource type");
    }
    rpc::write_acl_filter(filter, *request.add_acl_filter());
  }
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kDropAcls>(
      connection_, std::move(request), Repeat::kAlways, deadline));
  std::vector<auth::Acl> dropped;
  for (const auto& result : response.filter_results()) {
    STROM_CO_TRY(acl_entry_status(result));
    for (const auto& match : result.matching_acls()) {
      STROM_CO_TRY(acl_entry_status(match));
      dropped.push_back(STROM_CO_TRY(rpc::read_acl(match.acl())));
    }
  }
  std::ranges::sort(dropped);
  co_return dropped;
}

Task<Result<std::vector<UserInfo>>> Admin::list_users(Deadline deadline) {
  const auto response = STROM_CO_TRY(co_await ask_any_role<ApiKey::kListUsers>(connection_, {}, deadline));
  std::vector<UserInfo> users;
  for (const proto::PbUser& user : response.users()) {
    users.push_back(
        {.name = user.name(),
         .configured = user.configured(),
         .super_user = user.super_user(),
         .created = user.configured() ? model::kNoTimestamp : model::Timestamp(user.created_ms()),
         .modified = user.configured() ? model::kNoTimestamp : model::Timestamp(user.modified_ms())});
  }
  co_return users;
}

Task<Status> Admin::create_user(std::string name, std::string password, IfExists if_exists,
                                Deadline deadline) {
  auto request = STROM_CO_TRY(password_request(name, rpc::UserAction::kCreate, password));
  const bool ignore = if_exists == IfExists::kIgnore;
  request.set_lenient(ignore);
  co_return co_await order<ApiKey::kAlterUser>(connection_, std::move(request),
                                               ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline);
}

Task<Status> Admin::set_password(std::string name, std::string password, Deadline deadline) {
  auto request = STROM_CO_TRY(password_request(name, rpc::UserAction::kSetPassword, password));
  co_return co_await order<ApiKey::kAlterUser>(connection_, std::move(request), Repeat::kAlways, deadline);
}

Task<Status> Admin::drop_user(std::string name, IfMissing if_missing, Deadline deadline) {
  const bool ignore = if_missing == IfMissing::kIgnore;
  proto::AlterUserRequest request;
  request.set_name(name);
  request.set_action(static_cast<int32_t>(rpc::UserAction::kDrop));
  request.set_lenient(ignore);
  co_return co_await order<ApiKey::kAlterUser>(connection_, std::move(request),
                                               ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline);
}

}  // namespace strom::client
