// strom doctor: collects the evidence from a running cluster, applies the rules and prints the findings.
#include <functional>

#include "async/join.h"
#include "base/quantity.h"
#include "cli/admin/health_report.h"
#include "cli/output/row_sink.h"
#include "strom/commands.h"
#include "strom/doctor/rules.h"

namespace strom::app {

using async::Deadline;
using client::StatusClient;

namespace {

constexpr async::Duration kDoctorProbeTimeout = std::chrono::seconds(5);

struct DoctorArguments {
  ServerArguments server;
  Output output = Output::kTable;
  bool strict = false;
  std::string max_bucket_size = format_memory_size(doctor::Thresholds().bucket_bytes);
  int32_t max_replicas = doctor::Thresholds().replicas_per_server;
  std::string max_upload_backlog = format_memory_size(doctor::Thresholds().upload_backlog_bytes);
  std::string max_lake_lag = format_duration(doctor::Thresholds().lake_lag);
};

template <class T>
Result<T> named_flag(std::string_view flag, Result<T> value) {
  if (value.ok()) return value;
  return make_error(value.code(), "{}: {}", flag, value.error().message);
}

Result<doctor::Thresholds> doctor_thresholds(const DoctorArguments& arguments) {
  const int64_t bucket =
      STROM_TRY(named_flag("--max-bucket-size", parse_memory_size(arguments.max_bucket_size)));
  const int64_t backlog =
      STROM_TRY(named_flag("--max-upload-backlog", parse_memory_size(arguments.max_upload_backlog)));
  const Millis lag = STROM_TRY(named_flag("--max-lake-lag", parse_duration(arguments.max_lake_lag)));
  return doctor::Thresholds{bucket, arguments.max_replicas, backlog, lag};
}

// A check that could not run must not pass silently.
doctor::Finding skipped_checks(std::string_view what, const Error& error) {
  return {doctor::Level::kWarning, "incomplete", fmt::format("failed to read {}: {}", what, error.message),
          "Resolve the other findings, then run `strom doctor` again."};
}

void probe_addresses(Session& session, doctor::Evidence& evidence) {
  std::vector<model::ServerId> servers;
  for (const client::ClusterMember* member : doctor::reporting_members(evidence)) {
    if (member->address && !doctor::is_wildcard_host(member->address->host)) servers.push_back(member->id);
  }
  const auto probe_all = [&](StatusClient& status, Deadline until) {
    std::vector<async::Task<Status>> probes;
    probes.reserve(servers.size());
    for (const model::ServerId server : servers) probes.push_back(status.probe(server, until));
    return async::when_all(session.connection().loop(), std::move(probes));
  };
  const std::vector<Status> results = ask_status(session, probe_all, kDoctorProbeTimeout);
  for (size_t i = 0; i < servers.size(); ++i) {
    if (!results[i].ok()) evidence.probe_errors[servers[i]] = results[i].error().message;
  }
}

Status read_bucket_rows(Session& session, const client::TableStatus& table, doctor::Evidence& evidence) {
  const auto buckets = STROM_TRY(ask_status(session, [&](StatusClient& status, Deadline until) {
    return status.buckets({.table = table.path, .with_leader_status = true}, until);
  }));
  std::vector<int64_t> rows(static_cast<size_t>(table.bucket_count));
  // Bucket IDs are comparable only among partitions with one bucket count.
  std::map<model::PhysicalTablePath, size_t> counts;
  for (const client::BucketStatus& bucket : buckets) ++counts[bucket.path];
  for (const client::BucketStatus& bucket : buckets) {
    if (counts[bucket.path] != rows.size()) continue;
    const auto index = static_cast<size_t>(bucket.bucket.value);
    if (!bucket.leader_status || index >= rows.size()) return {};  // partial counts would look skewed
    rows[index] += bucket.leader_status->usage.rows;
  }
  evidence.bucket_rows[table.path] = std::move(rows);
  return {};
}

Status read_table_options(Session& session, doctor::Evidence& evidence) {
  for (const client::TableStatus& table : evidence.tables) {
    if (!doctor::needs_table_options(evidence, table)) continue;
    const auto info = table_of(session, table.path);
    if (info.code() == ErrorCode::kTableNotExist) continue;
    if (!info.ok()) return info.error();
    evidence.table_options.emplace(table.path, info->options);
  }
  return {};
}

Status read_table_evidence(Session& session, doctor::Evidence& evidence) {
  evidence.tables = STROM_TRY(
      ask_status(session, [](StatusClient& status, Deadline until) { return status.tables(until); }));
  for (const client::TableStatus& table : evidence.tables) {
    if (!doctor::may_be_skewed(table)) continue;
    Status read = read_bucket_rows(session, table, evidence);
    if (!read.ok() && read.code() != ErrorCode::kTableNotExist) return read;
  }
  STROM_TRY(read_table_options(session, evidence));
  if (std::ranges::none_of(evidence.tables, &client::TableStatus::lake_enabled)) return {};
  client::LakeClient lake(session.connection());
  const auto lake_status = [&](StatusClient&, Deadline until) { return lake.status(std::nullopt, until); };
  evidence.lake = STROM_TRY(ask_status(session, lake_status, kDoctorProbeTimeout));
  return {};
}

Result<doctor::Findings> examine_cluster(Session& session, const doctor::Thresholds& limits) {
  auto cluster = cluster_overview(session);
  if (cluster.code() == ErrorCode::kUnsupportedVersion)
    return Error{cluster.code(), "this server lacks Strom's status APIs; expected a current Strom server"};
  doctor::Evidence evidence{.cluster = STROM_TRY(std::move(cluster))};
  doctor::Findings skipped;
  std::vector<std::reference_wrapper<client::ClusterMember>> members(evidence.cluster.tablet_servers.begin(),
                                                                     evidence.cluster.tablet_servers.end());
  if (evidence.cluster.coordinator && !evidence.cluster.standalone)
    members.emplace_back(*evidence.cluster.coordinator);
  for (client::ClusterMember& server : members) {
    if (!server.status) continue;
    auto status = ask_status(
        session, [&](StatusClient& client, Deadline until) { return client.server(server.id, until); });
    if (status.ok())
      server.status = *std::move(status);
    else
      skipped.push_back(
          skipped_checks("the configuration of " + doctor::member_name(server), status.error()));
  }
  probe_addresses(session, evidence);
  if (const Status read = read_table_evidence(session, evidence); !read.ok())
    skipped.push_back(skipped_checks("the state of the tables", read.error()));
  doctor::Findings findings = doctor::diagnose(evidence, limits);
  findings.insert(std::ranges::find(findings, doctor::Level::kNote, &doctor::Finding::level), skipped.begin(),
                  skipped.end());
  return findings;
}

Status print_findings(Output output, const doctor::Findings& findings) {
  Json list = Json::array();
  std::string text = findings.empty() ? "no findings\n" : "";
  for (const doctor::Finding& finding : findings) {
    list.push_back({{"level", to_string(finding.level)},
                    {"check", finding.check},
                    {"message", finding.message},
                    {"remedy", finding.remedy}});
    std::string message = finding.message;
    std::ranges::replace_if(message, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
    text += fmt::format("{}{} [{}] {}\n    {}\n", text.empty() ? "" : "\n", to_string(finding.level),
                        finding.check, message, finding.remedy);
  }
  if (output == Output::kJson)
    text = Json{{"findings", list}}.dump(2, ' ', false, Json::error_handler_t::replace) + '\n';
  return write_out(stdout, text);
}

Status run_doctor(const DoctorArguments& arguments, Session& session) {
  const doctor::Thresholds limits = STROM_TRY(doctor_thresholds(arguments));
  const doctor::Findings findings = STROM_TRY(examine_cluster(session, limits));
  STROM_TRY(print_findings(arguments.output, findings));
  const auto errors = std::ranges::count(findings, doctor::Level::kError, &doctor::Finding::level);
  const auto warnings = std::ranges::count(findings, doctor::Level::kWarning, &doctor::Finding::level);
  if (errors == 0 && (warnings == 0 || !arguments.strict)) return {};
  return make_error(ErrorCode::kInvalidConfig, "checks failed: errors={} warnings={}", errors, warnings);
}

}  // namespace

Command add_doctor_command(CLI::App& app) {
  auto arguments = std::make_shared<DoctorArguments>();
  CLI::App* command = app.add_subcommand(
      "doctor", "Check a running cluster for faults and risky settings, and print a remedy for each.");
  add_server_options(*command, arguments->server);
  add_output_option(*command, arguments->output);
  command->add_flag("--strict", arguments->strict, "Exit with status 1 for warnings, not only for errors.");
  command
      ->add_option("--max-bucket-size", arguments->max_bucket_size,
                   "Bucket size above which a table has too few buckets.")
      ->capture_default_str();
  command
      ->add_option("--max-replicas", arguments->max_replicas,
                   "Number of replicas above which a server has too many.")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command
      ->add_option("--max-upload-backlog", arguments->max_upload_backlog,
                   "Upload backlog of a table above which it is reported.")
      ->capture_default_str();
  command
      ->add_option("--max-lake-lag", arguments->max_lake_lag,
                   "Time by which a lake table may miss its freshness before it is reported.")
      ->capture_default_str();
  return with_session(command, arguments, run_doctor).second;
}

}  // namespace strom::app
