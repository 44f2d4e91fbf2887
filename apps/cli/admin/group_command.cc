// strom group: list, info, reset, delete.
#include <fmt/ranges.h>

#include "base/display_text.h"
#include "cli/admin/group_reset.h"
#include "cli/commands.h"
#include "cli/output/report.h"
#include "client/groups.h"

namespace strom::app {

using async::Deadline;

namespace {

template <class T>
Json json_or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

Json json_or_null(const std::optional<model::Offset>& offset) {
  return offset ? Json(offset->value) : Json();
}

Status list_consumer_groups(const GroupArguments& arguments, Session& session) {
  const auto groups = STROM_TRY(
      session.run([&](Deadline until) { return client::list_groups(session.connection(), until); }));
  Report report(arguments.output, stdout);
  report.begin_list("groups", {"group", "state", "type", "members", "tables", "lag", "last_commit"});
  for (const client::GroupInfo& group : groups) {
    report.entry({Json(group.id), Json(group.state), Json(group.protocol_type), Json(group.member_count),
                  Json(group.tables.size()), json_or_null(group.lag()), json_of(group.last_commit)});
  }
  report.end_list();
  report.finish();
  return {};
}

void report_group_offsets(const client::GroupInfo& group, Report& report) {
  report.begin_list("offsets", {"table", "partition", "bucket", "offset", "log_start", "log_end", "lag",
                                "committed", "member"});
  for (const client::GroupTable& table : group.tables) {
    for (const client::GroupOffset& offset : table.offsets) {
      report.entry({Json(table.path.to_string()), json_or_null(offset.partition),
                    Json(offset.bucket.bucket.value), Json(offset.offset.value),
                    json_or_null(offset.log_start), json_or_null(offset.log_end), json_or_null(offset.lag),
                    json_of(offset.committed), json_or_null(offset.member)});
    }
  }
  report.end_list();
}

void report_group_members(const client::GroupInfo& group, Report& report) {
  report.begin_list("members", {"member", "instance", "client", "host", "assignment"});
  for (const client::GroupMemberInfo& member : group.members) {
    std::vector<std::string> topics;
    topics.reserve(member.assignment.size());
    for (const auto& [topic, partitions] : member.assignment)
      topics.push_back(fmt::format("{}:{}", topic, fmt::join(partitions, ",")));
    report.entry({Json(member.id), json_or_null(member.instance_id), Json(member.client_id),
                  Json(member.host), Json(fmt::format("{}", fmt::join(topics, " ")))});
  }
  report.end_list();
}

// Only a group whose offsets a mirror has copied has these facts.
void report_group_copies(const client::GroupInfo& group, Report& report) {
  for (const bool moved : {false, true}) {
    std::vector<std::string> topics;
    for (const client::GroupTable& table : group.tables) {
      if (table.moved == moved) topics.push_back(table.topic);
    }
    if (!topics.empty())
      report.fact(moved ? "moved_in" : "copied_in", fmt::format("{}", fmt::join(topics, ",")));
  }
}

Status show_consumer_group(const GroupArguments& arguments, Session& session) {
  const auto group = STROM_TRY(session.run(
      [&](Deadline until) { return client::describe_group(session.connection(), arguments.group, until); }));
  if (!group) return group_not_found(arguments.group);
  Report report(arguments.output, stdout);
  // Clients choose these names, and a terminal must not interpret them.
  const auto shown = [&](const std::string& name) {
    return arguments.output == Output::kJson ? name : printable(name);
  };
  report.fact("group", shown(group->id));
  report.fact("state", group->state);
  report.fact("type", shown(group->protocol_type));
  report.fact("protocol", shown(group->protocol));
  report.fact("generation", group->generation);
  report.fact("coordinator", group->coordinator.value);
  report.fact("lag", json_or_null(group->lag()));
  report.fact("group_protocol", group->group_protocol);
  report.fact("open_transactions", group->open_transactions);
  report_group_copies(*group, report);
  report_group_offsets(*group, report);
  report_group_members(*group, report);
  report.finish();
  for (const client::GroupTable& table : group->tables) {
    if (table.out_of_range.value_or(0) == 0) continue;
    fmt::print(stderr,
               "warning: {} committed offsets in {} are outside the log, so records were deleted unread or "
               "the log was restored; use `strom group reset`\n",
               *table.out_of_range, table.path);
  }
  return {};
}

Status delete_consumer_group(const GroupArguments& arguments, Session& session) {
  const auto missing = [&] { return arguments.if_exists ? Status() : group_not_found(arguments.group); };
  if (arguments.tables.empty()) {
    const bool found = STROM_TRY(session.run([&](Deadline until) {
      return client::delete_group(session.connection(), arguments.group, std::nullopt, until);
    }));
    return found ? Status() : missing();
  }
  std::map<model::TableId, model::TablePath> tables;
  for (const std::string& name : arguments.tables) {
    const model::TablePath path = STROM_TRY(parse_table(name));
    tables.emplace(STROM_TRY(table_of(session, path)).table_id, path);
  }
  for (const auto& table : tables) {
    const client::GroupDeletion deletion = STROM_TRY(session.run([&](Deadline until) {
      return client::delete_group_offsets(session.connection(), arguments.group, table.first, until);
    }));
    if (!deletion.found) return missing();
    if (deletion.offsets == 0) {
      fmt::print(stderr, "note: nothing to delete: group {} has no offsets in {}\n",
                 printable(arguments.group), table.second);
    }
  }
  return {};
}

CLI::App* add_group_subcommand(CLI::App& parent, const std::string& name, std::string description,
                               GroupArguments& arguments) {
  CLI::App* command = parent.add_subcommand(name, std::move(description));
  if (name != "list") command->add_option("GROUP", arguments.group, "ID of the consumer group.")->required();
  if (name == "info") command->alias("describe");
  if (name != "delete") add_output_option(*command, arguments.output);
  add_server_options(*command, arguments.server);
  return command;
}

void add_group_reset_options(CLI::App& command, GroupArguments& arguments) {
  command
      .add_option("--to", arguments.to,
                  "New position: earliest, latest, an offset (applied to each bucket; -N is N records before "
                  "its end), or a commit time such as 2024-02-29T13:45:07Z or -1h.")
      ->option_text("POSITION")
      ->required();
  add_repeated(command, "--table", arguments.tables,
               "Table whose offsets are set; may be repeated. Default: all tables in which the group has "
               "offsets. The table of topic NAME is kafka.NAME.");
  add_repeated(command, "--partition", arguments.partition,
               "Reset only partitions that match key=value; may be repeated.");
  add_repeated(command, "--bucket", arguments.buckets,
               "ID of a bucket (a Kafka partition) to reset; may be repeated. Default: all buckets.");
  command.add_flag("--dry-run", arguments.dry_run, "Print the new offsets without committing them.");
}

}  // namespace

Command add_group_command(CLI::App& app) {
  auto arguments = std::make_shared<GroupArguments>();
  CLI::App* group = app.add_subcommand("group", "List, inspect, reset and delete consumer groups.");
  group->require_subcommand(1);
  CLI::App* list_app =
      add_group_subcommand(*group, "list", "List consumer groups with their lag.", *arguments);
  CLI::App* info_app =
      add_group_subcommand(*group, "info", "Show a group's offsets, lag and members.", *arguments);
  CLI::App* reset_app = add_group_subcommand(
      *group, "reset", "Set the committed offsets of a group that has no members.", *arguments);
  add_group_reset_options(*reset_app, *arguments);
  CLI::App* delete_app = add_group_subcommand(
      *group, "delete", "Delete a group that has no members, with its offsets.", *arguments);
  add_repeated(*delete_app, "--table", arguments->tables,
               "Delete only the group's offsets in this table; may be repeated.");
  delete_app->add_flag("--if-exists", arguments->if_exists, "Succeed if the group does not exist.");
  return choose({with_session(list_app, arguments, list_consumer_groups),
                 with_session(info_app, arguments, show_consumer_group),
                 with_session(reset_app, arguments, reset_group),
                 with_session(delete_app, arguments, delete_consumer_group)});
}

}  // namespace strom::app
