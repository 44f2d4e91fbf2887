#include "doctor/examine.h"

#include <algorithm>

#include "async/join.h"
#include "client/admin.h"
#include "client/ingest.h"

namespace strom::doctor {

using async::Task;

namespace {

constexpr async::Duration kStatusTimeout = std::chrono::seconds(15);
constexpr async::Duration kProbeTimeout = std::chrono::seconds(5);

class Examination {
 public:
  Examination(client::Connection& connection, async::Duration request_timeout, async::Deadline deadline)
      : connection_(connection),
        status_(connection),
        request_timeout_(request_timeout),
        deadline_(deadline) {}

  Task<Result<Findings>> run(Thresholds limits) {
    auto cluster = co_await status_.cluster(within(kStatusTimeout));
    if (cluster.code() == ErrorCode::kUnsupportedVersion)
      co_return Error{cluster.code(),
                      "this server lacks Strom's status APIs; expected a current Strom server"};
    evidence_.cluster = STROM_CO_TRY(std::move(cluster));
    for (client::ClusterMember& server : evidence_.cluster.tablet_servers) co_await read_config(server);
    if (evidence_.cluster.coordinator && !evidence_.cluster.standalone)
      co_await read_config(*evidence_.cluster.coordinator);
    co_await probe_addresses();
    if (const Status read = co_await read_tables(); !read.ok())
      note_skipped("the state of the tables", read.error());
    if (evidence_.cluster.coordinator) co_await read_pipelines();
    Findings findings = diagnose(evidence_, limits);
    findings.insert(std::ranges::find(findings, Level::kNote, &Finding::level), skipped_.begin(),
                    skipped_.end());
    co_return findings;
  }

 private:
  async::Deadline within(async::Duration limit) const {
    return deadline_.earlier(connection_.loop().now() + std::min(limit, request_timeout_));
  }

  // A check that could not run must not pass silently.
  void note_skipped(std::string_view what, const Error& error) {
    skipped_.push_back({Level::kWarning, "incomplete",
                        fmt::format("failed to read {}: {}", what, error.message),
                        "Resolve the other findings, then run `strom doctor` again."});
  }

  Task<void> read_config(client::ClusterMember& server) {
    if (!server.status) co_return;
    auto status = co_await status_.server(server.id, within(kStatusTimeout));
    if (status.ok())
      server.status = *std::move(status);
    else
      note_skipped("the configuration of " + member_name(server), status.error());
  }

  Task<void> read_pipelines() {
    auto pipelines = co_await client::list_pipelines(connection_, within(kProbeTimeout));
    if (pipelines.ok())
      evidence_.pipelines = *std::move(pipelines);
    else if (pipelines.code() != ErrorCode::kUnsupportedVersion)
      note_skipped("the state of the pipelines", pipelines.error());
  }

  Task<void> probe_addresses() {
    std::vector<model::ServerId> servers;
    std::vector<Task<Status>> probes;
    for (const client::ClusterMember* member : reporting_members(evidence_)) {
      if (!member->address || is_wildcard_host(member->address->host)) continue;
      servers.push_back(member->id);
      probes.push_back(status_.probe(member->id, within(kProbeTimeout)));
    }
    const std::vector<Status> results = co_await async::when_all(connection_.loop(), std::move(probes));
    for (size_t i = 0; i < servers.size(); ++i) {
      if (!results[i].ok()) evidence_.probe_errors[servers[i]] = results[i].error().message;
    }
  }

