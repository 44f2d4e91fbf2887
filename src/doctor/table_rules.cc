// The rules of `strom doctor` about tables: replication, bucket counts, skew, tiering and client faults.
#include <algorithm>
#include <numeric>

#include "base/options_value.h"
#include "base/quantity.h"
#include "doctor/rules.h"
#include "model/mirror_status.h"
#include "model/table_options.h"
#include "text/abridged_list.h"

namespace strom::doctor {

using client::TableStatus;

namespace {

constexpr int32_t kManyBuckets = 1000;
constexpr int64_t kTinyBucketBytes = 1 << 20;
constexpr int64_t kRowsToJudgeSkew = 10'000;
constexpr int64_t kSkewFactor = 3;
constexpr int32_t kLeadersToJudgeBalance = 8;

template <class Predicate>
std::vector<std::string> tables_where(const Evidence& evidence, Predicate holds) {
  std::vector<std::string> names;
  for (const TableStatus& table : evidence.tables) {
    if (holds(table)) names.push_back(table.path.to_string());
  }
  return names;
}

// One finding for all tables that it applies to; their names end the message.
template <class Predicate>
void report_tables(const Evidence& evidence, Finding finding, Predicate holds, Findings& findings) {
  const std::vector<std::string> names = tables_where(evidence, holds);
  if (names.empty()) return;
  finding.message += ": " + text::abridged_list(names);
  findings.push_back(std::move(finding));
}

void check_min_isr(const Evidence& evidence, int32_t lowest, int32_t highest, Findings& findings) {
  if (lowest == 1) {
    report_tables(
        evidence,
        {Level::kWarning, "replication",
         "the minimum ISR is 1, so after an ISR shrink one replica acknowledges writes alone",
         "Use replication factor 3, and run `strom cluster config --set "
         "log.replica.min-in-sync-replicas-number=2`. Tables with fewer replicas than that then reject "
         "writes with acks=-1."},
        [](const TableStatus& table) { return table.replication_factor > 1; }, findings);
  }
  report_tables(
      evidence,
      {Level::kError, "replication",
       fmt::format("the minimum ISR of {} is above the replication factor, so writes with acks=-1 fail",
                   highest),
       "Lower log.replica.min-in-sync-replicas-number, or raise table.replication.factor with `strom table "
       "alter`."},
      [&](const TableStatus& table) {
        return table.replication_factor < highest && !is_diskless(evidence, table);
      },
      findings);
  if (highest <= 1) return;
  report_tables(
      evidence,
      {Level::kWarning, "replication",
       fmt::format("the minimum ISR of {} equals the replication factor, so one stopped server stops writes",
                   highest),
       "Raise table.replication.factor above the minimum ISR with `strom table alter`."},
      [&](const TableStatus& table) { return table.replication_factor == highest; }, findings);
}

void check_leader_balance(const Evidence& evidence, Findings& findings) {
  std::vector<const client::ClusterMember*> servers;
  for (const client::ClusterMember& server : evidence.cluster.tablet_servers) {
    if (server.state == "live" && !server.tag) servers.push_back(&server);
  }
  if (servers.size() < 2) return;
  const auto [idlest, busiest] = std::ranges::minmax(servers, {}, &client::ClusterMember::leaders);
  if (busiest->leaders < kLeadersToJudgeBalance || busiest->leaders <= kSkewFactor * idlest->leaders) return;
  findings.push_back({Level::kWarning, "bucket-skew",
                      fmt::format("{} leads {} buckets and {} leads {}", member_name(*busiest),
                                  busiest->leaders, member_name(*idlest), idlest->leaders),
                      "Run `strom cluster rebalance`."});
}

void check_lake_lag(const client::LakeStatus& lake, const TableStatus& table, Millis limit,
                    Findings& findings) {
  const auto tiering = std::ranges::find(lake.tables, table.path, &client::LakeTableStatus::path);
  if (tiering == lake.tables.end() || table.usage.lake_pending_records == 0) return;
  const model::Timestamp last = tiering->round_time.value_or(tiering->commit_time.value_or(table.created));
  const Millis age(lake.now.value - last.value);
  if (age <= tiering->freshness + limit) return;
  findings.push_back(
      {Level::kWarning, "tiering-lag",
       fmt::format(
           "the lake lacks {} records of {}, and no tiering round has finished for {} s; the freshness is {}",
           table.usage.lake_pending_records, table.path, age.count() / 1000,
           format_duration(tiering->freshness)),
       lake.worker_seen ? "See `strom lake status` for errors; add `strom tier` workers if they are all busy."
                        : "No tiering worker is connected: start `strom tier` or the Flink tiering job."});
}

// Python and Rust 1.0.0, which hash some keys differently.
bool is_rust_1_0(const client::ClientSoftware& software) {
  return software.name == "fluss-rust" && software.version == "1.0.0";
}

// All clients agree on the hash functions of Paimon and Iceberg, which apply even while the lake is disabled.
bool bucket_depends_on_client(const Evidence& evidence, const TableStatus& table) {
  if (!table.has_bucket_key || table.bucket_count <= 1) return false;
  const auto options = evidence.table_options.find(table.path);
  if (options == evidence.table_options.end()) return true;
  const auto format = options->second.lake_format;
  return format != model::LakeFormat::kPaimon && format != model::LakeFormat::kIceberg;
}

void check_mirror(const model::PipelineStatus& status, Findings& findings) {
  const std::string& name = status.pipeline.name;
  const auto totals = model::MirrorTotals::of(status);
  const bool done = totals.targets > 0 && totals.promoted == totals.targets;
  findings.push_back(
      {Level::kNote, "ingest",
       fmt::format("pipeline {} has promoted {} of {} targets, and {} more {} ready", name, totals.promoted,
                   totals.targets, totals.ready, totals.ready == 1 ? "is" : "are"),
       done ? fmt::format("Once the source is shut down, run `strom ingest drop {}`.", name)
            : fmt::format("`strom ingest status {}` shows the lag of each, and why it is not ready.", name)});
  if (totals.gap_records == 0) return;
  findings.push_back(
      {Level::kWarning, "ingest",
       fmt::format(
           "pipeline {} lacks {} offsets that expired in the source before its first copy reached them", name,
           totals.gap_records),
       fmt::format("`strom ingest status {}` lists them. Check whether a consumer still needed them.",
                   name)});
}

}  // namespace

void check_replication(const Evidence& evidence, Findings& findings) {
  std::vector<int32_t> min_isrs;
  bool fsyncs = true;
  for (const client::ClusterMember& server : evidence.cluster.tablet_servers) {
    const std::string min_isr = option_of(server, "log.replica.min-in-sync-replicas-number");
    if (min_isr.empty()) continue;
    min_isrs.push_back(static_cast<int32_t>(std::strtol(min_isr.c_str(), nullptr, 10)));
    fsyncs = fsyncs && to_lower(option_of(server, "strom.log.sync-before-ack")) == "true";
  }
  if (!min_isrs.empty())
    check_min_isr(evidence, std::ranges::min(min_isrs), std::ranges::max(min_isrs), findings);
  const auto unreplicated = [&](const TableStatus& table) {
    return table.replication_factor == 1 && !is_diskless(evidence, table);
  };
  if (evidence.cluster.tablet_servers.size() > 1) {
    report_tables(evidence,
                  {Level::kWarning, "replication", "tables with one replica lose their rows with one disk",
                   "Set default.replication.factor to 3, and run `strom table alter TABLE --set "
                   "table.replication.factor=3` for each table."},
                  unreplicated, findings);
  }
  report_tables(
      evidence,
      {Level::kWarning, "replication", "buckets have fewer replicas than their table's replication factor",
       "Wait for the running rebalance, or run `strom cluster rebalance`."},
      [](const TableStatus& table) {
        return table.counts.replicas < int64_t{table.counts.buckets} * table.replication_factor;
      },
      findings);
  if (fsyncs) return;
  report_tables(
      evidence,
      {Level::kWarning, "replication",
       "tables with one replica and no fsync before the ack lose their newest rows in a power failure",
       "Set strom.log.sync-before-ack to true, or replicate the tables."},
      unreplicated, findings);
}

void check_bucket_counts(const Evidence& evidence, const Thresholds& limits, Findings& findings) {
  report_tables(
      evidence,
      {Level::kWarning, "too-few-buckets",
       fmt::format("a bucket is larger than {}, and one CPU core serves each bucket",
                   bytes_text(limits.bucket_bytes)),
       "Give new partitions more buckets with `strom table alter --buckets`, rebuild the table with more "
       "(docs/guides/add-buckets.md), or lower table.log.ttl."},
      [&](const TableStatus& table) { return table.max_bucket_bytes > limits.bucket_bytes; }, findings);
  report_tables(
      evidence,
      {Level::kWarning, "too-many-buckets",
       fmt::format("tables have {} or more buckets of less than {} on average", kManyBuckets,
                   bytes_text(kTinyBucketBytes)),
       "Unless they will grow, use fewer buckets or coarser partitions: small buckets mean small batches."},
      [](const TableStatus& table) {
        const client::StorageUsage& usage = table.usage;
        const int64_t bytes = usage.local_log_bytes + usage.remote_log_bytes + usage.kv_bytes;
        return table.counts.buckets >= kManyBuckets && bytes < table.counts.buckets * kTinyBucketBytes;
      },
      findings);
  for (const client::ClusterMember& server : evidence.cluster.tablet_servers) {
    if (server.replicas <= limits.replicas_per_server) continue;
    findings.push_back(
        {Level::kWarning, "too-many-buckets",
         fmt::format("{} holds {} replicas, more than {}, which slows its startup and failover",
                     member_name(server), server.replicas, limits.replicas_per_server),
         "Drop old partitions, or add servers and run `strom cluster rebalance`."});
  }
}

// Without a bucket key, writers choose a bucket per batch, and a few large batches look like skew.
bool may_be_skewed(const TableStatus& table) {
  return table.has_bucket_key && table.bucket_count > 1 && table.usage.rows >= kRowsToJudgeSkew;
}

void check_skew(const Evidence& evidence, Findings& findings) {
  for (const auto& [table, rows] : evidence.bucket_rows) {
    if (rows.size() < 2) continue;
    const auto largest = std::ranges::max_element(rows);
    const int64_t total = std::accumulate(rows.begin(), rows.end(), int64_t{0});
    const int64_t others = (total - *largest) / static_cast<int64_t>(rows.size() - 1);
    // With few rows per bucket, an even hash gives uneven counts.
    if (*largest < kRowsToJudgeSkew / 2 || *largest <= kSkewFactor * others) continue;
    findings.push_back(
        {Level::kWarning, "bucket-skew",
         fmt::format("bucket {} of {} has {} rows, and the other buckets have {} on average",
                     largest - rows.begin(), table, *largest, others),
         "Recreate the table with a bucket key that has more distinct and evenly used values."});
  }
  check_leader_balance(evidence, findings);
}

void check_tiering_lag(const Evidence& evidence, const Thresholds& limits, Findings& findings) {
  // Health first gives a worker time to connect.
  const auto& issues = evidence.cluster.issues;
  if (evidence.lake && !evidence.lake->builtin && !evidence.lake->worker_seen &&
      std::ranges::find(issues, "lake_worker_missing", &client::HealthIssue::code) == issues.end()) {
    report_tables(
        evidence,
        {Level::kWarning, "lake-worker", "no tiering worker has connected, so no rows reach the lake",
         "Start `strom tier` or the Flink tiering job, or set strom.lake.tiering=builtin."},
        [](const TableStatus& table) { return table.lake_enabled; }, findings);
  }
  for (const TableStatus& table : evidence.tables) {
    if (evidence.lake) check_lake_lag(*evidence.lake, table, limits.lake_lag, findings);
    if (table.usage.upload_backlog_bytes <= limits.upload_backlog_bytes) continue;
    findings.push_back(
        {Level::kWarning, "tiering-lag",
         fmt::format("{} has an upload backlog of {}", table.path,
                     bytes_text(table.usage.upload_backlog_bytes)),
         "Check the store's availability and bandwidth, or lower remote.log.task-interval-duration."});
  }
}

bool is_diskless(const Evidence& evidence, const TableStatus& table) {
  const auto options = evidence.table_options.find(table.path);
  return options != evidence.table_options.end() && options->second.storage == model::TableStorage::kObject;
}

bool needs_table_options(const Evidence& evidence, const TableStatus& table) {
  if (table.replication_factor == 1) return true;  // It may be diskless.
  if (table.misrouted_keys > 0) return true;
  const auto saw_rust = [](const client::ClusterMember* member) {
    return std::ranges::any_of(member->status->clients, is_rust_1_0);
  };
  return bucket_depends_on_client(evidence, table) &&
         std::ranges::any_of(reporting_members(evidence), saw_rust);
}

void check_overdue_rows(const Evidence& evidence, Findings& findings) {
  for (const auto& [path, ttl] : evidence.overdue_tables) {
    std::string value = format_duration(ttl);
    std::erase(value, ' ');
    findings.push_back(
        {Level::kNote, "overdue-rows",
         fmt::format("the log of {} has records that are older than its TTL of {}; a table from before "
                     "release 0.5 keeps them until their segment is full",
                     path, format_duration(ttl)),
         fmt::format("To delete them, and later ones on time, run `strom table alter {0} --set {1}={2}`. To "
                     "keep them, run `strom table alter {0} --set {1}=0ms`.",
                     path, model::kLogTtlKey, value)});
  }
}

void check_misrouted_keys(const Evidence& evidence, Findings& findings) {
  for (const TableStatus& table : evidence.tables) {
    if (table.misrouted_lookups > 0) {
      findings.push_back(
          {Level::kWarning, "misrouted-lookups",
           fmt::format("{} lookups in {} went to the wrong bucket since the servers started, where they miss "
                       "the rows that Java, Flink and strom wrote",
                       table.misrouted_lookups, table.path),
           "The Python and Rust clients 1.0.0 hash some keys differently from Java. Look them up over HTTP "
           "or SQL, or copy the rows into a table with table.datalake.format=paimon."});
    }
    if (table.misrouted_keys == 0) continue;
    const auto options = evidence.table_options.find(table.path);
    const std::string remedy =
        options != evidence.table_options.end() && options->second.kv_reject_misrouted_keys
            ? "The table now rejects such writes; send them with Java, Flink or strom. Run `strom delete` "
              "for "
              "each key that Python or Rust has stored first, or it is stored twice."
            : fmt::format(
                  "If other clients use the table, reject such writes: `strom table alter {} --set {}=true`.",
                  table.path, model::kKvRejectMisroutedKeysKey);
    findings.push_back(
        {Level::kWarning, "misrouted-keys",
         fmt::format("{} writes to {} went to the wrong bucket since the servers started; unless they were "
                     "rejected, other clients miss these rows and can store their keys twice",
                     table.misrouted_keys, table.path),
         "The Python and Rust clients 1.0.0 hash some keys differently from Java. " + remedy});
  }
}

// The faults are described under "Known client issues" in docs/reference/compat.md.
void check_clients(const Evidence& evidence, Findings& findings) {
  std::optional<std::string> rust_address;
  std::optional<std::string> java_address;
  for (const client::ClusterMember* member : reporting_members(evidence)) {
    for (const client::ClientSoftware& software : member->status->clients) {
      if (is_rust_1_0(software)) rust_address = software.last_address;
      if (software.name == "fluss") java_address = software.last_address;
    }
  }
  if (rust_address) {
    report_tables(
        evidence,
        {Level::kWarning, "client-version",
         fmt::format("a Python or Rust client 1.0.0 connected from {}; it assigns some keys to other buckets "
                     "than Java does",
                     *rust_address),
         "Access each of these tables either only from Python and Rust, or only from Java, Flink and strom."},
        [&](const TableStatus& table) { return bucket_depends_on_client(evidence, table); }, findings);
  }
  if (!java_address) return;
  report_tables(
      evidence,
      {Level::kNote, "client-version",
       fmt::format("a Java client, which does not report its release, connected from {}; release 1.0.0 can "
                   "return corrupt rows from INDEXED and COMPACTED logs",
                   *java_address),
       "Use the ARROW log format, client 0.9.1, or client.scanner.log.max-poll-records=1."},
      [](const TableStatus& table) { return table.log_format != "ARROW"; }, findings);
}

void check_pipelines(const Evidence& evidence, Findings& findings) {
  for (const model::PipelineStatus& pipeline : evidence.pipelines) {
    for (const model::PipelineIssue& issue : pipeline.issues()) {
      const bool fails = issue.code == "ingest_failing" || issue.code == "ingest_table_stopped" ||
                         issue.code == "ingest_late_records";
      const Level otherwise = issue.code == "ingest_verifying" ? Level::kNote : Level::kWarning;
      findings.push_back({fails ? Level::kError : otherwise, "ingest", issue.message, issue.remedy});
    }
    if (pipeline.pipeline.mirrors()) check_mirror(pipeline, findings);
    if (const int64_t bad = pipeline.total(&model::IngestTableReport::dead_letters); bad > 0) {
      findings.push_back(
          {Level::kNote, "ingest",
           fmt::format("pipeline {} has written dead letters: {}", pipeline.pipeline.name, bad),
           fmt::format("Read their errors in the tables {}.*_dlq.", pipeline.pipeline.database)});
    }
  }
}

}  // namespace strom::doctor
