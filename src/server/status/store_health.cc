#include "server/status/store_health.h"

#include <algorithm>

#include "model/etcd_version.h"
#include "server/cluster/identity.h"
#include "server/status/health.h"

namespace strom::server {

namespace {

constexpr double kStoreWarningUsage = 0.8;  // The alert rules use the same share.

struct StoreTotals {
  int voters = 0;
  int healthy_voters = 0;
  int outdated = 0;
  int64_t size_bytes = 0;
  double usage = 0;
};

StoreTotals totals_of_store(const proto::PbMetadataStore& store) {
  StoreTotals totals;
  for (const proto::PbMetadataMember& member : store.members()) {
    totals.voters += member.learner() ? 0 : 1;
    totals.healthy_voters += member.learner() || member.has_error() ? 0 : 1;
    totals.outdated += model::is_outdated_etcd(member.version()) ? 1 : 0;
    totals.size_bytes = std::max(totals.size_bytes, member.size_bytes());
    if (member.quota_bytes() <= 0) continue;
    totals.usage = std::max(
        totals.usage, static_cast<double>(member.size_bytes()) / static_cast<double>(member.quota_bytes()));
  }
  return totals;
}

void add_availability_issue(const StoreTotals& totals, proto::GetClusterStatusResponse& response) {
  const proto::PbMetadataStore& store = response.metadata_store();
  std::string cause;
  if (totals.voters > 0 && 2 * totals.healthy_voters <= totals.voters) {
    cause =
        fmt::format("etcd has no quorum ({} of {} members healthy)", totals.healthy_voters, totals.voters);
  } else {
    // A server has no session with a store that it refuses or that is full. Other issues report those.
    const bool is_refused = std::ranges::any_of(response.issues(), [](const proto::PbHealthIssue& issue) {
      return issue.code() == identity_issue::kMetadataStore;
    });
    if (store.connected() || is_refused || !store.alarms().empty()) return;
    cause = fmt::format("{} is unreachable", store.kind() == "etcd" ? "etcd" : "ZooKeeper");
  }
  add_issue(response, Severity::kRed, "metadata_store_unavailable",
            cause + ", so there is no failover and no DDL; leaders keep serving");
}

}  // namespace

proto::PbMetadataStore describe_store(const metastore::Metastore& store) {
  const metastore::StoreStatus status = store.status();
  proto::PbMetadataStore message;
  message.set_kind(status.kind == metastore::StoreKind::kEtcd        ? "etcd"
                   : status.kind == metastore::StoreKind::kZooKeeper ? "zookeeper"
                                                                     : "embedded");
  message.set_connected(store.connected());
  for (const std::string& alarm : status.alarms) message.add_alarms(alarm);
  for (const metastore::StoreMember& member : status.members) {
    proto::PbMetadataMember& entry = *message.add_members();
    entry.set_name(member.name.empty() ? fmt::format("{:x}", member.id) : member.name);
    entry.set_address(member.client_url.empty() ? member.peer_url : member.client_url);
    entry.set_leader(member.leader);
    entry.set_learner(member.learner);
    if (!member.error.empty()) entry.set_error(member.error);
    if (member.version.empty()) continue;
    entry.set_version(member.version);
    entry.set_size_bytes(member.size_bytes);
    entry.set_used_bytes(member.used_bytes);
    if (member.quota_bytes > 0) entry.set_quota_bytes(member.quota_bytes);
  }
  return message;
}

void add_store_issues(proto::GetClusterStatusResponse& response) {
  const proto::PbMetadataStore& store = response.metadata_store();
  if (store.kind() == "embedded") return;
  const StoreTotals totals = totals_of_store(store);
  add_availability_issue(totals, response);
  for (const std::string& alarm : store.alarms()) {
    if (alarm == "NOSPACE") {
      add_issue(response, Severity::kRed, "metadata_store_full",
                "etcd has reached its quota and refuses writes, so there is no failover and no DDL; run "
                "`strom metadata compact`");
    } else {
      add_issue(response, Severity::kRed, "metadata_store_corrupt",
                fmt::format("etcd has raised the alarm {}, so there is no failover and no DDL", alarm));
    }
  }
  if (store.alarms().empty() && totals.usage >= kStoreWarningUsage) {
    add_issue(
        response, Severity::kYellow, "metadata_store_filling",
        fmt::format("etcd uses {:.0f} % of its quota; run `strom metadata compact`", totals.usage * 100));
  }
  for (const proto::PbMetadataMember& member : store.members()) {
    if (!member.has_error() && !member.learner()) continue;
    add_issue(response, Severity::kYellow, "metadata_member_unhealthy",
              fmt::format(
                  "etcd member {} ({}) does not count toward the quorum: {}", member.name(), member.address(),
                  member.has_error() ? member.error() : "`strom metadata member add` has not finished"));
  }
}

async::Task<void> export_store_metrics(const metastore::Metastore& store, MetricScope metrics,
                                       async::TaskScope& scope) {
  const Gauge connected =
      metrics.gauge("connected", "1 while this server is connected to the metadata store, else 0.");
  const Gauge members = metrics.gauge("members", "Number of voting etcd members; 0 with another store.");
  const Gauge healthy =
      metrics.gauge("healthy_members", "Number of voting etcd members that respond and know a leader.");
  const Gauge outdated =
      metrics.gauge("outdated_members", "Number of etcd members whose version is no longer maintained.");
  const Gauge alarms = metrics.gauge("alarms", "Number of etcd's alarms: NOSPACE and CORRUPT.");
  const Gauge size = metrics.gauge("size_bytes", "Size of the largest etcd member's database, in bytes.");
  const Gauge usage = metrics.gauge("usage_ratio", "Share of its quota that the fullest etcd member uses.");
  while (!scope.stopping()) {
    const proto::PbMetadataStore found = describe_store(store);
    const StoreTotals totals = totals_of_store(found);
    connected.set(found.connected() ? 1 : 0);
    members.set(totals.voters);
    healthy.set(totals.healthy_voters);
    outdated.set(totals.outdated);
    alarms.set(found.alarms_size());
    size.set(static_cast<double>(totals.size_bytes));
    usage.set(totals.usage);
    const std::chrono::seconds interval(found.kind() == "embedded" ? 3600 : 1);
    co_await async::sleep_for(scope.loop(), interval, &scope.stop_source());
  }
}

}  // namespace strom::server
