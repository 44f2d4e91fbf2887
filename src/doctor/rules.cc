#include "doctor/rules.h"

#include <fmt/format.h>

namespace strom::doctor {

std::string_view to_string(Level level) {
  constexpr std::array kNames = {"error", "warning", "note", "advice"};
  return kNames[static_cast<size_t>(level)];
}

std::string member_name(const client::ClusterMember& member) {
  return member.id == model::kNoServer ? "the coordinator" : fmt::format("tablet server {}", member.id);
}

std::vector<const client::ClusterMember*> reporting_members(const Evidence& evidence) {
  std::vector<const client::ClusterMember*> members;
  const auto& coordinator = evidence.cluster.coordinator;
  if (coordinator && coordinator->status) members.push_back(&*coordinator);
  for (const client::ClusterMember& server : evidence.cluster.tablet_servers) {
    if (server.status) members.push_back(&server);
  }
  return members;
}

std::string option_of(const client::ClusterMember& member, const std::string& key) {
  if (!member.status) return {};
  const auto found = member.status->config.find(key);
  return found == member.status->config.end() ? "" : found->second.value;
}

std::string bytes_text(int64_t bytes) {
  constexpr std::array kUnits = {"KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1024 && unit + 1 < kUnits.size(); ++unit) value /= 1024;
  return fmt::format("{:.1f} {}", value, kUnits[unit]);
}

Findings diagnose(const Evidence& evidence, const Thresholds& limits) {
  Findings found;
  check_health(evidence, found);
  check_disk_space(evidence, found);
  check_file_descriptors(evidence, found);
  check_remote_storage(evidence, found);
  check_metadata_store(evidence, found);
  check_backup(evidence, found);
  check_addresses(evidence, found);
  check_open_listeners(evidence, found);
  check_authorizer(evidence, found);
  check_certificates(evidence, found);
  check_replication(evidence, found);
  check_bucket_counts(evidence, limits, found);
  check_skew(evidence, found);
  check_tiering_lag(evidence, limits, found);
  check_overdue_rows(evidence, found);
  check_misrouted_keys(evidence, found);
  check_clients(evidence, found);
  check_pipelines(evidence, found);
  check_defaults(evidence, found);
  Findings sorted;
  for (const Level level : {Level::kError, Level::kWarning, Level::kNote, Level::kAdvice}) {
    for (const Finding& finding : found) {
      if (finding.level == level) sorted.push_back(finding);
    }
  }
  return sorted;
}

}  // namespace strom::doctor
