// The rules of `strom doctor`: pure functions from what the cluster reports to findings.
// docs/decisions/0042-doctor-and-drill.md lists them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/lake.h"
#include "client/status.h"
#include "model/pipeline_status.h"
#include "model/table_options.h"

namespace strom::doctor {

struct Evidence {
  client::ClusterOverview cluster;  // the statuses include their configuration
  std::vector<client::TableStatus> tables;
  // Rows by bucket ID, summed over partitions, of the tables for which may_be_skewed() holds.
  std::map<model::TablePath, std::vector<int64_t>> bucket_rows;
  // Of the tables for which needs_table_options() holds.
  std::map<model::TablePath, model::TableOptions> table_options;
  std::optional<client::LakeStatus> lake;
  // Why a server's advertised address does not lead to it from this machine.
  std::map<model::ServerId, std::string> probe_errors;
  std::vector<model::PipelineStatus> pipelines = {};
  // The TTLs of the tables that do not enforce them, and have older records.
  std::map<model::TablePath, Millis> overdue_tables = {};
};

struct Thresholds {
  int64_t bucket_bytes = int64_t{50} << 30;
  int32_t replicas_per_server = 10'000;
  int64_t upload_backlog_bytes = int64_t{4} << 30;
  Millis lake_lag = std::chrono::minutes(10);  // beyond the table's freshness
};

// kError: something fails now. kWarning: something will fail or lose data. kNote: it may be intended.
// kAdvice also applies to a sound cluster, so it is shown apart from the findings that scripts read.
enum class Level : uint8_t { kError, kWarning, kNote, kAdvice };
std::string_view to_string(Level level);

struct Finding {
  Level level;
  std::string check;  // "disk-space"
  std::string message;
  std::string remedy;
};
using Findings = std::vector<Finding>;

// server_rules.cc
void check_health(const Evidence& evidence, Findings& findings);
void check_disk_space(const Evidence& evidence, Findings& findings);
void check_file_descriptors(const Evidence& evidence, Findings& findings);
void check_remote_storage(const Evidence& evidence, Findings& findings);
void check_backup(const Evidence& evidence, Findings& findings);
void check_addresses(const Evidence& evidence, Findings& findings);
void check_open_listeners(const Evidence& evidence, Findings& findings);
void check_authorizer(const Evidence& evidence, Findings& findings);
void check_certificates(const Evidence& evidence, Findings& findings);
void check_defaults(const Evidence& evidence, Findings& findings);
bool is_wildcard_host(std::string_view host);

// store_rules.cc
void check_metadata_store(const Evidence& evidence, Findings& findings);

// table_rules.cc
void check_replication(const Evidence& evidence, Findings& findings);
void check_bucket_counts(const Evidence& evidence, const Thresholds& limits, Findings& findings);
bool is_diskless(const Evidence& evidence, const client::TableStatus& table);
bool may_be_skewed(const client::TableStatus& table);
bool needs_table_options(const Evidence& evidence, const client::TableStatus& table);
void check_skew(const Evidence& evidence, Findings& findings);
void check_tiering_lag(const Evidence& evidence, const Thresholds& limits, Findings& findings);
void check_overdue_rows(const Evidence& evidence, Findings& findings);
void check_misrouted_keys(const Evidence& evidence, Findings& findings);
void check_clients(const Evidence& evidence, Findings& findings);
void check_pipelines(const Evidence& evidence, Findings& findings);

// All rules; errors come first.
Findings diagnose(const Evidence& evidence, const Thresholds& limits);

// "tablet server 2", "the coordinator".
std::string member_name(const client::ClusterMember& member);
// The processes that reported their status.
std::vector<const client::ClusterMember*> reporting_members(const Evidence& evidence);
// Empty if the server did not report it.
std::string option_of(const client::ClusterMember& member, const std::string& key);
// "1.5 GiB".
std::string bytes_text(int64_t bytes);

}  // namespace strom::doctor
