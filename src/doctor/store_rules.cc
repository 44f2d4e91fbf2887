// The rules of `strom doctor` about etcd. Its quorum, size and alarms are health issues.
#include <fmt/ranges.h>

#include "base/options_value.h"
#include "doctor/rules.h"
#include "model/etcd_version.h"

namespace strom::doctor {

void check_metadata_store(const Evidence& evidence, Findings& findings) {
  const auto& store = evidence.cluster.metadata_store;
  if (!store || store->members.empty()) return;
  std::vector<std::string> outdated;
  for (const client::MetadataMember& member : store->members) {
    if (model::is_outdated_etcd(member.version))
      outdated.push_back(fmt::format("{} runs {}", member.name, member.version));
  }
  if (!outdated.empty()) {
    findings.push_back(
        {Level::kWarning, "metadata-store",
         fmt::format("etcd is outdated and gets no more fixes: {}", fmt::join(outdated, ", ")),
         "For production, use etcd 3.5 or later. See docs/operations/metadata-store.md#versions."});
  }
  const auto voters = std::ranges::count(store->members, false, &client::MetadataMember::learner);
  if (voters < 3) {
    findings.push_back({voters == 1 ? Level::kNote : Level::kWarning, "metadata-store",
                        fmt::format("etcd has {}, so one failure stops failover and DDL",
                                    voters == 1 ? "one member" : "two members"),
                        "For production, run three members. `strom metadata member add` adds one."});
  }
  const auto is_exposed = [](const client::ClusterMember* server) {
    const std::string protocols = to_lower(option_of(*server, "security.protocol.map"));
    return (protocols.contains("sasl") || protocols.contains("mtls")) &&
           option_of(*server, "strom.etcd.ssl.certificate.path").empty();
  };
  if (std::ranges::any_of(reporting_members(evidence), is_exposed)) {
    findings.push_back(
        {Level::kWarning, "metadata-store",
         "the servers require logins, but anyone who reaches etcd can change users and ACLs",
         "Turn on mutual TLS with strom.etcd.ssl.*. See docs/operations/metadata-store.md#mutual-tls."});
  }
}

}  // namespace strom::doctor
