// What Strom's and Kafka's handlers share when they change ACLs and users. Lives on: the connection's shard.
#pragma once

#include "auth/access_control.h"
#include "rpc/context.h"
#include "server/core/context.h"

namespace strom::server {

// kSecurityDisabled unless the server has an authorizer.
Status check_authorizer_enabled(const auth::AccessControl& access);

// Enables the feature kafka-acls, on the active coordinator. kUnsupportedVersion while a server lacks it.
async::Task<Status> require_kafka_acls(const Services& services);

// These write nothing for a request that this process makes for a Kafka client, whose handler calls them too.
void audit_acl_change(const auth::AccessControl& access, const rpc::RequestContext& context,
                      std::string_view event, const auth::Acl& acl, const Status& outcome);
void audit_user_change(const auth::AccessControl& access, const rpc::RequestContext& context,
                       std::string_view event, const std::string& user, const Status& outcome);

}  // namespace strom::server
