// The guard stands between a shard's dispatcher and all its handlers. It applies the permission in each API's
// row of rpc/api.inc, and audits DDL. The rules_*.cc files say which tables or databases a request names and
// how its response is filtered. An API without a rule needs its operation on the whole cluster, so a new
// handler is closed until it gets one. Rules run only for sessions that ACLs restrict. Lives on: one shard.
// Upstream counterpart: the authorizer calls in TabletService, CoordinatorService and RpcServiceBase.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "auth/access_control.h"
#include "auth/permission_cache.h"
#include "rpc/typed.h"
#include "server/core/context.h"

namespace strom::server {

// The peer of the requests that a standalone server makes to itself for a Kafka client. The guard does not
// audit them, because the Kafka handler does, with the client's principal.
inline constexpr std::string_view kKafkaClientPeer = "a Kafka client";

// `services` outlives the dispatcher.
void install_guard(rpc::Dispatcher& dispatcher, Services& services);

// A session's operations on tables of the shard's metadata cache, remembered until a rule or a user changes.
class TablePermissions {
 public:
  explicit TablePermissions(const Services& services);

  // Null if this shard has never heard of the table.
  const model::TablePath* path_of(model::TableId table) const;
  // Nothing in the same case.
  std::optional<auth::Operations> allowed(const std::shared_ptr<const rpc::ConnectionInfo>& connection,
                                          model::TableId table);
  // The operations of Kafka's requests, which the rules on a table's topic allow too.
  auth::Operations allowed_to_kafka(const std::shared_ptr<const rpc::ConnectionInfo>& connection,
                                    const model::TableInfo& table);

 private:
  const Services& services_;
  const auth::AccessControl& access_;
  auth::PermissionCache cache_;
  std::optional<auth::PermissionCache> kafka_cache_;  // made on first use
};

// One request on its way to its handler.
struct GuardedCall {
  Services& services;
  TablePermissions& tables;
  const rpc::ApiRow& row;
  const rpc::Handler& handler;
  rpc::RequestContext context;
  Slice body;

  auth::AccessControl& access() const { return *services.facts().access; }
  const auth::Session& session() const { return context.connection->session; }
  // That of the API's row.
  auth::Operation operation() const;

  bool allows(const auth::Resource& resource) const {
    return access().allows(session(), operation(), resource);
  }
  bool allows_every_table() const;
  // kAuthorization, which is audited.
  Status require(const auth::Resource& resource) const { return require(resource, operation()); }
  Status require(const auth::Resource& resource, auth::Operation needed) const;
  // By table ID, from this shard's metadata cache. Never blocks; kUnknownTableOrBucket on a cache miss.
  Status require(model::TableId table) const { return require(table, operation()); }
  Status require(model::TableId table, auth::Operation needed) const;
  // For a request that names no table: the session must have the operation on at least one.
  Status require_any_table() const;
  Error deny(std::string message) const { return access().deny(session(), row.name, std::move(message)); }

  // Runs the handler on the request as it came. Once.
  async::Task<rpc::Response> pass() { return handler(context, std::move(body)); }
  // Runs the handler on another request, and decodes its response.
  template <class Response, class Request>
  async::Task<Result<Response>> ask(Request request) const {
    const rpc::Response response = co_await handler(context, rpc::encode_body(request).flatten());
    if (!response.ok()) co_return response.error();
    co_return rpc::decode_body<Response>(response.body().flatten());
  }
};

using AccessRule = async::Task<rpc::Response> (*)(GuardedCall call);
using AccessRules = std::map<rpc::ApiKey, AccessRule>;

// Data requests must reach their handlers without a wait, which would reorder them.
void add_data_rules(AccessRules& rules);
void add_metadata_rules(AccessRules& rules);
void add_table_id_rules(AccessRules& rules);
void add_status_rules(AccessRules& rules);
void add_group_rules(AccessRules& rules);
void add_transaction_rules(AccessRules& rules);
void add_dropped_rules(AccessRules& rules);

// Whether requests of this API are written to the audit log, and the fields that say what one is about.
bool is_audited(const rpc::ApiRow& row, const Slice& body);
auth::AuditFields audit_fields(rpc::ApiKey api, const Slice& body);

// Removes the entries of a repeated field of a message.
template <class Field, class Predicate>
void erase_entries(Field& field, Predicate unwanted) {
  field.erase(std::remove_if(field.begin(), field.end(), unwanted), field.end());
}

}  // namespace strom::server