  Task<Status> read_bucket_rows(const client::TableStatus& table) {
    const client::BucketQuery query{.table = table.path, .with_leader_status = true};
    const auto buckets = STROM_CO_TRY(co_await status_.buckets(query, within(kStatusTimeout)));
    std::vector<int64_t> rows(static_cast<size_t>(table.bucket_count));
    // Bucket IDs are comparable only among partitions with one bucket count.
    std::map<model::PhysicalTablePath, size_t> counts;
    for (const client::BucketStatus& bucket : buckets) ++counts[bucket.path];
    for (const client::BucketStatus& bucket : buckets) {
      if (counts[bucket.path] != rows.size()) continue;
      const auto index = static_cast<size_t>(bucket.bucket.value);
      if (!bucket.leader_status || index >= rows.size())
        co_return Status();  // Partial counts would look skewed.
      rows[index] += bucket.leader_status->usage.rows;
    }
    evidence_.bucket_rows[table.path] = std::move(rows);
    co_return Status();
  }

  Task<Result<bool>> has_overdue_records(const model::TableInfo& table) {
    const auto cutoff =
        model::Timestamp(connection_.runtime().clock().wall_ms()) - table.options.log_ttl.count();
    if (!table.keeps_overdue_records() || table.created >= cutoff) co_return false;
    client::Admin admin(connection_);
    std::vector<model::PhysicalTablePath> paths;
    if (table.is_partitioned()) {
      for (const auto& one :
           STROM_CO_TRY(co_await admin.list_partitions(table.path, {}, within(kStatusTimeout))))
        paths.push_back({table.path, one.partition.name()});
    } else {
      paths.push_back({table.path, std::nullopt});
    }
    for (const model::PhysicalTablePath& path : paths) {
      auto found = co_await admin.offsets(path, client::Position::time(cutoff), within(kProbeTimeout));
      if (found.code() == ErrorCode::kInvalidTimestamp)  // The leader's clock is behind this one.
        found = co_await admin.offsets(path, client::Position::latest(), within(kProbeTimeout));
      const auto recent = STROM_CO_TRY(std::move(found));
      const auto first =
          STROM_CO_TRY(co_await admin.offsets(path, client::Position::earliest(), within(kProbeTimeout)));
      if (!std::ranges::equal(recent, first, std::less_equal())) co_return true;
    }
    co_return false;
  }

  Task<Status> read_table(const client::TableStatus& table) {
    if (may_be_skewed(table)) STROM_CO_TRY(co_await read_bucket_rows(table));
    const bool has_records = table.usage.local_log_bytes + table.usage.remote_log_bytes > 0 &&
                             table.path.database != model::kSystemDatabase;
    if (!has_records && !needs_table_options(evidence_, table)) co_return Status();
    const auto info =
        STROM_CO_TRY(co_await client::Admin(connection_).table(table.path, within(request_timeout_)));
    evidence_.table_options.emplace(table.path, info.options);
    if (!has_records) co_return Status();
    const Result<bool> overdue = co_await has_overdue_records(info);
    if (!overdue.ok()) note_skipped("the oldest records of " + table.path.to_string(), overdue.error());
    if (overdue.ok() && *overdue) evidence_.overdue_tables.emplace(table.path, info.options.log_ttl);
    co_return Status();
  }

  Task<Status> read_tables() {
    evidence_.tables = STROM_CO_TRY(co_await status_.tables(within(kStatusTimeout)));
    for (const client::TableStatus& table : evidence_.tables) {
      Status read = co_await read_table(table);
      if (!read.ok() && read.code() != ErrorCode::kTableNotExist) co_return read;
    }
    if (std::ranges::none_of(evidence_.tables, &client::TableStatus::lake_enabled)) co_return Status();
    client::LakeClient lake(connection_);
    evidence_.lake = STROM_CO_TRY(co_await lake.status(std::nullopt, within(kProbeTimeout)));
    co_return Status();
  }

  client::Connection& connection_;
  client::StatusClient status_;
  const async::Duration request_timeout_;
  const async::Deadline deadline_;
  Evidence evidence_;
  Findings skipped_;
};

}  // namespace

Task<Result<Findings>> examine(client::Connection& connection, Thresholds limits,
                               async::Duration request_timeout, async::Deadline deadline) {
  Examination examination(connection, request_timeout, deadline);
  co_return co_await examination.run(limits);
}

}  // namespace strom::doctor
