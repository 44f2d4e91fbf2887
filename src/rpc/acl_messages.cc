#include "rpc/acl_messages.h"

#include <algorithm>

namespace strom::rpc {
namespace {

constexpr int32_t kAclAny = 1;
constexpr int32_t kAclAllow = 2;
// These are far above the numbers of Fluss, which may add types and operations of its own.
constexpr int32_t kFirstOwnAclNumber = 1001;
constexpr std::array kVerifierMechanisms = {auth::Mechanism::kScramSha256, auth::Mechanism::kScramSha512};

template <class Enum>
Result<Enum> read_acl_number(std::string_view field, int32_t number, Enum last) {
  if (number > kAclAny && number <= static_cast<int32_t>(last)) return static_cast<Enum>(number);
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid {} {} in an ACL; expected {} to {}, or 1 (ANY) in a filter", field, number,
                    kAclAny + 1, static_cast<int32_t>(last));
}

// Strom's own values of an enumeration, which start at `first_own`, are numbered from kFirstOwnAclNumber.
template <class Enum>
int32_t acl_number(Enum value, Enum first_own) {
  const auto number = static_cast<int32_t>(value);
  return value < first_own ? number : number - static_cast<int32_t>(first_own) + kFirstOwnAclNumber;
}

template <class Enum>
std::optional<Enum> find_own_acl_value(int32_t number, Enum first_own, Enum last) {
  if (number < kFirstOwnAclNumber || number > acl_number(last, first_own)) return std::nullopt;
  return static_cast<Enum>(number - kFirstOwnAclNumber + static_cast<int32_t>(first_own));
}

Result<auth::ResourceType> read_resource_type(int32_t number) {
  if (const auto own = find_own_acl_value(number, auth::ResourceType::kGroup, auth::kResourceTypes.back()))
    return *own;
  return read_acl_number("resource type", number, auth::ResourceType::kTable);
}

int32_t resource_type_number(auth::ResourceType type) { return acl_number(type, auth::ResourceType::kGroup); }

int32_t acl_operation_number(auth::Operation operation) {
  return acl_number(operation, auth::Operation::kDescribeConfigs);
}

Result<auth::Operation> read_acl_operation(int32_t number) {
  if (const auto own =
          find_own_acl_value(number, auth::Operation::kDescribeConfigs, auth::Operation::kCreateOnly))
    return *own;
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
  message.set_operation_type(acl_operation_number(acl.operation));
  message.set_permission_type(kAclAllow);
}

Result<auth::AclFilter> read_acl_filter(const proto::PbAclFilter& message) {
  auth::AclFilter filter;
  filter.without_kafka_acls = !message.strom_kafka_acls();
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
  if (!filter.fluss_types_only && !filter.without_kafka_acls) message.set_strom_kafka_acls(true);
  if (filter.resource_name) message.set_resource_name(*filter.resource_name);
  if (filter.principal) {
    message.set_principal_type(filter.principal->type);
    message.set_principal_name(filter.principal->name);
  }
  if (filter.host) message.set_host(*filter.host);
  message.set_operation_type(filter.operation ? acl_operation_number(*filter.operation) : kAclAny);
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

Result<auth::Verifiers> read_imported_verifiers(const proto::AlterUserRequest& request) {
  auth::Verifiers verifiers;
  for (const proto::PbScramVerifier& one : request.verifiers()) {
    const auto mechanism = auth::find_mechanism(one.mechanism());
    if (!mechanism || *mechanism == auth::Mechanism::kPlain) {
      return make_error(ErrorCode::kInvalidConfig,
                        "invalid mechanism of a verifier; valid values: SCRAM-SHA-256, SCRAM-SHA-512");
    }
    auth::Verifier& verifier = verifiers[static_cast<size_t>(hash_of(*mechanism))];
    verifier = {one.salt(), one.iterations(), one.stored_key(), one.server_key()};
    STROM_TRY(verifier.validate_imported(hash_of(*mechanism)));
  }
  return verifiers;
}

void write_verifiers(const auth::Verifiers& verifiers, proto::AlterUserRequest& request) {
  for (const auth::Mechanism mechanism : kVerifierMechanisms) {
    const auth::Verifier& verifier = verifiers[static_cast<size_t>(hash_of(mechanism))];
    if (verifier.absent()) continue;
    proto::PbScramVerifier& message = *request.add_verifiers();
    message.set_mechanism(std::string(name_of(mechanism)));
    message.set_iterations(verifier.iterations);
    message.set_salt(verifier.salt);
    message.set_stored_key(verifier.stored_key);
    message.set_server_key(verifier.server_key);
  }
}

}  // namespace strom::rpc
