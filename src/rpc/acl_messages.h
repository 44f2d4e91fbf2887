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
enum class UserAction : int32_t { kCreate = 0, kSetPassword = 1, kDrop = 2, kChangeVerifiers = 3 };

// kInvalidConfig unless there is a valid verifier for each SCRAM mechanism.
Result<auth::Verifiers> read_verifiers(const proto::AlterUserRequest& request);
// For kChangeVerifiers: a mechanism that the request lacks has an absent verifier.
Result<auth::Verifiers> read_imported_verifiers(const proto::AlterUserRequest& request);
// Leaves out absent verifiers.
void write_verifiers(const auth::Verifiers& verifiers, proto::AlterUserRequest& request);

}  // namespace strom::rpc
