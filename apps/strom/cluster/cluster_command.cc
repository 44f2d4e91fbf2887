// strom cluster: status, health, config; start and stop of one on this machine. Its other commands have files
// of their own.
#include <fmt/format.h>

#include "cli/admin/health_report.h"
#include "cli/output/listing.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "strom/backup/commands.h"
#include "strom/cluster/local_cluster.h"
#include "strom/commands.h"

namespace strom::app {

using client::Admin;

namespace {

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::vector<std::string> set;
  std::vector<std::string> unset;
  bool check = false;
};

Status status(const Arguments& arguments, Session& session) {
  return print_cluster_status(arguments.output, session);
}

Status health(const Arguments& arguments, Session& session) {
  const std::string colour = STROM_TRY(print_cluster_health(arguments.output, session));
  if (!arguments.check || colour == "green") return {};
  return make_error(ErrorCode::kUnknownServerError, "the cluster is {}, expected green", colour);
}

Status config(const Arguments& arguments, Session& session) {
  const auto changes = STROM_TRY(parse_changes(arguments.set, arguments.unset));
  if (!changes.empty()) return session.ask(&Admin::alter_options, changes);
  const auto options = STROM_TRY(session.ask(&Admin::options));
  Report report(arguments.output, stdout);
  report.begin_list("options", {"key", "value", "altered"});
  for (const client::ClusterOption& option : options)
    report.entry({option.key, option.value ? Json(*option.value) : Json(), option.altered});
  report.end_list();
  report.finish();
  return {};
}

CLI::App* add(CLI::App& group, std::string name, std::string what, Arguments& arguments) {
  CLI::App* command = group.add_subcommand(std::move(name), std::move(what));
  add_server_options(*command, arguments.server);
  add_output_option(*command, arguments.output);
  return command;
}

// A subcommand that runs on this machine and needs no server.
std::pair<CLI::App*, Command> add_local(CLI::App* command, std::shared_ptr<LocalCluster> cluster,
                                        Status (*work)(const LocalCluster&)) {
  command
      ->add_option("DIRECTORY", cluster->directory,
                   "Directory for the cluster's data, configuration and logs.")
      ->required();
  return {command, [=] {
            const Status done = work(*cluster);
            if (done.ok()) return 0;
            fmt::print(stderr, "strom cluster {}: {}\n", command->get_name(), done.error().message);
            return 1;
          }};
}

void add_local_store_options(CLI::App& start, LocalCluster& cluster) {
  start
      .add_option("--metadata", cluster.metadata,
                  "Metadata store of a new cluster. Default: etcd, or zookeeper if a zookeeper.* option is "
                  "set or etcd is not installed.")
      ->check(CLI::IsMember({"etcd", "zookeeper"}));
  start.add_flag("--metadata-only", cluster.metadata_only,
                 "Start only the metadata store, for a restore, an export or an import.");
}

}  // namespace

Command add_cluster_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* group =
      app.add_subcommand("cluster", "Inspect and administer a cluster, or run a local one for testing.");
  group->require_subcommand(1);
  CLI::App* status_app =
      add(*group, "status", "List the servers of the cluster, missing ones included.", *arguments);
  CLI::App* health_app = add(
      *group, "health", "Show the cluster's health, with the reasons and the affected buckets.", *arguments);
  health_app->add_flag("--check", arguments->check, "Exit with status 1 unless the cluster is green.");
  CLI::App* config_app =
      add(*group, "config",
          "Show configured options, or change the dynamic configuration with --set and --unset.", *arguments);
  add_repeated(*config_app, "--set", arguments->set,
               "Set a dynamic option (key=value) on all servers; may be repeated.");
  add_repeated(
      *config_app, "--unset", arguments->unset,
      "Remove a dynamic option by key, so that each server uses its own configuration; may be repeated.");

  auto cluster = std::make_shared<LocalCluster>();
  CLI::App* start_app =
      group->add_subcommand("start",
                            "Start a local cluster: tablet servers, a coordinator and "
                            "a metadata store. In a running one, restart those that have exited.");
  start_app->add_option("SERVERS", cluster->tablet_servers, "Number of tablet servers.")
      ->required()
      ->check(CLI::Range(1, 100));
  start_app
      ->add_option(
          "--port", cluster->port,
          "Coordinator port. The tablet servers and the metadata store use the following ports. Default: "
          "that of the previous start, or 9123.")
      ->check(CLI::Range(1, 65535));
  add_repeated(*start_app, "-D", cluster->options,
               "Set an option (key=value) on all servers, for later starts too; may be repeated.");
  start_app
      ->add_option("--config", cluster->config,
                   "File with options for all servers, one `key: value` per line. Use it for passwords.")
      ->check(CLI::ExistingFile);
  start_app->add_flag("--secure", cluster->secure,
                      "Enable TLS, logins and ACLs, with generated certificates and passwords. The directory "
                      "then stays secured.");
  add_local_store_options(*start_app, *cluster);
  CLI::App* stop_app = group->add_subcommand("stop", "Stop a local cluster and keep its data.");
  return choose({with_session(status_app, arguments, status), with_session(health_app, arguments, health),
                 with_session(config_app, arguments, config), add_rebalance_command(*group),
                 add_tag_command(*group), add_elect_command(*group), add_drill_command(*group),
                 add_restore_command(*group), add_local(start_app, cluster, start_cluster),
                 add_local(stop_app, cluster, stop_cluster)});
}

}  // namespace strom::app
