// The rules of `strom doctor` about servers: health, resources, remote storage and addresses.
#include <set>

#include <fmt/ranges.h>

#include "auth/loopback.h"
#include "base/object_stores.h"
#include "base/options_value.h"
#include "doctor/rules.h"
#include "model/endpoint.h"

namespace strom::doctor {

using auth::is_loopback_host;

namespace {

constexpr double kDiskWarningMargin = 0.10;
// Half of the descriptors are for log and KV files, of which a server keeps up to 8,192 open.
constexpr int64_t kAdvisedFileDescriptors = 16'384;
constexpr std::chrono::days kCertificateWarningTime{14};  // as in the alert rules

struct IssueRemedy {
  std::string_view code;
  std::string_view remedy;
};
// Full disks and remote storage have rules of their own.
constexpr auto kIssueRemedies = std::to_array<IssueRemedy>({
    {"no_coordinator", "Start a coordinator, and check that it reaches the metadata store."},
    {"leaderless_buckets",
     "Start a server that holds their replicas; diskless buckets need only intact object storage. If it "
     "runs, search its log for `bucket is offline`. If no replica can return, run `strom cluster elect "
     "DATABASE.TABLE BUCKET --accept-loss` for each, with `--partition KEY=VALUE` in a partitioned table."},
    {"election_waiting",
     "If an awaited server runs, search its log for `bucket is offline`. Accept the loss only if its disks "
     "are gone."},
    {"under_min_isr_buckets",
     "Start the missing servers. If a table has fewer replicas than the minimum, raise "
     "table.replication.factor, or "
     "lower log.replica.min-in-sync-replicas-number."},
    {"under_replicated_buckets",
     "Start the missing servers, or repair stalled ones. Otherwise look for `replica fetch failed` in the "
     "followers' "
     "logs."},
    {"leader_rack_unavailable",
     "Start a server in that rack, or change or reset table.leader.rack with `strom table alter`."},
    {"client_tokens_unavailable",
     "Correct the role or the STS endpoint, or set strom.s3.client-tokens to false."},
    {"client_tokens_unrestricted",
     "Until then, `strom cluster config --set strom.s3.read-only-clients=true` gives clients no token."},
    {"catalog_credentials_unavailable",
     "Correct the role or the STS endpoint; options with the prefix datalake.iceberg. take precedence. Or "
     "set "
     "datalake.iceberg.strom.s3.client-tokens to false, and give the engines S3 keys. Then load a table."},
    {"server_missing",
     "Start the server. If it is gone permanently, tag it with `strom cluster tag` and run `strom cluster "
     "rebalance`."},
    {"server_stalled", "Correct the cause on that machine. The server gets its buckets back by itself."},
    {"server_unreachable",
     "Check that the process runs, and that the coordinator reaches its internal listener."},
    {"metadata_store_mismatch",
     "Check strom.etcd.endpoints or zookeeper.address, and DNS. Servers resume by themselves once the "
     "original store is back."},
    {"metadata_store_unavailable",
     "Start most of the store's members, and check that the servers reach them. Servers resume by "
     "themselves."},
    {"metadata_member_unhealthy",
     "Start the member. If its data is lost, replace it with `strom metadata member remove` and `add`."},
    {"metadata_store_filling", "If that frees too little, raise strom.etcd.quota and restart the members."},
    {"metadata_store_full", "If that frees too little, raise strom.etcd.quota and restart the members."},
    {"metadata_store_corrupt", "Stop the servers, start an empty etcd, and run `strom cluster restore`."},
    {"remote_storage_mismatch",
     "Mount the cluster's own remote directory again. Uploads and deletions resume by themselves."},
    {"peer_mismatch", "Check DNS and advertised.listeners. Servers reconnect by themselves."},
    {"server_refused", "Stop that server, and start the current release of Strom in its place."},
    {"directory_offline", "Repair or replace the disk, then restart the server."},
    {"rows_set_aside",
     "Within strom.orphans.keep-time, print the rows with `strom dump --rows --live-schema PATH`, for a "
     "segment or a kv-BUCKET directory. Delete the day's directory to end this notice sooner."},
    {"remote_log_lost",
     "Put the files back, or export the rows that are still readable and run that command. Find out what "
     "changed the files, such as a lifecycle rule."},
    {"kv_snapshot_lost", "Correct the cause; the server then uploads a new snapshot by itself."},
    {"kv_snapshot_unreadable",
     "The snapshot may be intact. Correct the cause, such as an archive tier. If `strom scan` then names a "
     "command, run it."},
    {"compaction_failing",
     "Correct the cause; compaction resumes by itself. The topic keeps every record meanwhile."},
    {"wal_failing", "Correct the cause; diskless tables resume by themselves."},
    {"wal_damaged",
     "Check that remote.data.dir has not changed, and put the file back. `strom scan` names the command that "
     "accepts the loss instead; it keeps the rows that the last leader has on disk."},
    {"timestamps_ahead", "Synchronize the clocks of all servers. The issue ends when they reach that time."},
    {"transaction_open",
     "Let its producer finish, or end it with `strom transaction abort ID`. One that is already committing "
     "or aborting needs a leader for each of its partitions."},
    {"batches_refused",
     "Write the missing rows again, with one batch or data frame per partition. With a bucket key, part of a "
     "data frame may be stored already. In Python and Rust, flush() hides this error; wait() on the write "
     "reports it."},
    {"partition_missing",
     "The Python and Rust clients create no partitions. Their writes continue once the partition exists."},
    {"refill_abandoned",
     "It needs no action unless it persists; the coordinator's log then says what holds it up."},
    {"refill_lost",
     "Accept the rows that the table has, and then reload it from its source or a copy of the backup."},
    {"table_hidden", "To keep the topic, copy the table to another name, or read it with a Fluss client."},
    {"wal_backlog", "Check that the bucket has a leader, and that its uploads to remote storage succeed."},
    {"wal_replaced", "Remove any lifecycle rule on remote.data.dir. After a restore, stop the old servers."},
    {"wal_only_copy",
     "Keep the leader and its disk until this ends, and check that its uploads to remote storage succeed."},
    {"backup_failing",
     "Correct the cause; backups resume by themselves. No remote file is deleted meanwhile."},
    {"backup_copy_failing", "Correct the cause; the copy is retried. Earlier copies stay."},
    {"backup_copy_overdue", "See `strom backup status` for a running copy, and the speed of both stores."},
    {"descriptors_failing", "Give the coordinators access to remote.data.dir."},
    {"registry_copy_failing", "Give the coordinators access to remote.data.dir. The copy is retried."},
    {"metadata_outdated", "Stop the servers and run `strom cluster restore`."},
    {"cluster_fenced",
     "Stop these servers, and point their clients to the restored cluster. Only if that cluster is gone, or "
     "its restore has failed, run `strom cluster restore` here."},
    {"conditional_writes_missing",
     "Upgrade the store; on OSS, COS and OBS, use a bucket that never had versioning. `strom doctor --store` "
     "checks a bucket."},
    {"deletions_failing", "Allow the servers to delete in remote storage. Deletions resume by themselves."},
    {"lake_tiering_failing",
     "Correct the cause; tiering resumes by itself. `strom lake status` shows each table."},
    {"lake_unverified", "Make the lake reachable, or run `strom lake repair TABLE` for a diagnosis."},
    {"lake_worker_missing", "Start `strom tier`, or set strom.lake.tiering=builtin."},
});

std::string remote_storage_remedy(const client::RemoteStorageStatus& remote) {
  if (remote.state == "misconfigured")
    return fmt::format("Check {} against the store, and restart the server if you change it.",
                       remote.config_key);
  if (remote.state == "unshared")
    return "Mount the same storage at this path on all servers, or use an object store.";
  if (store_kind_of(remote.root) != StoreKind::kS3)
    return "Restore access to the store, which `strom doctor --store` checks. Uploads resume by themselves.";
  return "Restore access to the store, and check s3.endpoint if it is up. Uploads resume by themselves.";
}

void check_s3_settings(const client::ClusterMember& server, Findings& findings) {
  const client::RemoteStorageStatus& remote = server.status->remote;
  const std::string endpoint = option_of(server, "s3.endpoint");
  const bool on_s3 = store_kind_of(remote.root) == StoreKind::kS3;
  const bool has_other_use = std::ranges::any_of(server.status->config, [](const auto& option) {
    return option.second.value.contains("s3://") || option.second.value.contains("s3a://");
  });
  if (!is_object_uri(remote.root) && !has_other_use &&
      !(endpoint + option_of(server, "s3.access-key")).empty()) {
    findings.push_back({Level::kWarning, "remote-storage",
                        fmt::format("{} has S3 settings, but its remote storage is the directory {}",
                                    member_name(server), remote.root),
                        "Set remote.data.dir to s3://bucket/prefix, or remove the s3.* options."});
  }
  if (is_object_uri(remote.root) && remote.state == "disabled") {
    findings.push_back(
        {Level::kWarning, "remote-storage",
         fmt::format("{} does not upload log segments to {}", member_name(server), remote.root),
         "Set remote.log.task-interval-duration above 0."});
  }
  constexpr std::string_view kPlain = "http://";
  if (!on_s3 || !endpoint.starts_with(kPlain)) return;
  const std::string authority = endpoint.substr(kPlain.size());
  if (authority.starts_with("[::1]") || is_loopback_host(authority.substr(0, authority.find_first_of(":/"))))
    return;
  findings.push_back({Level::kNote, "remote-storage",
                      fmt::format("{} sends data to {} without TLS", member_name(server), endpoint),
                      "Use an https:// URL in s3.endpoint, unless the network is trusted."});
}

void check_listeners(const client::ClusterMember& member, Findings& findings) {
  const auto advertised = model::parse_endpoints(member.status->advertised_listeners);
  const auto bound = model::parse_endpoints(member.status->bind_listeners);
  if (!advertised.ok() || !bound.ok()) return;
  for (const model::Endpoint& endpoint : *advertised) {
    const model::Endpoint* socket = model::find_endpoint(*bound, endpoint.listener);
    const bool hidden =
        is_loopback_host(endpoint.host) && socket != nullptr && !is_loopback_host(socket->host);
    if (!hidden && !is_wildcard_host(endpoint.host)) continue;
    findings.push_back({hidden ? Level::kNote : Level::kWarning, "advertised-address",
                        fmt::format("{} advertises {}, which clients on other machines cannot connect to",
                                    member_name(member), endpoint.to_string()),
                        "Set advertised.listeners to a host name or address that all clients reach."});
  }
}

std::set<std::string> listeners_with_login(const client::ClusterMember& member) {
  const std::string protocols = option_of(member, "security.protocol.map");
  std::set<std::string> names;
  for (const std::string_view entry : split(protocols, ',')) {
    const std::vector<std::string_view> parts = split(entry, ':');
    if (parts.size() == 2 && to_lower(parts[1]) != "plaintext") names.emplace(parts[0]);
  }
  return names;
}

}  // namespace

bool is_wildcard_host(std::string_view host) {
  return host.find_first_not_of("0.:") == std::string_view::npos;
}

void check_health(const Evidence& evidence, Findings& findings) {
  const bool is_fenced = std::ranges::count(evidence.cluster.issues, std::string("cluster_fenced"),
                                            &client::HealthIssue::code) > 0;
  for (const client::HealthIssue& issue : evidence.cluster.issues) {
    // These follow from a fence, and their advice would harm the restored cluster.
    if (is_fenced && (issue.code.ends_with("_failing") || issue.code.ends_with("_lost") ||
                      issue.code == "metadata_outdated"))
      continue;
    const auto* known = std::ranges::find(kIssueRemedies, issue.code, &IssueRemedy::code);
    if (known == kIssueRemedies.end()) continue;
    Level level = issue.severity == "red" ? Level::kError : Level::kWarning;
    if (issue.code == "transaction_open" && issue.severity == "green") level = Level::kNote;
    if (issue.code == "client_tokens_unrestricted") level = Level::kNote;
    findings.push_back({level, "health", issue.message, std::string(known->remedy)});
  }
}

void check_disk_space(const Evidence& evidence, Findings& findings) {
  for (const client::ClusterMember* server : reporting_members(evidence)) {
    for (const client::DataDirectoryStatus& directory : server->status->directories) {
      if (directory.total_bytes <= 0) continue;
      const double used =
          1 - static_cast<double>(directory.free_bytes) / static_cast<double>(directory.total_bytes);
      if (!directory.write_locked && used < directory.write_limit_ratio - kDiskWarningMargin) continue;
      findings.push_back(
          {directory.write_locked ? Level::kError : Level::kWarning, "disk-space",
           fmt::format("the disk of {} on {} is {:.0f} % full, with {} free; writes {} at {:.0f} %",
                       directory.path, member_name(*server), used * 100, bytes_text(directory.free_bytes),
                       directory.write_locked ? "have stopped" : "stop", directory.write_limit_ratio * 100),
           server->status->remote.state == "disabled"
               ? "Add disk space or servers, lower table.log.ttl, or set remote.data.dir so that old "
                 "segments leave the disk."
               : "Add disk space or servers, or remove other files from the disk. Log segments leave it by "
                 "themselves while remote storage works and is on another disk."});
    }
  }
}

void check_file_descriptors(const Evidence& evidence, Findings& findings) {
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    const client::ServerStatus& status = *member->status;
    if (status.max_open_files <= 0) continue;
    const bool exhausted = status.open_files >= status.max_open_files - status.max_open_files / 10;
    const bool low = member->id != model::kNoServer && status.max_open_files < kAdvisedFileDescriptors;
    if (!exhausted && !low) continue;
    findings.push_back(
        {exhausted ? Level::kError : Level::kWarning, "file-descriptors",
         fmt::format("{} uses {} of its limit of {} file descriptors", member_name(*member),
                     status.open_files, status.max_open_files),
         fmt::format("Raise the hard limit to {} or more (`ulimit -Hn`, or LimitNOFILE in systemd), "
                     "and restart the server.",
                     std::max(kAdvisedFileDescriptors, 2 * status.open_files))});
  }
}

