// strom cluster drill: kills a leader of a local cluster under writes, restarts it, and verifies the rows.
// With --stall it also freezes that server while it holds its session.
#include <atomic>
#include <csignal>
#include <thread>

#include "cli/admin/health_report.h"
#include "cli/output/report.h"
#include "client/append_writer.h"
#include "client/log_scanner.h"
#include "metastore/cluster_store.h"
#include "model/type_text.h"
#include "strom/cluster/drill_audit.h"
#include "strom/cluster/local_cluster.h"
#include "strom/cluster/local_options.h"
#include "strom/cluster/local_store.h"
#include "strom/commands.h"

namespace strom::app {

using async::Deadline;
using client::Admin;
using client::StatusClient;

namespace {

constexpr int64_t kDrillRowsPerStep = 20;
constexpr std::chrono::milliseconds kDrillStep{10};
constexpr std::chrono::milliseconds kDrillFreezeDelay{500};
constexpr int64_t kDrillRowsBeforeKill = 1000;
constexpr int kDrillStepsPerHealthCheck = 5;

struct DrillArguments {
  std::string directory;
  std::string timeout = "2 min";
  Output output = Output::kTable;
  bool stall = false;
};

// An interrupted drill still restarts the server that it killed.
volatile std::sig_atomic_t drill_interrupted = 0;
void interrupt_drill(int) { drill_interrupted = 1; }

// Returns the replication factor of a table that stays writable without one server.
Result<int32_t> check_drill_cluster(Session& session) {
  const auto cluster = STROM_TRY(cluster_overview(session));
  if (cluster.health != "green") {
    return make_error(ErrorCode::kInvalidConfig,
                      "the cluster is {}, expected green; see `strom cluster health`", cluster.health);
  }
  const auto usable = static_cast<int32_t>(
      std::ranges::count_if(cluster.tablet_servers, [](const auto& server) { return !server.tag; }));
  int32_t min_isr = 1;
  for (const client::ClusterMember& server : cluster.tablet_servers) {
    auto status = STROM_TRY(ask_status(
        session, [&](StatusClient& client, Deadline until) { return client.server(server.id, until); }));
    const std::string& value = status.config["log.replica.min-in-sync-replicas-number"].value;
    min_isr = std::max(min_isr, static_cast<int32_t>(std::strtol(value.c_str(), nullptr, 10)));
  }
  if (usable > min_isr) return std::min(usable, std::max(3, min_isr + 1));
  return make_error(
      ErrorCode::kInvalidConfig,
      "a failover with a minimum ISR of {} needs {} untagged tablet servers, found {}; start a larger "
      "cluster",
      min_isr, min_isr + 1, usable);
}

// Returns the option that lets a frozen server's session outlast the drill's timeout.
Result<std::string> long_session_option(const DrillArguments& arguments, Millis timeout) {
  const std::filesystem::path directory = arguments.directory;
  auto settings = STROM_TRY(read_option_file(directory / "coordinator/server.yaml"));
  auto kept = STROM_TRY(read_option_file(kept_options_file(directory)));
  std::ranges::move(kept, std::back_inserter(settings));
  const async::Duration stall = metastore::stall_timeout(STROM_TRY(Options::from_settings(settings)));
  if (stall == async::Duration(0) || stall >= timeout) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "strom.stall.timeout is {} ms, expected more than 0 and less than --timeout ({}); restart "
        "the cluster with another value, such as -D strom.stall.timeout=10s",
        std::chrono::duration_cast<Millis>(stall).count(), arguments.timeout);
  }
  return fmt::format("{}.session-timeout={}ms",
                     store_of_directory(directory) == "etcd" ? "strom.etcd" : "zookeeper.client",
                     std::min<Millis>(3 * timeout, std::chrono::hours(24)).count());
}

class Drill {
 public:
  Drill(Session& session, const DrillArguments& arguments, Millis timeout)
      : session_(session), arguments_(arguments), timeout_(timeout) {}

