// strom acl: list, grant, revoke.
#include <set>

#include "admin/acl_checks.h"
#include "base/display_text.h"
#include "base/options_value.h"
#include "cli/commands.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"
#include "cli/session.h"

namespace strom::app {

using client::Admin;

namespace {

struct AclArguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::optional<std::string> principal;
  std::vector<std::string> operations;
  bool cluster = false;
  std::optional<std::string> database;
  std::optional<std::string> table;
  std::optional<std::string> group;
  std::optional<std::string> transactional_id;
  bool kafka_cluster = false;
  std::optional<std::string> topic;
  std::optional<std::string> topic_prefix;
  std::optional<std::string> group_prefix;
  std::optional<std::string> transactional_id_prefix;
  std::optional<std::string> host;
  bool if_exists = false;
};

std::optional<auth::Resource> acl_resource(const AclArguments& arguments) {
  std::optional<auth::Resource> resource;
  if (arguments.cluster) resource = auth::Resource::cluster();
  if (arguments.database) resource = auth::Resource::database(*arguments.database);
  if (arguments.group) resource = auth::Resource::group(*arguments.group);
  if (arguments.transactional_id) resource = auth::Resource::transactional_id(*arguments.transactional_id);
  if (arguments.kafka_cluster) resource = auth::Resource::kafka_cluster();
  if (arguments.topic) resource = auth::Resource::topic(*arguments.topic);
  if (arguments.topic_prefix)
    resource = auth::Resource{auth::ResourceType::kTopicPrefix, *arguments.topic_prefix};
  if (arguments.group_prefix)
    resource = auth::Resource{auth::ResourceType::kGroupPrefix, *arguments.group_prefix};
  if (arguments.transactional_id_prefix)
    resource = auth::Resource{auth::ResourceType::kTransactionalIdPrefix, *arguments.transactional_id_prefix};
  if (arguments.table) {
    // Not validated here, so that rules with names that Fluss accepted can be listed and revoked.
    const bool qualified = *arguments.table == auth::kWildcard || arguments.table->contains('.');
    resource = auth::Resource{auth::ResourceType::kTable, (qualified ? "" : "fluss.") + *arguments.table};
  }
  return resource;
}

// One per operation, or one for all operations.
Result<std::vector<auth::AclFilter>> acl_filters(const AclArguments& arguments) {
  auth::AclFilter filter{.host = arguments.host};
  if (arguments.principal) filter.principal = STROM_TRY(auth::Principal::parse(*arguments.principal));
  if (const auto resource = acl_resource(arguments)) {
    filter.resource_type = resource->type;
    filter.resource_name = resource->name;
  }
  std::vector<auth::AclFilter> filters;
  for (const std::string& operation : arguments.operations) {
    filter.operation = STROM_TRY(auth::parse_operation(operation));
    filters.push_back(filter);
  }
  if (filters.empty()) filters.push_back(filter);
  return filters;
}

Status print_acls(Output output, const std::vector<auth::Acl>& acls) {
  Json list = Json::array();
  TextTable table({"principal", "operation", "resource", "name", "host"});
  for (const auth::Acl& acl : acls) {
    const std::string operation(name_of(acl.operation));
    const std::string type(name_of(acl.resource.type));
    list.push_back({{"principal", acl.principal.to_string()},
                    {"operation", operation},
                    {"resource_type", type},
                    {"resource_name", acl.resource.name},
                    {"host", acl.host}});
    table.add({acl.principal.to_string(), operation, type, acl.resource.name, acl.host});
  }
  return output == Output::kJson ? print_json(list) : write_out(stdout, table.take());
}

Status list_acls(const AclArguments& arguments, Session& session) {
  const auto filters = STROM_TRY(acl_filters(arguments));
  std::set<auth::Acl> acls;
  for (const auth::AclFilter& filter : filters) {
    const auto found = STROM_TRY(session.ask(&Admin::list_acls, filter));
    acls.insert(found.begin(), found.end());
  }
  for (const auth::Acl& acl : acls) {
    if (acl.host == auth::kWildcard || auth::canonical_ip(acl.host)) continue;
    fmt::print(stderr,
               "warning: the rule of {} for host '{}' matches no client; expected an IP address or *\n",
               printable(acl.principal.to_string()), printable(acl.host));
  }
  return print_acls(arguments.output, {acls.begin(), acls.end()});
}

Status grant_acls(const AclArguments& arguments, Session& session) {
  const std::string host = arguments.host.value_or(std::string(auth::kWildcard));
  if (host != auth::kWildcard && !auth::canonical_ip(host)) {
    return make_error(ErrorCode::kInvalidConfig, "invalid --host '{}'; expected an IP address or *",
                      excerpt(host));
  }
  const auto filters = STROM_TRY(acl_filters(arguments));
  std::vector<auth::Acl> acls;
  for (const auth::AclFilter& filter : filters) {
    if (!filter.resource_type) {
      return make_error(ErrorCode::kInvalidConfig,
                        "no resource is named; specify --cluster, --database, --table, --group or another "
                        "resource of --help");
    }
    acls.push_back(
        {{*filter.resource_type, *filter.resource_name}, *filter.principal, host, *filter.operation});
    STROM_TRY(admin::check_rule_can_match(acls.back()));
  }
  return session.ask(&Admin::create_acls, acls);
}

Status revoke_acls(const AclArguments& arguments, Session& session) {
  const auto filters = STROM_TRY(acl_filters(arguments));
  if (!filters.front().principal && !filters.front().resource_type) {
    return make_error(ErrorCode::kInvalidConfig,
                      "this would revoke rules of every principal on every resource; specify --principal, "
                      "--cluster, --database, --table, --group or another resource of --help");
  }
  const auto dropped = STROM_TRY(session.ask(&Admin::drop_acls, filters));
  if (!dropped.empty() || arguments.if_exists) return print_acls(arguments.output, dropped);
  return make_error(
      ErrorCode::kInvalidConfig,
      "no ACL matches, so nothing was revoked; access may come from a broader rule, which `strom acl "
      "list` shows");
}

void add_acl_resource_options(CLI::App& command, AclArguments& arguments) {
  const std::vector<CLI::Option*> options = {
      command.add_flag("--cluster", arguments.cluster, "The cluster, with all databases, tables and groups."),
      command.add_option("--database", arguments.database,
                         "A database with all its tables, or * for all databases without their tables."),
      command.add_option("--table", arguments.table, "A table (database.table), or * for all tables."),
      command.add_option("--group", arguments.group, "A consumer group, or * for all groups."),
      command.add_option("--group-prefix", arguments.group_prefix,
                         "The consumer groups whose IDs start with this."),
      command.add_option("--topic", arguments.topic, "A topic, or * for all topics, for Kafka clients only."),
      command.add_option("--topic-prefix", arguments.topic_prefix,
                         "The topics whose names start with this, for Kafka clients only."),
      command.add_option("--transactional-id", arguments.transactional_id,
                         "A Kafka producer's transactional ID, or * for all of them."),
      command.add_option("--transactional-id-prefix", arguments.transactional_id_prefix,
                         "The transactional IDs that start with this."),
      command.add_flag("--kafka-cluster", arguments.kafka_cluster,
                       "Kafka's cluster resource, which covers no table, topic or group.")};
  for (size_t i = 0; i < options.size(); ++i) {
    for (size_t earlier = 0; earlier < i; ++earlier) options[i]->excludes(options[earlier]);
  }
}

CLI::App* add_acl_subcommand(CLI::App& group, const std::string& name, std::string help,
                             AclArguments& arguments) {
  CLI::App* command = group.add_subcommand(name, std::move(help));
  const bool grants = name == "grant";
  command->add_option("--principal", arguments.principal, "User name, TYPE:NAME, or * for every principal.")
      ->required(grants);
  command
      ->add_option(
          "--operation", arguments.operations,
          "Comma-separated list of read, write, describe, create, alter, drop, or all. Kafka's resources "
          "also take describe_configs, alter_configs, cluster_action, idempotent_write and two_phase_commit.")
      ->delimiter(',')
      ->required(grants);
  add_acl_resource_options(*command, arguments);
  command->add_option("--host", arguments.host, "IP address of the client; by default any.");
  if (!grants) add_output_option(*command, arguments.output);
  add_server_options(*command, arguments.server);
  return command;
}

}  // namespace

Command add_acl_command(CLI::App& app) {
  auto arguments = std::make_shared<AclArguments>();
  CLI::App* group = app.add_subcommand(
      "acl", "List, grant and revoke access to the cluster, databases, tables, topics and groups.");
  group->require_subcommand(1);
  CLI::App* list =
      add_acl_subcommand(*group, "list", "List the ACLs that match all given flags.", *arguments);
  CLI::App* grant =
      add_acl_subcommand(*group, "grant", "Allow a principal operations on a resource.", *arguments);
  CLI::App* revoke = add_acl_subcommand(
      *group, "revoke", "Drop the ACLs that match all given flags, and print them.", *arguments);
  revoke->add_flag("--if-exists", arguments->if_exists, "Succeed if no ACL matches.");
  return choose({with_session(list, arguments, list_acls), with_session(grant, arguments, grant_acls),
                 with_session(revoke, arguments, revoke_acls)});
}

}  // namespace strom::app
