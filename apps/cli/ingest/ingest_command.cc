#include "cli/ingest/ingest_command.h"

#include "base/display_text.h"
#include "base/quantity.h"
#include "cli/ingest/pipeline_flags.h"
#include "cli/ingest/pipeline_output.h"
#include "cli/ingest/pipeline_promote.h"
#include "cli/ingest/pipeline_sync.h"
#include "cli/ingest/pipeline_verify.h"
#include "client/ingest.h"
#include "model/mirror_report.h"

namespace strom::app {

using async::Deadline;
using model::PipelineAction;

namespace {

struct IngestArguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::string name;
  PipelineFlags flags;
  std::vector<std::string> tables;
  std::vector<std::string> groups;
  std::string max_wait;
  std::string position;
  std::string check_timeout = "5 min";
  bool full_speed = false;
  bool dry_run = false;
  bool force = false;
  bool all = false;
  bool accept_late = false;
  bool if_exists = false;
  bool if_not_exists = false;
};

Result<std::vector<model::PipelineStatus>> all_pipelines(Session& session) {
  return session.run([&](Deadline until) { return client::list_pipelines(session.connection(), until); });
}

Result<model::PipelineStatus> named_pipeline(const IngestArguments& arguments, Session& session) {
  return session.run(
      [&](Deadline until) { return client::pipeline_status(session.connection(), arguments.name, until); });
}

Result<bool> has_nothing_to_do(const IngestArguments& arguments, Session& session) {
  if (!arguments.if_exists && !arguments.if_not_exists) return false;
  const auto named = [&](const model::PipelineStatus& status) {
    return status.pipeline.name == arguments.name;
  };
  const auto pipelines = STROM_TRY(all_pipelines(session));
  const auto found = std::ranges::find_if(pipelines, named);
  if (found == pipelines.end()) return arguments.if_exists;
  STROM_TRY(check_has_exclusions(arguments.flags.rules, found->pipeline));
  return arguments.if_not_exists;
}

Result<Millis> parse_check_timeout(const std::string& text) {
  Result<Millis> timeout = parse_duration(text);
  if (timeout.ok() && *timeout >= std::chrono::seconds(1) && *timeout <= model::kMaxSourceCheckTimeout)
    return timeout;
  return make_error(ErrorCode::kInvalidConfig,
                    "invalid --check-timeout '{}': expected a duration from 1 s to {}", excerpt(text),
                    format_duration(model::kMaxSourceCheckTimeout));
}

Status change_pipeline(PipelineAction action, const IngestArguments& arguments) {
  model::PipelineChange change{.action = action,
                               .pipeline = {.name = arguments.name, .database = arguments.name},
                               .tables = arguments.tables,
                               .force = arguments.force || !arguments.flags.rules.removed.empty(),
                               .dry_run = arguments.dry_run,
                               .check_timeout = STROM_TRY(parse_check_timeout(arguments.check_timeout))};
  if (action == PipelineAction::kCreate)
    change.pipeline = STROM_TRY(apply_pipeline_flags(arguments.flags, change.pipeline));
  const auto session = STROM_TRY(open_session(arguments.server));
  if (STROM_TRY(has_nothing_to_do(arguments, *session)))
    return arguments.output == Output::kJson ? print_change(change, {}, arguments.output) : Status();
  if (action == PipelineAction::kAlter) {
    const model::PipelineStatus current = STROM_TRY(named_pipeline(arguments, *session));
    change.pipeline = STROM_TRY(apply_pipeline_flags(arguments.flags, current.pipeline));
  } else if (action == PipelineAction::kCreate) {
    // Without a coordinator, this fails within --timeout. A missing permission is left to the request itself.
    if (const auto found = all_pipelines(*session); !found.ok() && client::may_pass(found.code()))
      return found.error();
  }
  const bool checks = action == PipelineAction::kCreate || action == PipelineAction::kAlter;
  const auto result = STROM_TRY(session->run([&](Deadline until) {
    return checks ? send_checked_change(*session, change, until)
                  : client::alter_pipeline(session->connection(), change, until);
  }));
  return print_change(change, result, arguments.output);
}

// run_command() shortens long errors, but a source check lists statements that the user must run.
int run_with_long_error(const CLI::App& command, const std::function<Status()>& work) {
  std::string further_lines;
  const int exit_status = run_command(command, [&]() -> Status {
    Status changed = work();
    const size_t end = changed.ok() ? std::string::npos : changed.error().message.find('\n');
    if (end == std::string::npos) return changed;
    further_lines = changed.error().message.substr(end + 1);
    return Error{changed.code(), changed.error().message.substr(0, end)};
  });
  if (!further_lines.empty()) fmt::print(stderr, "{}\n", printable(further_lines, "\n"));
  return exit_status;
}

Status show_pipelines(const IngestArguments& arguments, Session& session) {
  return print_pipelines(STROM_TRY(all_pipelines(session)), arguments.output);
}

Status show_pipeline(const IngestArguments& arguments, Session& session) {
  if (arguments.name.empty()) return show_pipelines(arguments, session);
  return print_pipeline(STROM_TRY(named_pipeline(arguments, session)), arguments.output);
}

Result<SyncLimits> wait_limits(const IngestArguments& arguments) {
  SyncLimits limits{STROM_TRY(parse_timeout(arguments.server)), std::nullopt};
  if (!arguments.max_wait.empty()) {
    const auto total = parse_duration(arguments.max_wait);
    if (!total.ok()) return in_context(total.error(), "--max-wait");
    limits.total = *total;
  }
  return limits;
}

Status verify_tables(const IngestArguments& arguments, Session& session) {
  const SyncLimits limits = STROM_TRY(wait_limits(arguments));
  const model::PipelineChange request{.action = PipelineAction::kVerify,
                                      .pipeline = {.name = arguments.name},
                                      .tables = arguments.tables,
                                      .full_speed = arguments.full_speed};
  return verify_pipeline(session, request, limits, arguments.output);
}

Status wait_for_pipeline(const IngestArguments& arguments, Session& session) {
  const SyncLimits limits = STROM_TRY(wait_limits(arguments));
  const model::PipelineStatus status = STROM_TRY(await_pipeline(
      session, arguments.name,
      {.targets = arguments.tables, .groups = arguments.groups, .position = arguments.position}, limits));
  if (arguments.output == Output::kJson) return print_pipeline(status, arguments.output);
  bool may_differ = false;
  for (const model::IngestTableReport& table : status.report.tables) {
    const auto is_it = [&table](const std::string& name) {
      return name == table.table || name == table.source;
    };
    if (std::ranges::count(table.notes, model::kClientWroteNote) == 0 ||
        (!arguments.tables.empty() && std::ranges::none_of(arguments.tables, is_it)))
      continue;
    may_differ = true;
    fmt::print(
        stderr,
        "warning: table {0} may differ from its source, because a client has written to it; compare them "
        "with `strom ingest verify {1} {2}`, or undo the writes with `strom ingest resync {1} {2}`\n",
        status.pipeline.target_path(table.table), arguments.name, table.table);
  }
  const size_t tables = status.report.tables.size();
  const model::Pipeline& pipeline = status.pipeline;
  std::vector<std::string> named = arguments.tables;
  for (const std::string& group : arguments.groups) named.push_back("group " + group);
  const std::string all = fmt::format(
      "{} {}{}{}", tables, pipeline.mirrors() && pipeline.reads_topics() ? "topic" : "table",
      tables == 1 ? "" : "s", pipeline.database.empty() ? "" : " in database " + pipeline.database);
  const std::string state = !arguments.position.empty() ? "has reached " + printable(arguments.position)
                            : may_differ                ? "has applied all changes"
                                                        : "is in sync";
  fmt::print("pipeline {} {}: {}\n", arguments.name, state,
             named.empty() ? all : printable(fmt::format("{}", fmt::join(named, ", "))));
  for (const model::SourceWarning& warning : status.report.warnings) {
    if ((warning.urgent && (warning.code == "withheld_column" || pipeline.mirrors())) ||
        warning.code.starts_with("group_") || warning.code == "schema_skipped" ||
        warning.code == "withheld_table")
      fmt::print(stderr, "warning: {}\n  {}\n", printable(warning.message), printable(warning.remedy));
  }
  if (const int64_t bad = status.total(&model::IngestTableReport::dead_letters); bad > 0)
    fmt::print(stderr, "warning: records in dead-letter tables: {}; see `strom ingest status {}`\n", bad,
               arguments.name);
  for (const model::IngestTableReport& table : status.report.tables) {
    if ((table.source_gone && !table.mirror->promotion) || table.differs())
      fmt::print(stderr, "warning: {}\n", status.reader_warning(table));
  }
  return {};
}

Status promote_pipeline(const IngestArguments& arguments) {
  if (arguments.all != arguments.tables.empty())
    return make_error(ErrorCode::kInvalidConfig, "expected either the topics or tables to promote, or --all");
  const SyncLimits limits = STROM_TRY(wait_limits(arguments));
  const auto session = STROM_TRY(open_session(arguments.server));
  const model::PromotionRequest request{.pipeline = arguments.name,
                                        .targets = arguments.tables,
                                        .all = arguments.all,
                                        .force = arguments.force,
                                        .accept_late = arguments.accept_late};
  return promote_targets(*session, request, limits, arguments.output);
}

void add_sync_flags(CLI::App& sync, IngestArguments& arguments) {
  sync.add_option("TARGET", arguments.tables,
                  "Topics or tables to wait for. Default: all, unless --group is given.");
  sync.add_option("--group", arguments.groups,
                  "A consumer group to wait for, with its topics. May be repeated.")
      ->allow_extra_args(false);
  sync.add_option("--position", arguments.position,
                  "Wait only until queries see this commit of the source database: an LSN, a GTID set, or a "
                  "binlog's FILE:OFFSET.")
      ->excludes("TARGET", "--group");
}

Command add_promote_flags(CLI::App* promote, const std::shared_ptr<IngestArguments>& arguments) {
  promote->add_option("TARGET", arguments->tables, "Topics or tables, by their source or target names.");
  promote->add_flag("--all", arguments->all, "Promote every target of the mirror.");
  CLI::Option* force = promote->add_flag(
      "--force", arguments->force,
      "Fail over without the source. What was not mirrored yet is left out, and its offsets are used again.");
  promote
      ->add_flag(
          "--accept-late", arguments->accept_late,
          "Promote nothing, and stop reporting the records that the source has got since the promotion.")
      ->excludes(force);
  promote->add_option(
      "--max-wait", arguments->max_wait,
      "Time to wait even while the source is written or unreachable, such as 10min. Default: 5min, and "
      "only for the mirror to catch up.");
  return [=] { return run_with_long_error(*promote, [&] { return promote_pipeline(*arguments); }); };
}

}  // namespace