  Status run() {
    const int32_t replicas = STROM_TRY(check_drill_cluster(session_));
    if (arguments_.stall) long_session_ = STROM_TRY(long_session_option(arguments_, timeout_));
    path_.database = session_.run([&](Deadline) {
      return async::ready(fmt::format("strom_drill_{:012x}", session_.connection().random() >> 16));
    });
    STROM_TRY(session_.ask([&](Admin& admin, Deadline until) {
      return admin.create_database(path_.database, {}, client::IfExists::kFail, until);
    }));
    Status done = rehearse(replicas);
    if (writer_ != nullptr) session_.run([&](Deadline) { return writer_->close(); });
    if (done.ok()) done = verify();
    if (keeps_table_) return done;
    const Status dropped = session_.ask([&](Admin& admin, Deadline until) {
      return admin.drop_database(path_.database, {client::IfMissing::kIgnore, true}, until);
    });
    return done.ok() ? dropped : done;
  }

 private:
  async::Instant now() { return session_.connection().loop().now(); }
  void say(const std::string& step) const {
    if (arguments_.output == Output::kTable) fmt::print(stderr, "{}\n", step);
  }

  Status open_table(int32_t replicas) {
    model::SchemaBuilder schema;
    for (const char* text : {"id BIGINT", "payload STRING"}) {
      model::Column column = STROM_TRY(model::parse_column(text));
      schema.column(std::move(column.name), std::move(column.type));
    }
    const model::TableDescriptor table{
        .schema = STROM_TRY(schema.build()),
        .distribution = model::Distribution{.bucket_count = 1},
        .properties = {{std::string(model::kReplicationFactorKey), std::to_string(replicas)}}};
    STROM_TRY(session_.ask(&Admin::create_table, path_, table, client::IfExists::kFail));
    client::WriterOptions options{.linger = async::Duration(0), .delivery_timeout = 2 * timeout_};
    options.on_batch = [this](const client::WrittenBatch& batch) {
      acknowledged_ += batch.rows;
      if (batch.sent.ns > dead_since_ns_ && resumed_ns_ == 0) resumed_ns_ = batch.acknowledged.ns;
    };
    writer_ = STROM_TRY(session_.run([&](Deadline until) {
      return client::AppendWriter::open(session_.connection(), path_, options, until);
    }));
    return {};
  }

  template <class Condition>
  Status write_until(std::string_view what, Condition reached) {
    const async::Instant end = now() + timeout_;
    while (!reached()) {
      if (drill_interrupted != 0) return Error{ErrorCode::kRequestTimeOut, "interrupted"};
      if (now() >= end) {
        return make_error(ErrorCode::kRequestTimeOut, "timed out after {} waiting for {}; see the logs in {}",
                          arguments_.timeout, what, arguments_.directory);
      }
      std::vector<format::RowValue> rows;
      for (const int64_t last = written_ + kDrillRowsPerStep; written_ < last; ++written_)
        rows.push_back({{written_, drill_payload(written_)}});
      STROM_TRY(session_.run([&](Deadline until) { return writer_->append_rows(std::move(rows), until); }));
      std::this_thread::sleep_for(kDrillStep);
    }
    return {};
  }

  // The leader, if all replicas are in sync.
  std::optional<model::ServerId> healthy_leader() {
    const auto buckets = ask_status(session_, [&](StatusClient& status, Deadline until) {
      return status.buckets({.table = path_}, until);
    });
    if (!buckets.ok() || buckets->empty() || buckets->front().state != "online") return std::nullopt;
    return buckets->front().leader;
  }

  bool is_green() {
    if (++health_checks_ % kDrillStepsPerHealthCheck != 0) return false;
    const auto cluster = cluster_overview(session_);
    return cluster.ok() && cluster->health == "green";
  }

