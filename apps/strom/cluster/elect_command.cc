// strom cluster elect: a leader for a bucket that gets none by itself, since all in-sync replicas are gone or
// have lost rows.
#include <algorithm>

#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "client/election.h"
#include "client/remote_loss.h"
#include "model/lake_recovery_phrases.h"
#include "model/partition.h"
#include "strom/commands.h"

namespace strom::app {

using async::Deadline;
using client::Admin;

namespace {

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string table;
  std::vector<std::string> partition;  // key=value
  int32_t bucket = 0;
  std::optional<int32_t> leader;
  std::vector<int32_t> without;
  bool accept_loss = false;
};

struct ElectedBucket {
  model::TableBucket id;
  model::PhysicalTablePath path;
  bool has_lake = false;  // now or earlier
  bool has_primary_key = false;
};

Result<ElectedBucket> find_bucket(const Arguments& arguments, Session& session) {
  const auto table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  ElectedBucket bucket{{table.table_id, std::nullopt, model::BucketId(arguments.bucket)},
                       {table.path, std::nullopt},
                       table.options.lake_format.has_value(),
                       table.has_primary_key()};
  // The coordinator's error would be retried until the timeout.
  const auto among = [&](int32_t count) -> Result<ElectedBucket> {
    if (arguments.bucket >= 0 && arguments.bucket < count) return bucket;
    return make_error(ErrorCode::kInvalidConfig, "{} has no bucket {}; expected 0 to {}", table.path,
                      arguments.bucket, count - 1);
  };
  if (!table.is_partitioned() && arguments.partition.empty()) return among(table.bucket_count);
  const auto spec = STROM_TRY(parse_partition(arguments.partition));
  // The historical partition is listed only on request.
  const bool historical = arguments.partition.size() == 1 &&
                          arguments.partition[0].ends_with(fmt::format("={}", model::kHistoricalPartition));
  auto found = STROM_TRY(session.ask([&](Admin& admin, Deadline until) {
    return historical ? admin.list_all_partitions(table.path, until)
                      : admin.list_partitions(table.path, spec, until);
  }));
  if (historical)
    std::erase_if(found, [](const auto& one) { return one.partition.name() != model::kHistoricalPartition; });
  if (found.size() != 1) {
    return make_error(
        ErrorCode::kPartitionNotExists,
        "{} partitions of {} match; select one with --partition key=value for each partition key",
        found.size(), table.path);
  }
  bucket.id.partition = found[0].id;
  bucket.path.partition = found[0].partition.name();
  return among(found[0].bucket_count.value_or(table.bucket_count));
}

// Waits while the leader recovers up to the lake's end, and fails if it cannot. A new election would start
// the recovery again, so a slow one is no failure.
async::Task<Status> await_lake_recovery(client::Connection& connection, ElectedBucket bucket,
                                        Deadline until) {
  constexpr async::Duration kProbeInterval = std::chrono::milliseconds(100);
  Admin admin(connection);
  while (true) {
    const Status probed = co_await admin.probe_bucket(bucket.path, bucket.id.bucket, until);
    if (probed.cause() == Cause::kRepairFailed) co_return probed;
    if (probed.cause() != Cause::kRepairing) co_return Status();
    if (co_await connection.pause(kProbeInterval, until)) continue;
    fmt::print(stderr, "warning: the bucket {}; follow it with `strom cluster health`\n",
               model::kLakeRecoveryRuns);
    co_return Status();
  }
}

// Counts the recorded rows that the new leader's log lacks, once that log is open.
async::Task<Result<int64_t>> count_lost_rows(client::Connection& connection, ElectedBucket bucket,
                                             client::Election election, Deadline until) {
  constexpr async::Duration kRetryInterval = std::chrono::milliseconds(100);
  const auto offset = [&](client::LeaderOffset which) {
    return client::leader_offset(connection, bucket.path, bucket.id.bucket, which, until);
  };
  auto end = co_await offset(client::LeaderOffset::kEpochStart);
  while (!end.ok() && co_await connection.pause(kRetryInterval, until))
    end = co_await offset(client::LeaderOffset::kEpochStart);
  if (!end.ok()) co_return end.error();
  const model::Offset recorded_end = *election.recorded_end;
  const int64_t newest = std::max<int64_t>(recorded_end - *end, 0);
  if (bucket.has_primary_key) co_return newest;  // the KV store has the older rows
  // A remote log that cannot be read is reported by its own check.
  const auto start = co_await offset(client::LeaderOffset::kLogStart);
  if (!start.ok()) co_return newest;
  co_return newest + std::max<int64_t>(std::min(*start, recorded_end) - election.recorded_start, 0);
}

void report_remote_loss(const client::AcceptedRemoteLoss& loss, Report& report) {
  if (!loss.unchecked_reason.empty())
    fmt::print(stderr, "warning: the remote log was not checked: {}\n", loss.unchecked_reason);
  if (loss.ranges.empty()) return;
  report.fact("log_start", loss.ranges.back().last.value + 1);
  report.begin_list("given_up", {"first_offset", "last_offset", "count", "state"});
  for (const client::GivenUpRange& range : loss.ranges) {
    report.entry({range.first.value, range.last.value, range.last - range.first + 1,
                  range.is_intact ? "intact" : "lost"});
  }
  report.end_list();
}

Status elect_without_servers(const Arguments& arguments, Session& session) {
  const std::vector<model::ServerId> servers(arguments.without.begin(), arguments.without.end());
  const client::Elections held = STROM_TRY(session.run(
      [&](Deadline until) { return client::elect_without(session.connection(), servers, until); }));
  Report report(arguments.output, stdout);
  report.fact("elected_buckets", held.elected_buckets);
  report.fact("waiting_buckets", held.waiting_buckets);
  report.finish();
  if (held.waiting_buckets == 0) return {};
  return make_error(ErrorCode::kIneligibleReplica,
                    "some elections still wait; `strom cluster health` says for what");
}

Status elect(const Arguments& arguments, Session& session) {
  if (!arguments.without.empty()) return elect_without_servers(arguments, session);
  const ElectedBucket bucket = STROM_TRY(find_bucket(arguments, session));
  client::ElectLeader options{.accept_loss = arguments.accept_loss};
  if (arguments.leader) options.leader = model::ServerId(*arguments.leader);
  const auto election = session.run(
      [&](Deadline until) { return client::elect(session.connection(), bucket.id, options, until); });
  if (bucket.has_lake && (election.ok() || election.code() == ErrorCode::kIneligibleReplica))
    STROM_TRY(session.run(
        [&](Deadline until) { return await_lake_recovery(session.connection(), bucket, until); }));
  if (!election.ok()) return election.error();
  const model::ServerId leader = election->leader;
  std::optional<int64_t> lost_rows;
  if (election->recorded_end) {
    const auto counted = session.run(
        [&](Deadline until) { return count_lost_rows(session.connection(), bucket, *election, until); });
    if (counted.ok()) lost_rows = *counted;
    if (!counted.ok())
      fmt::print(stderr, "warning: failed to count the lost rows: {}\n", counted.error().message);
  }
  Result<client::AcceptedRemoteLoss> loss = client::AcceptedRemoteLoss();
  if (arguments.accept_loss) {
    loss = session.run([&](Deadline until) {
      return client::accept_remote_loss(session.connection(), bucket.id, leader, until);
    });
  }
  // Servers of an earlier version do not check the remote log.
  if (!loss.ok() && loss.code() != ErrorCode::kUnsupportedVersion) {
    return in_context(loss.error(), "server {} is elected, but its remote log is not repaired yet", leader);
  }
  Report report(arguments.output, stdout);
  report.fact("leader", leader.value);
  if (lost_rows) {
    for (const client::GivenUpRange& range : loss.ok() ? loss->ranges : std::vector<client::GivenUpRange>())
      *lost_rows += bucket.has_primary_key ? 0 : range.last - range.first + 1;
    report.fact("lost_rows", *lost_rows);
    report.fact("lost_rows_bound", election->recorded_exactly ? "exact" : "at least");
  }
  if (loss.ok()) report_remote_loss(*loss, report);
  report.finish();
  return {};
}

}  // namespace

