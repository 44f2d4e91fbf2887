// The rules that turn the state of servers and lake tables into health issues, and issues into a colour.
// Pure, any thread. The codes are listed in docs/operations/monitoring.md.
#pragma once

#include <string>

#include "rpc/proto/lake.pb.h"
#include "server/core/status_messages.h"

namespace strom::server {

// From the state and status of each of the response's servers.
void add_server_issues(proto::GetClusterStatusResponse& response);
void add_lake_issues(const proto::LakeStatusResponse& lake, proto::GetClusterStatusResponse& response);

// Sorts the issues and sets the colour.
void conclude_health(proto::GetClusterStatusResponse& response);

// Adds the mismatches that one process reports. add_server_issues() does so for those in the response.
void add_identity_issues(const proto::PbServerStatus& status, proto::GetClusterStatusResponse& response);

}  // namespace strom::server