  Status rehearse(int32_t replicas) {
    STROM_TRY(open_table(replicas));
    say(fmt::format("writing to {} with {} replicas", path_, replicas));
    STROM_TRY(write_until("the first rows to be replicated", [&] {
      if (acknowledged_ >= kDrillRowsBeforeKill) killed_ = healthy_leader().value_or(model::kNoServer);
      return killed_ != model::kNoServer;
    }));
    say(fmt::format("killing the leader, tablet server {}", killed_));
    const async::Instant kill_time = now();
    const KilledServer victim = STROM_TRY(kill_tablet_server(arguments_.directory, killed_.value));
    dead_since_ns_ = now().ns;
    Status done = write_until("the failover", [&] { return resumed_ns_ != 0; });
    failover_time_ = async::Instant{resumed_ns_} - kill_time;
    if (done.ok() && arguments_.stall) done = rehearse_stall(victim);
    say(fmt::format("restarting tablet server {}", killed_));
    const async::Instant restart_time = now();
    STROM_TRY(restart_tablet_server(victim));
    if (!done.ok()) return done;
    STROM_TRY(write_until("the cluster to turn green", [&] { return is_green(); }));
    heal_time_ = now() - restart_time;
    return session_.run([&](Deadline until) { return writer_->flush(until); });
  }

  // Runs the victim with a long session, so that only a stall verdict can depose it, and kills it again.
  Status rehearse_stall(KilledServer victim) {
    say(fmt::format("starting tablet server {} with {}", killed_, long_session_));
    victim.command.insert(victim.command.end(), {"-D", long_session_});
    STROM_TRY(restart_tablet_server(victim));
    Status done = stall_leader(victim);
    const auto killed = kill_tablet_server(std::filesystem::path(victim.home).parent_path(), killed_.value);
    return done.ok() && !killed.ok() ? Status(killed.error()) : done;
  }

  Status stall_leader(const KilledServer& victim) {
    STROM_TRY(write_until("the cluster to turn green", [&] { return is_green(); }));
    STROM_TRY(elect_victim());
    STROM_TRY(write_more());
    say(fmt::format("freezing the leader, tablet server {}, which keeps its session", killed_));
    const async::Instant freeze_time = now();
    STROM_TRY(set_frozen(victim, true));
    // A thread may still acknowledge a batch just after the signal.
    dead_since_ns_ = (now() + kDrillFreezeDelay).ns;
    resumed_ns_ = 0;
    STROM_TRY(write_until("the stalled leader to be replaced", [&] { return resumed_ns_ != 0; }));
    stall_time_ = async::Instant{resumed_ns_} - freeze_time;
    STROM_TRY(write_until("health to report server_stalled", [&] { return reports_stall(); }));
    say(fmt::format("resuming tablet server {}", killed_));
    STROM_TRY(set_frozen(victim, false));
    return write_more();
  }

  Status write_more() {
    const int64_t wanted = written_ + kDrillRowsBeforeKill;
    return write_until("further rows to be acknowledged", [&] { return acknowledged_ >= wanted; });
  }

  bool reports_stall() {
    const auto cluster = cluster_overview(session_);
    return cluster.ok() &&
           std::ranges::count(cluster->issues, "server_stalled", &client::HealthIssue::code) > 0;
  }

  Status elect_victim() {
    const model::TableBucket bucket{writer_->table().table_id, std::nullopt, model::BucketId(0)};
    STROM_TRY(session_.ask([&](Admin& admin, Deadline until) {
      return admin.elect_leader(bucket, {.leader = killed_}, until);
    }));
    return {};
  }

  Status read_rows(client::LogScanner& scanner, DrillAudit& audit) {
    while (!scanner.finished()) {
      const auto batches = STROM_TRY(session_.run([&](Deadline until) { return scanner.poll(until); }));
      if (batches.empty() && !scanner.finished())
        return make_error(ErrorCode::kRequestTimeOut, "timed out after {} reading {}", arguments_.timeout,
                          path_);
      for (const client::LogRows& batch : batches) {
        const auto rows = STROM_TRY(batch.decode());
        for (const format::RowValue& row : rows)
          audit.add(row.fields[0].get<int64_t>(), row.fields[1].get<std::string>());
      }
    }
    return {};
  }

