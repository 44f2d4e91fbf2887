#include "server/access/guard.h"

#include "auth/crypto.h"
#include "auth/kafka_permissions.h"
#include "rpc/messages/target_table.h"
#include "rpc/proto/connection.pb.h"

namespace strom::server {

using async::Task;
using auth::Resource;
using rpc::ApiKey;

namespace {

Resource every_table() { return {auth::ResourceType::kTable, std::string(auth::kWildcard)}; }

Task<rpc::Response> refuse_request(Error error) { return async::ready<rpc::Response>(std::move(error)); }

Task<rpc::Response> require_on_cluster(GuardedCall call) {
  if (Status allowed = call.require(Resource::cluster()); !allowed.ok())
    return refuse_request(allowed.error());
  return call.pass();
}

Task<rpc::Response> audit_outcome(const auth::AccessControl& access,
                                  std::shared_ptr<const rpc::ConnectionInfo> connection,
                                  auth::AuditFields fields, Task<rpc::Response> request) {
  rpc::Response response = co_await std::move(request);
  if (!response.ok() && response.error().code == ErrorCode::kAuthorization)
    co_return response;  // has its own event
  fields.emplace_back("result", response.ok() ? "OK" : error_name(response.error().code));
  access.audit("admin request", connection->session, std::move(fields));
  co_return response;
}

class RequestGuard {
 public:
  explicit RequestGuard(Services& services)
      : services_(services), access_(*services.facts().access), tables_(services) {
    add_data_rules(rules_);
    add_metadata_rules(rules_);
    add_table_id_rules(rules_);
    add_status_rules(rules_);
    add_group_rules(rules_);
    add_transaction_rules(rules_);
    add_dropped_rules(rules_);
  }

  Task<rpc::Response> admit(const rpc::ApiRow& row, const rpc::Handler& handler,
                            rpc::RequestContext&& context, Slice&& body) {
    if (is_allowed_data_request(row, context, body)) return handler(std::move(context), std::move(body));
    GuardedCall call{services_, tables_, row, handler, std::move(context), std::move(body)};
    if (!access_.config().audit || !is_audited(row, call.body) ||
        call.context.connection->peer == kKafkaClientPeer)
      return authorize(std::move(call));
    auth::AuditFields fields = audit_fields(row.key, call.body);
    auto connection = call.context.connection;
    return audit_outcome(access_, std::move(connection), std::move(fields), authorize(std::move(call)));
  }

 private:
  // The hot path: a write or lookup that is allowed costs a scan of its top-level fields and a cache look-up.
  bool is_allowed_data_request(const rpc::ApiRow& row, const rpc::RequestContext& context,
                               const Slice& body) {
    const bool writes = row.key == ApiKey::kProduceLog || row.key == ApiKey::kPutKv;
    if (!writes && row.key != ApiKey::kLookup && row.key != ApiKey::kPrefixLookup) return false;
    if (!access_.authorizes() || context.connection->session.internal) return true;
    const auto target = rpc::target_table(row.key, body.view());
    if (!target || target->inserts) return false;
    const auto allowed = tables_.allowed(context.connection, target->table);
    return allowed && auth::contains(*allowed, writes ? auth::Operation::kWrite : auth::Operation::kRead);
  }

  Task<rpc::Response> authorize(GuardedCall call) const {
    if (call.row.key == ApiKey::kAuthenticate) return authenticate_again(std::move(call));
    if (call.row.kind == rpc::ApiKind::kHandshake || call.session().internal) return call.pass();
    if (Status allowed = rpc::authorize(call.row, *call.context.connection); !allowed.ok()) {
      return refuse_request(call.deny(allowed.error().message));
    }
    if (access_.is_unrestricted(call.session())) return call.pass();
    const auto rule = rules_.find(call.row.key);
    return (rule == rules_.end() ? require_on_cluster : rule->second)(std::move(call));
  }

  // The connection has its session, so there is nothing left to prove.
  Task<rpc::Response> authenticate_again(GuardedCall call) const {
    const auth::Protocol protocol = access_.config().protocol(call.context.connection->listener);
    if (protocol == auth::Protocol::kPlaintext) return call.pass();
    const auto request = rpc::parse_message<proto::AuthenticateRequest>(call.body);
    if (protocol == auth::Protocol::kMutualTls && request.ok() &&
        (to_lower(request->protocol()) == "mtls" || log_in_as_process(call, request->token()))) {
      return async::ready(rpc::reply(proto::AuthenticateResponse()));
    }
    return refuse_request(make_error(ErrorCode::kAuthenticate,
                                     "the connection is already authenticated as {}{}",
                                     call.session().principal(),
                                     protocol == auth::Protocol::kMutualTls
                                         ? " by its certificate; connect without a user name and password"
                                         : ""));
  }