void check_remote_storage(const Evidence& evidence, Findings& findings) {
  std::set<std::string> roots;
  for (const client::ClusterMember& server : evidence.cluster.tablet_servers) {
    if (!server.status) continue;
    const client::RemoteStorageStatus& remote = server.status->remote;
    roots.insert(remote.root);
    check_s3_settings(server, findings);
    if (remote.error.empty()) continue;
    findings.push_back({Level::kError, "remote-storage",
                        fmt::format("{} cannot upload to {}, with a backlog of {}: {}", member_name(server),
                                    remote.root, bytes_text(remote.backlog_bytes), remote.error),
                        remote_storage_remedy(remote)});
  }
  if (roots.size() <= 1) return;
  findings.push_back(
      {Level::kError, "remote-storage",
       fmt::format("the tablet servers use different remote storage: {}", fmt::join(roots, ", ")),
       "Give remote.data.dir the same value on all servers."});
}

void check_backup(const Evidence& evidence, Findings& findings) {
  std::vector<std::string> without;
  bool is_configured = false;
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    if (member->status->config.empty()) continue;
    const bool has_directory = !option_of(*member, "strom.backup.dir").empty();
    is_configured |= has_directory;
    if (!has_directory) without.push_back(member_name(*member));
  }
  if (without.empty()) return;
  if (is_configured) {
    findings.push_back({Level::kWarning, "backup",
                        fmt::format("strom.backup.dir is not set on {}", fmt::join(without, ", ")),
                        "Set it on all servers; the others may delete files that the backup needs."});
    return;
  }
  const auto needs_no_disk = [&](const client::TableStatus& table) {
    return table.path.database == model::kSystemDatabase || is_diskless(evidence, table);
  };
  if (std::ranges::any_of(evidence.tables, std::bind_front(is_diskless, std::cref(evidence))) &&
      std::ranges::all_of(evidence.tables, needs_no_disk)) {
    findings.push_back({Level::kNote, "backup",
                        "there is no backup; all tables are diskless, but users, ACLs and the offsets of "
                        "consumer groups could not be restored",
                        "Set strom.backup.dir on all servers."});
    return;
  }
  findings.push_back(
      {Level::kNote, "backup",
       "there is no backup, so losing the disks loses rows, and losing the metadata loses users and ACLs",
       "Set strom.backup.dir and remote.data.dir on all servers."});
}