Command add_ingest_command(CLI::App& app) {
  auto arguments = std::make_shared<IngestArguments>();
  CLI::App* ingest = app.add_subcommand("ingest", "Mirror a database or Kafka topics into tables.");
  ingest->require_subcommand(1);
  std::vector<std::pair<CLI::App*, Command>> commands;
  const auto add = [&](const std::string& name, const char* description) {
    CLI::App* command = ingest->add_subcommand(name, description);
    if (name != "list")
      command->add_option("NAME", arguments->name, "Name of the pipeline.")->required(name != "status");
    add_output_option(*command, arguments->output);
    add_server_options(*command, arguments->server);
    return command;
  };
  const auto add_change = [&](PipelineAction action, const char* name, const char* description) {
    CLI::App* command = add(name, description);
    commands.emplace_back(command, [=] {
      return run_with_long_error(*command, [&] { return change_pipeline(action, *arguments); });
    });
    return command;
  };
  CLI::App* create =
      add_change(PipelineAction::kCreate, "create", "Check a source, and start a pipeline from it.");
  commands.push_back(
      with_session(add("list", "List the pipelines with their state and lag."), arguments, show_pipelines));
  commands.push_back(with_session(add("status", "Show a pipeline's tables, progress and errors."), arguments,
                                  show_pipeline));
  CLI::App* sync = add("sync", "Wait until the source's present state has arrived.");
  add_sync_flags(*sync, *arguments);
  CLI::App* verify = add("verify", "Compare tables with their source database, and fail if they differ.");
  verify->add_option("TABLE", arguments->tables, "Source or target tables. Default: all tables.");
  verify->add_flag("--full-speed", arguments->full_speed,
                   "Query the source without the pauses of --repair-load.");
  commands.push_back(with_session(verify, arguments, verify_tables));
  for (CLI::App* command : {sync, verify}) {
    command->add_option("--max-wait", arguments->max_wait,
                        "Time after which the command fails, such as 10min. Default: no limit.");
  }
  commands.push_back(with_session(sync, arguments, wait_for_pipeline));
  CLI::App* promote =
      add("promote", "End the mirroring of topics or tables, so that clients can write them.");
  commands.emplace_back(promote, add_promote_flags(promote, arguments));
  CLI::App* alter =
      add_change(PipelineAction::kAlter, "alter", "Change a pipeline's source, tables or settings.");
  for (CLI::App* command : {create, alter}) {
    add_pipeline_flags(*command, arguments->flags, arguments->server.login);
    command->add_flag("--dry-run", arguments->dry_run,
                      "Check the source and print the plan per table, without changing anything.");
    command->add_option("--check-timeout", arguments->check_timeout,
                        "Time after which the check of the source fails. Default: 5min.");
  }
  create->add_flag("--if-not-exists", arguments->if_not_exists, "Succeed if a pipeline has this name.");
  add_change(PipelineAction::kPause, "pause",
             "Stop a pipeline's worker. The source must keep its log meanwhile.");
  add_change(PipelineAction::kResume, "resume", "Continue a paused pipeline, and retry its stopped tables.")
      ->add_flag("--force", arguments->force,
                 "After a restore, take the replication slot from the original cluster.");
  add_change(PipelineAction::kResync, "resync",
             "Make tables equal to their source, deleting the rows and columns that it lacks. A database's "
             "tables are repaired in place, and a topic is read again. A mirror's target is dropped and "
             "copied again.")
      ->add_option("TABLE", arguments->tables, "Source or target tables. Default: all tables.");
  CLI::App* drop = add_change(PipelineAction::kDrop, "drop",
                              "Remove a pipeline and its replication slot. Its tables remain.");
  drop->add_flag("--force", arguments->force,
                 "Drop the pipeline even if its slot cannot be removed, or targets are not promoted.");
  drop->add_flag("--if-exists", arguments->if_exists, "Succeed if the pipeline does not exist.");
  return choose(std::move(commands));
}

}  // namespace strom::app
