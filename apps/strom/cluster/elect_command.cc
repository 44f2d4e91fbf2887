// strom cluster elect: a leader for a bucket that gets none by itself, since all in-sync replicas are gone or
// have lost rows.
#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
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
  bool accept_loss = false;
};

Result<model::TableBucket> find_bucket(const Arguments& arguments, Session& session) {
  const auto table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  model::TableBucket bucket{table.table_id, std::nullopt, model::BucketId(arguments.bucket)};
  // The coordinator's error would be retried until the timeout.
  const auto among = [&](int32_t count) -> Result<model::TableBucket> {
    if (arguments.bucket >= 0 && arguments.bucket < count) return bucket;
    return make_error(ErrorCode::kInvalidConfig, "{} has no bucket {}; expected 0 to {}", table.path,
                      arguments.bucket, count - 1);
  };
  if (!table.is_partitioned() && arguments.partition.empty()) return among(table.bucket_count);
  const auto spec = STROM_TRY(parse_partition(arguments.partition));
  const auto found = STROM_TRY(session.ask(
      [&](Admin& admin, Deadline until) { return admin.list_partitions(table.path, spec, until); }));
  if (found.size() != 1) {
    return make_error(
        ErrorCode::kPartitionNotExists,
        "{} partitions of {} match; select one with --partition key=value for each partition key",
        found.size(), table.path);
  }
  bucket.partition = found[0].id;
  return among(found[0].bucket_count.value_or(table.bucket_count));
}

Status elect(const Arguments& arguments, Session& session) {
  const model::TableBucket bucket = STROM_TRY(find_bucket(arguments, session));
  client::ElectLeader options{.accept_loss = arguments.accept_loss};
  if (arguments.leader) options.leader = model::ServerId(*arguments.leader);
  const auto leader = STROM_TRY(
      session.ask([&](Admin& admin, Deadline until) { return admin.elect_leader(bucket, options, until); }));
  Report report(arguments.output, stdout);
  report.fact("leader", leader.value);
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
  command
      ->add_option("--partition", arguments->partition,
                   "Partition of the bucket: key=value for each partition key.")
      ->allow_extra_args(false);
  command
      ->add_option("--leader", arguments->leader,
                   "Server ID of the new leader. Default: the most up-to-date live replica.")
      ->check(CLI::NonNegativeNumber);
  command->add_flag("--accept-loss", arguments->accept_loss,
                    "Allow unclean leader election: acknowledged rows that the new leader lacks are lost.");
  add_server_options(*command, arguments->server);
  add_output_option(*command, arguments->output);
  return with_session(command, arguments, elect);
}

}  // namespace strom::app