  Result<DrillAudit> audit_leader() {
    auto scanner = STROM_TRY(session_.run(
        [&](Deadline until) { return client::LogScanner::open(session_.connection(), path_, {}, until); }));
    DrillAudit audit(acknowledged_);
    const Status read = read_rows(*scanner, audit);
    session_.run([&](Deadline) { return scanner->close(); });
    if (!read.ok()) return read.error();
    return audit;
  }

  // On the new leader, and then on the restarted server.
  Status verify() {
    say(fmt::format("verifying {} acknowledged rows", acknowledged_.load()));
    const auto new_leader = healthy_leader();
    DrillAudit audit = STROM_TRY(audit_leader());
    if (audit.passed()) {
      STROM_TRY(elect_victim());
      audit = STROM_TRY(audit_leader());
    }
    print(audit, new_leader);
    keeps_table_ = !audit.passed();
    if (audit.passed()) return {};
    return make_error(ErrorCode::kCorruptRecord,
                      "the rows read differ from those acknowledged; table {} is kept", path_);
  }

  void print(const DrillAudit& audit, std::optional<model::ServerId> new_leader) const {
    const auto ms = [](async::Duration time) { return std::chrono::duration_cast<Millis>(time).count(); };
    Report report(arguments_.output, stdout);
    report.fact("result", audit.passed() ? "passed" : "failed");
    report.fact("killed_server", killed_.value);
    report.fact("new_leader", new_leader ? Json(new_leader->value) : Json());
    report.fact("failover_ms", ms(failover_time_));
    report.fact("heal_ms", ms(heal_time_));
    report.fact("acknowledged", acknowledged_.load());
    report.fact("lost", audit.lost());
    report.fact("duplicated", audit.duplicated());
    report.fact("reordered", audit.reordered());
    report.fact("corrupt", audit.corrupt());
    if (arguments_.stall) report.fact("stall_ms", ms(stall_time_));
    report.finish();
  }

  Session& session_;
  const DrillArguments& arguments_;
  const Millis timeout_;
  model::TablePath path_{"", "rows"};
  std::unique_ptr<client::AppendWriter> writer_;
  int64_t written_ = 0;
  int health_checks_ = 0;
  model::ServerId killed_ = model::kNoServer;
  async::Duration failover_time_{0};
  async::Duration heal_time_{0};
  async::Duration stall_time_{0};
  std::string long_session_;
  bool keeps_table_ = false;
  // Shared with the writer's loop.
  std::atomic<int64_t> acknowledged_ = 0;
  std::atomic<int64_t> dead_since_ns_ = INT64_MAX;
  std::atomic<int64_t> resumed_ns_ = 0;  // the first acknowledgment of a batch that was sent after the fault
};

Status run_drill(const DrillArguments& arguments) {
  ServerArguments server{STROM_TRY(local_cluster_address(arguments.directory)), arguments.timeout};
  server.login.resolved = STROM_TRY(local_cluster_login(arguments.directory));
  const Millis timeout = STROM_TRY(parse_timeout(server));
  const auto session = STROM_TRY(open_session(server));
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) std::signal(signal, interrupt_drill);
  return Drill(*session, arguments, timeout).run();
}

}  // namespace

std::pair<CLI::App*, Command> add_drill_command(CLI::App& cluster) {
  auto arguments = std::make_shared<DrillArguments>();
  CLI::App* command = cluster.add_subcommand(
      "drill",
      "Rehearse a crash on a local cluster: kill a leader under writes, restart it, and verify every row.");
  command->add_option("DIRECTORY", arguments->directory, "Directory that was given to `strom cluster start`.")
      ->required();
  command->add_option("--timeout", arguments->timeout, "Time limit of each phase, such as 30s.")
      ->capture_default_str();
  command->add_flag(
      "--stall", arguments->stall,
      "Also rehearse a stalled server: freeze a leader that keeps its session, until it is replaced.");
  add_output_option(*command, arguments->output);
  return {command, [=] { return run_command(*command, [&] { return run_drill(*arguments); }); }};
}

}  // namespace strom::app
