#include "server/status/health.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "server/cluster/identity.h"

namespace strom::server {

namespace {

constexpr int kNamedLakeTables = 20;

void add_directory_issues(const proto::PbClusterServer& server, proto::GetClusterStatusResponse& response) {
  for (const proto::PbDataDirectory& directory : server.status().directories()) {
    if (directory.has_offline_reason()) {
      add_issue(response, Severity::kYellow, "directory_offline",
                fmt::format("data directory {} of tablet server {} is offline: {}", directory.path(),
                            server.id(), directory.offline_reason()))
          .set_server_id(server.id());
    } else if (directory.write_locked()) {
      add_issue(
          response, Severity::kRed, "disk_full",
          fmt::format("tablet server {} rejects writes because the disk of {} reached its limit of {:.0f} %",
                      server.id(), directory.path(), directory.write_limit_ratio() * 100))
          .set_server_id(server.id());
    }
  }
}

void add_remote_issue(const proto::PbClusterServer& server, proto::GetClusterStatusResponse& response) {
  const proto::PbRemoteStorageStatus& remote = server.status().remote();
  if (!remote.has_error()) return;
  proto::PbHealthIssue& issue =
      add_issue(response, Severity::kYellow, "remote_storage_" + remote.state(),
                fmt::format("tablet server {} cannot upload log segments, with a backlog of {} bytes: {}",
                            server.id(), remote.backlog_bytes(), remote.error()));
  issue.set_server_id(server.id());
  issue.set_count(remote.backlog_bytes());
}

void add_token_issue(const proto::PbClusterServer& server, proto::GetClusterStatusResponse& response) {
  const proto::PbRemoteStorageStatus& remote = server.status().remote();
  if (!remote.has_token_error()) return;
  add_issue(response, Severity::kYellow, "client_tokens_unavailable",
            fmt::format("clients of tablet server {} cannot download KV snapshots, and read remote logs only "
                        "through the server (strom.remote.read-through): {}. If the store has no STS, set "
                        "strom.s3.client-tokens to false",
                        server.id(), remote.token_error()))
      .set_server_id(server.id());
}

void add_coordinator_remote_issue(proto::GetClusterStatusResponse& response) {
  const proto::PbRemoteStorageStatus& remote = response.coordinator().status().remote();
  if (!remote.has_error()) return;
  add_issue(response, Severity::kYellow, "remote_storage_" + remote.state(),
            "the coordinator cannot use remote storage: " + remote.error());
}

}  // namespace

void add_identity_issues(const proto::PbServerStatus& status, proto::GetClusterStatusResponse& response) {
  for (const proto::PbHealthIssue& found : status.identity_issues()) {
    // Log tiering has then reported the same directory.
    if (found.code() == identity_issue::kRemoteStorage && status.remote().state() == "unshared") continue;
    proto::PbHealthIssue& issue = *response.add_issues();
    issue = found;
    if (status.is_tablet_server()) issue.set_server_id(status.id());
    issue.set_message(fmt::format(
        "{}: {}", status.is_tablet_server() ? fmt::format("tablet server {}", status.id()) : "coordinator",
        found.message()));
  }
}

void add_server_issues(proto::GetClusterStatusResponse& response) {
  for (const proto::PbClusterServer& server : response.servers()) {
    if (server.state() == "missing") {
      add_issue(response, Severity::kYellow, "server_missing",
                fmt::format("tablet server {}{} is missing; it holds {} {}", server.id(),
                            server.has_listeners() ? fmt::format(" ({})", server.listeners()) : "",
                            server.replicas(), server.replicas() == 1 ? "replica" : "replicas"))
          .set_server_id(server.id());
    } else if (server.state() == "unreachable") {
      add_issue(
          response, Severity::kYellow, "server_unreachable",
          fmt::format("tablet server {} is registered but does not respond: {}", server.id(), server.error()))
          .set_server_id(server.id());
    }
    add_directory_issues(server, response);
    add_remote_issue(server, response);
    add_token_issue(server, response);
    response.mutable_issues()->MergeFrom(server.status().issues());
    add_identity_issues(server.status(), response);
  }
  add_coordinator_remote_issue(response);
  response.mutable_issues()->MergeFrom(response.coordinator().status().issues());
  add_identity_issues(response.coordinator().status(), response);
}

void add_lake_issues(const proto::LakeStatusResponse& lake, proto::GetClusterStatusResponse& response) {
  if (!lake.worker_error().empty() && !lake.tables().empty())
    add_issue(response, Severity::kYellow, "lake_tiering_failing",
              "the lake tiering worker is not running: " + lake.worker_error());
  std::map<std::string, int> counts;
  int64_t waiting = 0;
  for (const proto::PbLakeTableStatus& table : lake.tables()) {
    const proto::PbTablePath& path = table.table_path();
    const std::string name = fmt::format("{}.{}", path.database_name(), path.table_name());
    const auto add = [&](const std::string& code, Severity severity, std::string message) {
      if (++counts[code] <= kNamedLakeTables)
        *add_issue(response, severity, code, std::move(message)).mutable_table() = path;
    };
    if (table.holds_writes()) {
      add("lake_unverified", Severity::kRed,
          fmt::format("{0} refuses writes, and its retention is suspended, because its lake is ahead of the "
                      "servers; run `strom lake repair {0}`",
                      name));
    } else if (table.has_unverified()) {
      add("lake_unverified", Severity::kYellow,
          fmt::format("retention and partition expiry of {} are suspended: {}", name, table.unverified()));
    }
    if (table.failures() > 0) {
      add("lake_tiering_failing", Severity::kYellow,
          fmt::format("lake tiering of {} is failing: {}", name, table.error()));
    }
    waiting += table.lacks_worker() ? 1 : 0;
  }
  for (const auto& [code, count] : counts) {
    if (count <= kNamedLakeTables) continue;
    add_issue(response, Severity::kYellow, code,
              fmt::format("{} of {} more tables is failing; see `strom lake status`",
                          code == "lake_unverified" ? "lake verification" : "lake tiering",
                          count - kNamedLakeTables));
  }
  if (waiting == 0 || !lake.worker_error().empty()) return;
  add_issue(response, Severity::kYellow, "lake_worker_missing",
            fmt::format("no tiering worker is connected for {} lake table{}; see `strom lake status`",
                        waiting, waiting == 1 ? "" : "s"))
      .set_count(waiting);
}

void conclude_health(proto::GetClusterStatusResponse& response) {
  auto& issues = *response.mutable_issues();
  auto unsorted = issues.pointer_begin();
  for (const std::string_view severity : {"red", "yellow"}) {
    for (auto issue = unsorted; issue != issues.pointer_end(); ++issue) {
      if ((*issue)->severity() == severity) std::rotate(unsorted++, issue, issue + 1);
    }
  }
  response.set_health(issues.empty() ? "green" : issues.Get(0).severity());
}

}  // namespace strom::server