void check_addresses(const Evidence& evidence, Findings& findings) {
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    check_listeners(*member, findings);
    const auto error = evidence.probe_errors.find(member->id);
    if (error == evidence.probe_errors.end() || !member->address) continue;
    findings.push_back(
        {Level::kError, "advertised-address",
         fmt::format("{} advertises {}, which does not lead to it from this machine: {}",
                     member_name(*member), member->address->to_string(), error->second),
         "Correct advertised.listeners, or the DNS entry, firewall or port mapping of that address."});
  }
}

void check_open_listeners(const Evidence& evidence, Findings& findings) {
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    const std::set<std::string> guarded = listeners_with_login(*member);
    const auto bound = model::parse_endpoints(member->status->bind_listeners);
    if (guarded.empty() || !bound.ok()) continue;
    for (const model::Endpoint& endpoint : *bound) {
      if (guarded.contains(endpoint.listener) || is_loopback_host(endpoint.host)) continue;
      findings.push_back({Level::kNote, "open-listener",
                          fmt::format("{} requires logins on other listeners, but not on {}",
                                      member_name(*member), endpoint.to_string()),
                          "Remove it from bind.listeners, or set it to SASL or mTLS in "
                          "security.protocol.map, unless only trusted machines reach it."});
    }
  }
}