std::pair<CLI::App*, Command> add_elect_command(CLI::App& cluster) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = cluster.add_subcommand(
      "elect", "Elect a leader for a bucket whose in-sync replicas are offline or have lost rows.");
  add_table_argument(*command, arguments->table);
  command->add_option("BUCKET", arguments->bucket, "Bucket ID.")->required()->check(CLI::NonNegativeNumber);
  add_repeated(*command, "--partition", arguments->partition,
               "Partition of the bucket: key=value for each partition key.");
  command
      ->add_option("--leader", arguments->leader,
                   "Server ID of the new leader. Default: the most up-to-date live replica.")
      ->check(CLI::NonNegativeNumber);
  command->add_flag("--accept-loss", arguments->accept_loss,
                    "Allow unclean leader election: acknowledged rows that the new leader lacks are lost. "
                    "Also moves the start of the log past offsets that remote storage has lost.");
  command
      ->add_option(
          "--without", arguments->without,
          "In place of TABLE and BUCKET: comma-separated IDs of servers that elections stop waiting for, "
          "as after a restore. Rows that only they have are lost.")
      ->delimiter(',')
      ->check(CLI::NonNegativeNumber)
      ->needs("--accept-loss")
      ->excludes("TABLE", "--partition", "--leader")
      ->each([command](const std::string&) {
        for (const char* name : {"TABLE", "BUCKET"}) command->get_option(name)->required(false);
      });
  add_server_options(*command, arguments->server);
  add_output_option(*command, arguments->output);
  return with_session(command, arguments, elect);
}

}  // namespace strom::app
