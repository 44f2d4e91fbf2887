#include "rpc/acl_messages.h"

#include <algorithm>

namespace strom::rpc {
namespace {

constexpr int32_t kAclAny = 1;
constexpr int32_t kAclAllow = 2;
// These are far above the numbers of Fluss, which may add types of its own.
constexpr int32_t kAclGroup = 1001;
constexpr int32_t kAclTransactionalId = 1002;
constexpr std::array kVerifierMechanisms = {auth::Mechanism::kScramSha256, auth::Mechanism::kScramSha512};

template <class Enum>
Result<Enum> read_acl_number(std::string_view field, int32_t number, Enum last) {
  if (number > kAclAny && number <= static_cast<int32_t>(last)) return static_cast<Enum>(number);
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid {} {} in an ACL; expected {} to {}, or 1 (ANY) in a filter", field, number,
                    kAclAny + 1, static_cast<int32_t>(last));
}

Result<auth::ResourceType> read_resource_type(int32_t number) {
  if (number == kAclGroup) return auth::ResourceType::kGroup;
  if (number == kAclTransactionalId) return auth::ResourceType::kTransactionalId;
  return read_acl_number("resource type", number, auth::ResourceType::kTable);
}

int32_t resource_type_number(auth::ResourceType type) {
  if (is_fluss_type(type)) return static_cast<int32_t>(type);
  return type == auth::ResourceType::kGroup ? kAclGroup : kAclTransactionalId;
}

Result<auth::Operation> read_acl_operation(int32_t number) {
  return read_acl_number("operation", number, auth::Operation::kDescribe);
}

}  // namespace

Result<auth::Acl> read_acl(const proto::PbAclInfo& message) {
  STROM_TRY(read_acl_number("permission type", message.permission_type(), kAclAllow));
  const auth::ResourceType type = STROM_TRY(read_resource_type(message.resource_type()));
  const auth::Operation operation = STROM_TRY(read_acl_operation(message.operation_type()));
  return auth::Acl{.resource = {type, message.resource_name()},
                   .principal = {message.principal_type(), message.principal_name()},
                   .host = message.host(),
                   .operation = operation};
}

void write_acl(const auth::Acl& acl, proto::PbAclInfo& message) {
  message.set_resource_type(resource_type_number(acl.resource.type));
  message.set_resource_name(acl.resource.name);
  message.set_principal_type(acl.principal.type);
  message.set_principal_name(acl.principal.name);
  message.set_host(acl.host);
  message.set_operation_type(static_cast<int32_t>(acl.operation));
  message.set_permission_type(kAclAllow);
}

Result<auth::AclFilter> read_acl_filter(const proto::PbAclFilter& message) {
  auth::AclFilter filter;
  if (message.permission_type() != kAclAny) {
    STROM_TRY(read_acl_number("permission type", message.permission_type(), kAclAllow));
  }
  // With the type ANY, the Java client sends the placeholder name "any".
  if (message.resource_type() != kAclAny) {
    filter.resource_type = STROM_TRY(read_resource_type(message.resource_type()));
    if (message.has_resource_name()) filter.resource_name = message.resource_name();
  } else {
    filter.fluss_types_only = !message.strom_all_types();
  }
  if (message.has_principal_name() || message.has_principal_type()) {
    filter.principal = auth::Principal{message.principal_type(), message.principal_name()};
  }
  if (message.has_host()) filter.host = message.host();
  if (message.operation_type() != kAclAny)
    filter.operation = STROM_TRY(read_acl_operation(message.operation_type()));
  return filter;
}

void write_acl_filter(const auth::AclFilter& filter, proto::PbAclFilter& message) {
  message.set_resource_type(filter.resource_type ? resource_type_number(*filter.resource_type) : kAclAny);
  if (!filter.resource_type && !filter.fluss_types_only) message.set_strom_all_types(true);
  if (filter.resource_name) message.set_resource_name(*filter.resource_name);
  if (filter.principal) {
    message.set_principal_type(filter.principal->type);
    message.set_principal_name(filter.principal->name);
  }
  if (filter.host) message.set_host(*filter.host);
  message.set_operation_type(filter.operation ? static_cast<int32_t>(*filter.operation) : kAclAny);
  message.set_permission_type(kAclAny);
}

Result<auth::Verifiers> read_verifiers(const proto::AlterUserRequest& request) {
  auth::Verifiers verifiers;
  for (const auth::Mechanism mechanism : kVerifierMechanisms) {
    const auto found =
        std::find_if(request.verifiers().begin(), request.verifiers().end(),
                     [mechanism](const auto& one) { return one.mechanism() == name_of(mechanism); });
    if (found == request.verifiers().end()) {
      return make_error(ErrorCode::kInvalidConfig,
                        "the request has no verifier for {}; expected one per SCRAM mechanism",
                        name_of(mechanism));
    }
    auth::Verifier& verifier = verifiers[static_cast<size_t>(hash_of(mechanism))];
    verifier = {found->salt(), found->iterations(), found->stored_key(), found->server_key()};
    STROM_TRY(verifier.validate(hash_of(mechanism)));
  }
  return verifiers;
}

void write_verifiers(const auth::Verifiers& verifiers, proto::AlterUserRequest& request) {
  for (const auth::Mechanism mechanism : kVerifierMechanisms) {
    const auth::Verifier& verifier = verifiers[static_cast<size_t>(hash_of(mechanism))];
    proto::PbScramVerifier& message = *request.add_verifiers();
    message.set_mechanism(std::string(name_of(mechanism)));
    message.set_iterations(verifier.iterations);
    message.set_salt(verifier.salt);
    message.set_stored_key(verifier.stored_key);
    message.set_server_key(verifier.server_key);
  }
}

}  // namespace strom::rpc