  // The services of a standalone server are internal even if its certificate is no internal principal.
  bool log_in_as_process(const GuardedCall& call, std::string_view token) const {
    const auth::ClientLogin& own = access_.process_login();
    if (call.context.connection->listener != access_.config().internal_listener ||
        !auth::equal_in_constant_time(token, '\0' + own.user + '\0' + own.password)) {
      return false;
    }
    return call.context.replace_session({.principal_name = own.user,
                                         .principal_type = "Server",
                                         .internal = true,
                                         .host = call.session().host});
  }

  Services& services_;
  const auth::AccessControl& access_;
  TablePermissions tables_;
  AccessRules rules_;
};

}  // namespace

void install_guard(rpc::Dispatcher& dispatcher, Services& services) {
  dispatcher.set_guard(
      [guard = std::make_shared<RequestGuard>(services)](const rpc::ApiRow& row, const rpc::Handler& handler,
                                                         rpc::RequestContext&& context, Slice&& body) {
        return guard->admit(row, handler, std::move(context), std::move(body));
      });
}

TablePermissions::TablePermissions(const Services& services)
    : services_(services), access_(*services.facts().access) {}

const model::TablePath* TablePermissions::path_of(model::TableId table) const {
  const MetadataCache::Table* known = services_.metadata().find(table);
  return known != nullptr ? &known->info->path : services_.metadata().find_dropped(table);
}

std::optional<auth::Operations> TablePermissions::allowed(
    const std::shared_ptr<const rpc::ConnectionInfo>& connection, model::TableId table) {
  const uint64_t generation = access_.generation();
  if (const auto cached = cache_.find(connection.get(), table, generation)) return cached;
  const model::TablePath* path = path_of(table);
  if (path == nullptr) return std::nullopt;
  const auth::Operations operations = access_.allowed(connection->session, Resource::table(*path));
  cache_.put(connection, table, generation, operations);
  return operations;
}

auth::Operations TablePermissions::allowed_to_kafka(
    const std::shared_ptr<const rpc::ConnectionInfo>& connection, const model::TableInfo& table) {
  const uint64_t generation = access_.generation();
  auth::PermissionCache& cache = kafka_cache_ ? *kafka_cache_ : kafka_cache_.emplace();
  if (const auto cached = cache.find(connection.get(), table.table_id, generation)) return *cached;
  const auth::Operations operations =
      table.is_topic()
          ? auth::allowed_on_topic(access_, connection->session, table.options.topic.name, table.path)
          : auth::allowed_on_table_as_topic(access_, connection->session, table.path);
  cache.put(connection, table.table_id, generation, operations);
  return operations;
}

auth::Operation GuardedCall::operation() const {
  switch (row.permission.operation) {
    case rpc::Operation::kDescribe:
      return auth::Operation::kDescribe;
    case rpc::Operation::kRead:
      return auth::Operation::kRead;
    case rpc::Operation::kWrite:
      return auth::Operation::kWrite;
    case rpc::Operation::kCreate:
      return auth::Operation::kCreate;
    case rpc::Operation::kDrop:
      return auth::Operation::kDrop;
    case rpc::Operation::kAlter:
      return auth::Operation::kAlter;
    case rpc::Operation::kAll:
    case rpc::Operation::kNone:
    case rpc::Operation::kInternal:
      break;
  }
  return auth::Operation::kAll;
}

bool GuardedCall::allows_every_table() const { return allows(every_table()); }

Status GuardedCall::require(const Resource& resource, auth::Operation needed) const {
  return access().authorize(session(), needed, resource, row.name);
}

Status GuardedCall::require_any_table() const {
  const auth::Grants grants = access().grants(session(), operation());
  if (grants.all || !grants.databases.empty() || !grants.tables.empty()) return {};
  return deny(
      fmt::format("{} is not authorized to {} any table, which {} requires; grant it with `strom acl grant`",
                  session().principal(), name_of(operation()), row.name));
}

Status GuardedCall::require(model::TableId table, auth::Operation needed) const {
  const auto allowed = tables.allowed(context.connection, table);
  if (allowed && auth::contains(*allowed, needed)) return {};
  if (const model::TablePath* path = tables.path_of(table)) return require(Resource::table(*path), needed);
  if (access().allows(session(), needed, every_table())) return {};
  return make_error(ErrorCode::kUnknownTableOrBucket,
                    "table ID {} not found; the table may have been dropped", table);
}

}  // namespace strom::server
