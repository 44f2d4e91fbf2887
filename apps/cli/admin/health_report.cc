#include "cli/admin/health_report.h"

#include <algorithm>
#include <set>
#include <span>

#include <fmt/ranges.h>

#include "cli/output/report.h"
#include "model/etcd_version.h"
#include "text/abridged_list.h"

namespace strom::app {

using async::Deadline;
using client::Admin;
using client::BucketStatus;
using client::ClusterOverview;
using client::StatusClient;

namespace {

constexpr size_t kAffectedBucketsAsText = 50;
// The warning is an extra, and must not hold up a command that works without the coordinator.
constexpr async::Duration kTableHealthTimeout = std::chrono::seconds(2);

std::string fluss_health_colour(client::ClusterStatus status) {
  constexpr std::array kColours = {"green", "yellow", "red", "unknown"};
  return kColours[static_cast<size_t>(status)];
}

void report_missing_servers(const ClusterOverview& cluster, Output output, Report& report) {
  // As text, a list has no title but its header.
  report.begin_list("missing_servers",
                    {output == Output::kJson ? "id" : "missing server", "address", "rack", "replicas"});
  for (const client::ClusterMember& server : cluster.tablet_servers) {
    if (server.state != "missing" && server.state != "unreachable") continue;
    report.entry({server.id.value, server.address ? Json(server.address->to_string()) : Json(),
                  server.rack ? Json(*server.rack) : Json(), server.replicas});
  }
  report.end_list();
}

void report_etcd_members(const ClusterOverview& cluster, Output output, Report& report) {
  if (!cluster.metadata_store || cluster.metadata_store->kind != "etcd") return;
  report.begin_list("etcd_members", {output == Output::kJson ? "name" : "etcd member", "state", "version",
                                     "outdated", "size_bytes", "quota_bytes"});
  for (const client::MetadataMember& member : cluster.metadata_store->members) {
    const auto known = [&member](const Json& value) { return member.version.empty() ? Json() : value; };
    const char* role = member.learner ? "learner" : member.leader ? "leader" : "follower";
    report.entry({member.name, member.error.empty() ? role : "unhealthy", known(member.version),
                  known(model::is_outdated_etcd(member.version)), known(member.size_bytes),
                  member.quota_bytes > 0 ? Json(member.quota_bytes) : Json()});
  }
  report.end_list();
}

const client::ClusterMember* find_tablet_server(const ClusterOverview& cluster, model::ServerId id) {
  // Only the coordinator knows the replicas and tags.
  if (!cluster.counts) return nullptr;
  const auto found = std::ranges::find(cluster.tablet_servers, id, &client::ClusterMember::id);
  return found == cluster.tablet_servers.end() ? nullptr : &*found;
}

// Those without a leader first.
std::vector<BucketStatus> affected_buckets(const ClusterOverview& cluster, Session& session) {
  if (!cluster.counts || cluster.health == "green") return {};
  auto buckets = ask_status(session, [](StatusClient& status, Deadline until) {
    return status.buckets({.unhealthy_only = true}, until);
  });
  if (!buckets.ok()) {
    fmt::print(stderr, "warning: failed to list the affected buckets: {}\n", buckets.error().message);
    return {};
  }
  std::ranges::sort(*buckets, [](const BucketStatus& a, const BucketStatus& b) {
    return std::forward_as_tuple(a.leader.has_value(), a.path, a.bucket) <
           std::forward_as_tuple(b.leader.has_value(), b.path, b.bucket);
  });
  return *std::move(buckets);
}

void report_affected_buckets(const std::vector<BucketStatus>& buckets, Output output, Report& report) {
  const size_t shown =
      output == Output::kJson ? buckets.size() : std::min(buckets.size(), kAffectedBucketsAsText);
  report.begin_list("affected_buckets",
                    {"table", "partition", "bucket", "state", "leader", "replicas", "isr"});
  for (const BucketStatus& bucket : std::span(buckets).first(shown)) {
    report.entry({bucket.path.path.to_string(), bucket.path.partition ? Json(*bucket.path.partition) : Json(),
                  bucket.bucket.value, bucket.state, bucket.leader ? Json(bucket.leader->value) : Json(),
                  json_of(bucket.replicas), json_of(bucket.isr)});
  }
  report.end_list();
  if (shown < buckets.size()) fmt::print("and {} more; --output json lists all\n", buckets.size() - shown);
}

void report_bucket_counts(const std::optional<client::BucketCounts>& counts, Report& report) {
  report.fact("buckets", counts ? Json(counts->buckets) : Json());
  report.fact("led", counts ? Json(counts->active_leaders) : Json());
  report.fact("replicas", counts ? Json(counts->replicas) : Json());
  report.fact("in_sync", counts ? Json(counts->in_sync_replicas) : Json());
}

Result<std::string> print_fluss_health(Output output, Session& session) {
  const auto found = STROM_TRY(session.ask(&Admin::health));
  Report report(output, stdout);
  report.fact("status", fluss_health_colour(found.status));
  report_bucket_counts(client::BucketCounts{found.buckets, found.led, found.replicas, found.in_sync}, report);
  report.finish();
  return fluss_health_colour(found.status);
}

}  // namespace

Result<ClusterOverview> cluster_overview(Session& session) {
  return ask_status(session, [](StatusClient& status, Deadline until) { return status.cluster(until); });
}

Status print_cluster_status(Output output, Session& session) {
  const auto servers = STROM_TRY(session.ask(&Admin::servers));
  const auto cluster = cluster_overview(session);
  Report report(output, stdout);
  report.fact("coordinator", servers.coordinator ? Json(servers.coordinator->to_string()) : Json());
  if (cluster.ok()) report.fact("health", cluster->health);
  report.begin_list("tablet_servers", {"id", "address", "rack", "replicas", "tag"});
  for (const client::ServerNode& server : servers.tablet_servers) {
    const client::ClusterMember* member = cluster.ok() ? find_tablet_server(*cluster, server.id) : nullptr;
    report.entry({server.id.value, server.address.to_string(), server.rack ? Json(*server.rack) : Json(),
                  member != nullptr ? Json(member->replicas) : Json(),
                  member != nullptr && member->tag ? Json(*member->tag) : Json()});
  }
  report.end_list();
  if (cluster.ok()) {
    report_missing_servers(*cluster, output, report);
    report_affected_buckets(affected_buckets(*cluster, session), output, report);
  }
  report.finish();
  return {};
}

Result<std::string> print_cluster_health(Output output, Session& session) {
  const auto cluster = cluster_overview(session);
  if (cluster.code() == ErrorCode::kUnsupportedVersion) return print_fluss_health(output, session);
  if (!cluster.ok()) return cluster.error();
  Report report(output, stdout);
  report.fact("status", cluster->health);
  report_bucket_counts(cluster->counts, report);
  report.begin_list("issues", {"severity", "code", "message"});
  for (const client::HealthIssue& issue : cluster->issues)
    report.entry({issue.severity, issue.code, issue.message});
  report.end_list();
  report_missing_servers(*cluster, output, report);
  report_affected_buckets(affected_buckets(*cluster, session), output, report);
  report_etcd_members(*cluster, output, report);
  report.finish();
  return cluster->health;
}

std::vector<BucketStatus> warn_of_unhealthy_buckets(const model::TablePath& table, Session& session) {
  const auto unhealthy = [&](StatusClient& status, Deadline until) {
    return status.buckets({.table = table, .unhealthy_only = true}, until);
  };
  auto buckets = ask_status(session, unhealthy, kTableHealthTimeout);
  if (!buckets.ok()) return {};
  std::map<std::string, std::vector<std::string>> by_state;
  std::set<model::ServerId> offline;
  for (const BucketStatus& bucket : *buckets) {
    const std::string partition = bucket.path.partition ? *bucket.path.partition + "/" : "";
    by_state[bucket.state].push_back(fmt::format("{}{}", partition, bucket.bucket));
    offline.insert(bucket.offline_replicas.begin(), bucket.offline_replicas.end());
  }
  for (const auto& [state, names] : by_state)
    fmt::print(stderr, "warning: {} buckets of {}: {}\n", state, table, text::abridged_list(names, 10));
  if (!offline.empty()) {
    fmt::print(stderr, "warning: tablet servers that are missing or have failed replicas of {}: {}\n", table,
               fmt::join(offline, ", "));
  }
  return *std::move(buckets);
}

}  // namespace strom::app