void check_authorizer(const Evidence& evidence, Findings& findings) {
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    if (listeners_with_login(*member).empty()) continue;
    if (to_lower(option_of(*member, "authorizer.enabled")) == "true") continue;
    findings.push_back(
        {Level::kNote, "authorizer",
         fmt::format("{} requires logins but applies no ACLs, so every user has full access",
                     member_name(*member)),
         "Set authorizer.enabled and super.users, restart, and grant rights with `strom acl grant`."});
  }
}

void check_certificates(const Evidence& evidence, Findings& findings) {
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    for (const auto& [path, left] : member->status->certificates) {
      if (left >= kCertificateWarningTime) continue;
      const bool expired = left <= Millis(0);
      const int64_t hours = std::chrono::floor<std::chrono::hours>(left).count();
      const std::string when = expired      ? "has expired"
                               : hours < 48 ? fmt::format("expires in {} h", hours)
                                            : fmt::format("expires in {} days", hours / 24);
      findings.push_back(
          {expired ? Level::kError : Level::kWarning, "certificate",
           fmt::format("a certificate that {} loaded from {} {}", member_name(*member), path, when),
           "Replace the file; servers reload it without a restart. If you have, look for "
           "`certificate reload failed` in the server's log."});
    }
  }
}

void check_defaults(const Evidence& evidence, Findings& findings) {
  std::vector<std::string> without;
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    // A server of an earlier release lacks the option, so the advice waits for the end of an upgrade.
    if (!member->status->config.contains("strom.defaults")) return;
    if (option_of(*member, "strom.defaults").empty()) without.push_back(member_name(*member));
  }
  if (without.empty()) return;
  findings.push_back(
      {Level::kAdvice, "defaults",
       fmt::format("strom.defaults is not set on {}, so the less safe defaults of earlier releases apply",
                   fmt::join(without, ", ")),
       "Read what changes in docs/operations/upgrading.md, then run `strom cluster config --set "
       "strom.defaults=0.5`."});
}

}  // namespace strom::doctor
