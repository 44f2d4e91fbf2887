// ACLs and SCRAM verifiers between messages and the types of auth, for the server and the client. Pure.
#pragma once

#include "auth/acl.h"
#include "auth/scram.h"
#include "rpc/proto/acl.pb.h"

namespace strom::rpc {

// kInvalidConfig for a number outside its enumeration, which includes ANY. Names are not checked.
Result<auth::Acl> read_acl(const proto::PbAclInfo& message);
void write_acl(const auth::Acl& acl, proto::PbAclInfo& message);

Result<auth::AclFilter> read_acl_filter(const proto::PbAclFilter& message);
void write_acl_filter(const auth::AclFilter& filter, proto::PbAclFilter& message);

// As in AlterUserRequest.action.
enum class UserAction : int32_t { kCreate = 0, kSetPassword = 1, kDrop = 2 };

// kInvalidConfig unless there is a valid verifier for each SCRAM mechanism.
Result<auth::Verifiers> read_verifiers(const proto::AlterUserRequest& request);
void write_verifiers(const auth::Verifiers& verifiers, proto::AlterUserRequest& request);

}  // namespace strom::rpc
