// strom cluster rebalance: replicas and leaders are spread over the tablet servers, and how far that is.
#include <algorithm>
#include <ranges>
#include <thread>

#include "admin/rebalance.h"
#include "base/contains.h"
#include "cli/admin/health_report.h"
#include "cli/choice.h"
#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "strom/commands.h"
#include "text/abridged_list.h"
#include "text/progress.h"

namespace strom::app {

using async::Deadline;
using client::Admin;
using client::RebalanceGoal;
using client::RebalanceProgress;
using model::RebalanceStatus;

namespace {

constexpr std::chrono::milliseconds kPause{500};  // between two looks at how far it is

enum class Action { kStart, kStatus, kCancel };

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  Action action = Action::kStart;
  std::vector<RebalanceGoal> goals;
  bool follow = false;
  bool show_buckets = false;
};

size_t count(const RebalanceProgress& progress, RebalanceStatus status) {
  const auto statuses = std::views::values(progress.moves);
  return static_cast<size_t>(std::ranges::count(statuses, status));
}

void print_moves(const RebalanceProgress& progress, Report& report) {
  report.begin_list("moves", {"table_id", "partition_id", "bucket", "status", "old_leader", "new_leader",
                              "old_replicas", "new_replicas"});
  for (const auto& [bucket, move] : progress.rebalance.moves) {
    report.entry({bucket.table.value, bucket.partition ? Json(bucket.partition->value) : Json(),
                  bucket.bucket.value, to_string(progress.moves.at(bucket)), json_of(move.old_leader),
                  json_of(move.new_leader), json_of(move.old_replicas), json_of(move.new_replicas)});
  }
  report.end_list();
}

void print(const Arguments& arguments, const RebalanceProgress& progress) {
  Report report(arguments.output, stdout);
  report.fact("id", progress.rebalance.id);
  report.fact("status", to_string(progress.rebalance.status));
  report.fact("buckets", progress.moves.size());
  report.fact("moved", count(progress, RebalanceStatus::kCompleted));
  report.fact("failed", count(progress, RebalanceStatus::kFailed));
  if (arguments.show_buckets) print_moves(progress, report);
  report.finish();
}

Result<RebalanceProgress> look(Session& session) {
  auto found = STROM_TRY(session.ask(&Admin::rebalance));
  if (found) return *std::move(found);
  return make_error(ErrorCode::kNoRebalanceInProgress, "this cluster was never rebalanced");
}

Result<RebalanceProgress> wait_for_end(Session& session) {
  text::Progress progress("moved", "buckets");
  while (true) {
    RebalanceProgress now = STROM_TRY(look(session));
    if (!now.rebalance.is_running()) return now;
    const size_t moved = count(now, RebalanceStatus::kCompleted);
    progress.show(moved,
                  static_cast<double>(moved) / static_cast<double>(std::max<size_t>(now.moves.size(), 1)));
    std::this_thread::sleep_for(kPause);
  }
}

Result<std::string> start(const Arguments& arguments, Session& session) {
  return session.ask(
      [&](Admin& client, Deadline until) { return admin::start_rebalance(client, arguments.goals, until); });
}

Result<std::string> cancel(Session& session) {
  return session.ask(
      [](Admin& client, Deadline until) { return admin::cancel_rebalance(client, std::nullopt, until); });
}

// Of one that was waited for.
Status check_all_moved(const RebalanceProgress& progress) {
  const size_t left = progress.moves.size() - count(progress, RebalanceStatus::kCompleted);
  if (left == 0) return {};
  return make_error(ErrorCode::kRebalanceFailure,
                    "{}; {} of {} buckets were not moved: list them with `strom cluster rebalance status "
                    "--buckets`, and retry with `strom cluster rebalance`",
                    to_string(progress.rebalance.status), left, progress.moves.size());
}

// A completed rebalance has moved what it planned, which may be less than a decommissioning needs.
Status check_drained(Session& session) {
  auto cluster = cluster_overview(session);
  if (cluster.code() == ErrorCode::kUnsupportedVersion) return {};
  const client::ClusterOverview overview = STROM_TRY(std::move(cluster));
  if (!overview.counts) {
    return make_error(ErrorCode::kLeaderNotAvailable,
                      "failed to check for replicas on tagged servers: there is no active coordinator");
  }
  std::vector<std::string> undrained;
  for (const client::ClusterMember& server : overview.tablet_servers) {
    if (server.tag == model::to_string(model::ServerTag::kPermanentOffline) && server.replicas > 0)
      undrained.push_back(fmt::format("server {} holds {}", server.id, server.replicas));
  }
  if (undrained.empty()) return {};
  return make_error(
      ErrorCode::kRebalanceFailure,
      "servers tagged permanent-offline still hold replicas ({}); do not remove them. Check that "
      "all buckets have a leader and that enough untagged servers remain for each table's "
      "replication factor, then rebalance with the goal `replicas`",
      text::abridged_list(undrained));
}

Status rebalance(const Arguments& arguments, Session& session) {
  if (arguments.action == Action::kStart) STROM_TRY(start(arguments, session));
  if (arguments.action == Action::kCancel) STROM_TRY(cancel(session));
  const bool follow = arguments.follow && arguments.action != Action::kCancel;
  const RebalanceProgress now = STROM_TRY(follow ? wait_for_end(session) : look(session));
  print(arguments, now);
  if (!follow) return {};
  STROM_TRY(check_all_moved(now));
  Status drained = check_drained(session);
  const bool moves_replicas = arguments.goals.empty() || contains(arguments.goals, RebalanceGoal::kReplicas);
  if (drained.ok() || moves_replicas) return drained;
  fmt::print(stderr, "warning: {}\n", drained.error().message);
  return {};
}

template <class T>
void add_choice(CLI::Option* option, const std::vector<std::pair<std::string, T>>& words,
                const std::string& text) {
  option->transform(choice_of(words))->option_text(text);
}

}  // namespace

std::pair<CLI::App*, Command> add_rebalance_command(CLI::App& cluster) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = cluster.add_subcommand(
      "rebalance", "Start, monitor or cancel a rebalance of replicas and leaders across the tablet servers.");
  add_choice<Action>(command->add_option("ACTION", arguments->action, "Rebalance action. Default: start."),
                     {{"start", Action::kStart}, {"status", Action::kStatus}, {"cancel", Action::kCancel}},
                     "start|status|cancel");
  CLI::Option* goals =
      command->add_option("--goal", arguments->goals,
                          "Comma-separated list of goals in priority order: equal replica counts, equal "
                          "leader counts, or rack-aware placement. Default: replicas,leaders.");
  add_choice<RebalanceGoal>(goals->delimiter(',')->allow_extra_args(false),
                            {{"replicas", RebalanceGoal::kReplicas},
                             {"leaders", RebalanceGoal::kLeaders},
                             {"racks", RebalanceGoal::kRacks}},
                            "replicas|leaders|racks");
  command->add_flag(
      "--follow", arguments->follow,
      "Wait for the rebalance to finish; fail if a bucket was not moved, or if it leaves replicas on a "
      "server tagged permanent-offline.");
  command->add_flag("--buckets", arguments->show_buckets,
                    "List each bucket with its replicas before and after the rebalance.");
  add_server_options(*command, arguments->server);
  add_output_option(*command, arguments->output);
  return with_session(command, arguments, rebalance);
}

}  // namespace strom::app
