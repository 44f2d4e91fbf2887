#include "auth/nodes.h"

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "model/json.h"
#include "model/node_paths.h"

namespace strom::auth {
namespace {

using model::Json;
using model::JsonObject;

constexpr ErrorCode kCorruptNode = ErrorCode::kUnknownServerError;
constexpr std::array<Mechanism, 2> kStoredMechanisms = {Mechanism::kScramSha256, Mechanism::kScramSha512};

// The parser's own message may quote the text, which can hold verifiers.
Result<Json> parse_access_node(std::string_view text, std::string_view what) {
  auto json = model::parse_json_object(text, kCorruptNode, model::JsonSource::kStored);
  if (!json.ok()) return make_error(kCorruptNode, "{} is not a JSON object", what);
  const int32_t version = STROM_TRY(JsonObject(*json, kCorruptNode, what).int32("version"));
  if (version != 1) return make_error(kCorruptNode, "{} has version {}; expected 1", what, version);
  return json;
}

Result<std::string> base64_member(const JsonObject& object, std::string_view name) {
  auto bytes = from_base64(STROM_TRY(object.text(name)));
  if (!bytes) return make_error(kCorruptNode, "member {} is not base64", name);
  return *std::move(bytes);
}

Result<Verifier> parse_verifier(const Json& json, Hash hash) {
  const JsonObject object(json, kCorruptNode, "SCRAM verifier");
  Verifier verifier;
  verifier.salt = STROM_TRY(base64_member(object, "salt"));
  verifier.iterations = STROM_TRY(object.int32("iterations"));
  verifier.stored_key = STROM_TRY(base64_member(object, "stored_key"));
  verifier.server_key = STROM_TRY(base64_member(object, "server_key"));
  STROM_TRY(verifier.validate_imported(hash));
  return verifier;
}

std::optional<std::string> child_name(std::string_view path, std::string_view parent) {
  if (!path.starts_with(parent) || path.size() < parent.size() + 2 || path[parent.size()] != '/')
    return std::nullopt;
  return std::string(path.substr(parent.size() + 1));
}

// An ID may contain slashes, dots and other characters that the name of a node cannot have.
std::string escape_node_name(std::string_view id) { return percent_encode(id, "-_*"); }

// Returns nothing unless escape_node_name() gives `name`, so that a resource has exactly one node.
std::optional<std::string> unescape_node_name(std::string_view name) {
  const std::string id = percent_decode(name);
  return escape_node_name(id) == name ? std::optional(id) : std::nullopt;
}

}  // namespace

std::string acl_type_path(ResourceType type) {
  return fmt::format("{}/{}", is_fluss_type(type) ? model::node_paths::kAcls : kOwnAclsPath, name_of(type));
}

std::string acl_path(const Resource& resource) {
  if (!is_fluss_type(resource.type))
    return acl_type_path(resource.type) + "/" + escape_node_name(resource.name);
  return model::node_paths::acl(name_of(resource.type), resource.name);
}

std::string user_path(std::string_view name) { return fmt::format("{}/{}", kUsersPath, name); }

std::optional<Resource> parse_acl_path(std::string_view path) {
  for (const ResourceType type : kResourceTypes) {
    std::optional<std::string> name = child_name(path, acl_type_path(type));
    if (name && !is_fluss_type(type)) name = unescape_node_name(*name);
    if (name) return Resource{type, *std::move(name)};
  }
  return std::nullopt;
}

std::optional<std::string> parse_user_path(std::string_view path) { return child_name(path, kUsersPath); }

std::string acls_to_json(const std::set<Acl>& acls) {
  Json entries = Json::array();
  for (const Acl& acl : acls) {
    entries.push_back({{"principal_type", acl.principal.type},
                       {"principal_name", acl.principal.name},
                       {"permission_type", "ALLOW"},
                       {"host", acl.host},
                       {"operation", name_of(acl.operation)}});
  }
  return model::dump_json({{"version", 1}, {"acls", std::move(entries)}});
}

Result<std::set<Acl>> parse_acls(const Resource& resource, std::string_view json) {
  const Json node = STROM_TRY(parse_access_node(json, "ACL node"));
  const Json* entries = STROM_TRY(JsonObject(node, kCorruptNode, "ACL node").get("acls"));
  if (!entries->is_array()) return make_error(kCorruptNode, "member acls of an ACL node is not an array");
  std::set<Acl> acls;
  for (const Json& entry : *entries) {
    const JsonObject object(entry, kCorruptNode, "ACL entry");
    const std::string operation = STROM_TRY(object.text("operation"));
    const std::string permission = STROM_TRY(object.text("permission_type"));
    if (permission != "ALLOW" || operation == "ANY") continue;  // Fluss stores these, but they allow nothing
    Acl acl{.resource = resource, .principal = {}};
    acl.principal.type = STROM_TRY(object.text("principal_type"));
    acl.principal.name = STROM_TRY(object.text("principal_name"));
    acl.host = STROM_TRY(object.text("host"));
    acl.operation = STROM_TRY(parse_operation(operation));
    acls.insert(std::move(acl));
  }
  return acls;
}

std::string account_to_json(const Account& account) {
  Json json = {{"version", 1},
               {"id", account.id},
               {"created_time", account.created_ms},
               {"modified_time", account.modified_ms}};
  for (const Mechanism mechanism : kStoredMechanisms) {
    const Verifier& verifier = account.verifiers[static_cast<size_t>(hash_of(mechanism))];
    if (verifier.absent()) continue;
    json[std::string(name_of(mechanism))] = {{"salt", to_base64(verifier.salt)},
                                             {"iterations", verifier.iterations},
                                             {"stored_key", to_base64(verifier.stored_key)},
                                             {"server_key", to_base64(verifier.server_key)}};
  }
  return model::dump_json(json);
}

Result<Account> parse_account(std::string_view json) {
  const Json node = STROM_TRY(parse_access_node(json, "user node"));
  const JsonObject object(node, kCorruptNode, "user node");
  Account account;
  account.id = STROM_TRY(object.int64("id"));
  account.created_ms = STROM_TRY(object.int64("created_time"));
  account.modified_ms = STROM_TRY(object.int64("modified_time"));
  for (const Mechanism mechanism : kStoredMechanisms) {
    const Json* verifier = object.find(name_of(mechanism));
    if (verifier == nullptr) continue;
    const Hash hash = hash_of(mechanism);
    account.verifiers[static_cast<size_t>(hash)] = STROM_TRY(parse_verifier(*verifier, hash));
  }
  if (account.verifiers == Verifiers()) return make_error(kCorruptNode, "user node has no SCRAM verifier");
  return account;
}

void AccessChanges::add(std::string path) {
  ++sequence;
  paths.push_back(std::move(path));
  if (paths.size() > kMaxPaths) paths.erase(paths.begin());
}

std::optional<std::set<std::string>> AccessChanges::since(const AccessChanges& known) const {
  // Another key means that the node was recreated, and its sequence started again.
  if (salt_key != known.salt_key || sequence < known.sequence) return std::nullopt;
  const int64_t missed = sequence - known.sequence;
  if (missed > std::ssize(paths)) return std::nullopt;
  return std::set<std::string>(paths.end() - missed, paths.end());
}

std::string AccessChanges::to_json() const {
  return model::dump_json({{"version", 1},
                           {"salt_key", to_base64(salt_key)},
                           {"sequence", sequence},
                           {"paths", model::json_of(paths)}});
}

Result<AccessChanges> AccessChanges::parse_json(std::string_view json) {
  const Json node = STROM_TRY(parse_access_node(json, "access change node"));
  const JsonObject object(node, kCorruptNode, "access change node");
  AccessChanges changes;
  changes.salt_key = STROM_TRY(base64_member(object, "salt_key"));
  changes.sequence = STROM_TRY(object.int64("sequence"));
  changes.paths = STROM_TRY(object.texts("paths"));
  if (changes.sequence < 0) return make_error(kCorruptNode, "access change node has a negative sequence");
  return changes;
}

}  // namespace strom::auth
