// strom lake repair: prints what a lake table lacks, and with --yes writes it.
#include "cli/admin/lake_commands.h"
#include "cli/file_access.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/session.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/bucket_plan.h"
#include "tier/repair/repair.h"

namespace strom::app {

namespace {

constexpr size_t kListedRepairItems = 20;

struct RepairArguments {
  ServerArguments server;
  LakeArguments lake;
  std::string table;
  Output output = Output::kTable;
  bool yes = false;
  tier::RepairOptions options;
};

void add_repair_list(std::string& text, std::string_view heading, const std::vector<std::string>& items) {
  if (!items.empty()) text += fmt::format("{}\n", heading);
  for (size_t i = 0; i < std::min(items.size(), kListedRepairItems); ++i)
    text += fmt::format("  - {}\n", items[i]);
  if (items.size() > kListedRepairItems)
    text += fmt::format("  - and {} more\n", items.size() - kListedRepairItems);
}

std::string counted_rows(int64_t rows) { return fmt::format("{} row{}", rows, rows == 1 ? "" : "s"); }

std::vector<std::string> repair_steps(const tier::RepairPlan& plan, const model::TableInfo& table) {
  std::vector<std::string> steps;
  if (plan.relocates)
    steps.emplace_back("rewrite the paths in its metadata and delete files, then compare the rows");
  if (plan.creates_table) steps.emplace_back("create the lake table");
  if (plan.restores_columns)
    steps.emplace_back(
        "restore the lake table's columns with the values that its files have, then compare the rows");
  if (plan.lacks_later_columns)
    steps.emplace_back(
        "stop there, so that you can repeat the column changes that were made since the backup");
  if (plan.rebuilds) steps.emplace_back("write all rows again; columns that other engines added become null");
  if (!plan.differences) return steps;
  const tier::Differences& found = *plan.differences;
  steps.push_back(fmt::format("tier {} from the servers", counted_rows(found.from_servers)));
  if (found.from_snapshot > 0)
    steps.push_back(fmt::format("copy {} from the registered snapshot", counted_rows(found.from_snapshot)));
  if (found.deleted > 0)
    steps.push_back(fmt::format("delete {} that the servers no longer have", counted_rows(found.deleted)));
  if (found.lake_only > 0)
    steps.push_back(fmt::format("keep {} that only the lake has", counted_rows(found.lake_only)));
  for (const std::string& partition : found.missing_partitions)
    steps.push_back(fmt::format("create partition {}, and continue it at the lake's end", partition));
  for (const tier::SourceBucket& bucket : found.restarted) {
    steps.push_back(
        fmt::format("restart the log of {} at offset {}{}; its earlier rows are then read from the lake",
                    tier::describe(bucket), found.offsets.at(bucket.id),
                    table.has_primary_key() ? ", with the lake's rows as its state" : ""));
  }
  return steps;
}

std::string repair_plan_text(const tier::RepairPlan& plan, const model::TableInfo& table) {
  std::string text;
  if (!plan.is_needed()) {
    text = fmt::format("{} needs no repair: the lake has every row that was tiered\n", table.path);
  } else {
    text = fmt::format("{}: {}\n", table.path,
                       !plan.problem.empty()   ? plan.problem
                       : plan.rebuilds         ? "a rebuild was requested"
                       : plan.bad_rows.empty() ? "the lake and the servers have different rows"
                                               : "some rows cannot be tiered");
    add_repair_list(text, "Plan:", repair_steps(plan, table));
  }
  if (!plan.differences) return text;
  add_repair_list(text, "Lost:", plan.differences->losses);
  add_repair_list(text, "Set aside:", plan.bad_rows);
  if (plan.differences->restores_removed) {
    text +=
        "Warning: this may restore rows that DELETE, TRUNCATE or a purge removed from the lake; run those "
        "statements again afterwards\n";
  }
  if (plan.differences->stay_deleted == 0) return text;
  return text +
         fmt::format(
             "Left out: {} that expired, another engine deleted or a repair set aside; see --rebuild\n",
             counted_rows(plan.differences->stay_deleted));
}

Json repair_plan_json(const tier::RepairPlan& plan, const model::TableInfo& table) {
  Json json{{"table", table.path.to_string()},
            {"needed", plan.is_needed()},
            {"problem", plan.problem.empty() ? Json() : Json(plan.problem)},
            {"steps", plan.is_needed() ? repair_steps(plan, table) : std::vector<std::string>()},
            {"set_aside", plan.bad_rows},
            {"shared", plan.is_shared},
            {"snapshot", Json()}};
  if (!plan.differences) return json;
  const tier::Differences& found = *plan.differences;
  json["rows"] = {{"from_servers", found.from_servers},
                  {"from_snapshot", found.from_snapshot},
                  {"deleted", found.deleted},
                  {"lake_only", found.lake_only},
                  {"left_out", found.stay_deleted}};
  json["lost"] = found.losses;
  json["restores_deleted_rows"] = found.restores_removed;
  return json;
}

// The coordinator looks at once, so that health is green and retention resumes when the command ends.
Result<std::string> conclude_repair(Session& session, const model::TableInfo& table) {
  if (!table.options.lake_enabled)
    return fmt::format("Its lake is disabled; set {}=true to resume tiering.\n", model::kLakeEnabledKey);
  client::LakeClient lake(session.connection());
  STROM_TRY(
      session.run([&](async::Deadline until) { return lake.verify(table.path, table.table_id, until); }));
  STROM_TRY(session.run([&](async::Deadline until) { return lake.request_sync(table.path, until); }));
  return std::string();
}

Status say_of_repair(const RepairArguments& arguments, const std::string& text) {
  return arguments.output == Output::kJson ? Status() : write_out(stdout, text);
}

// Prints the plan. With --yes, it first takes the steps that must precede the comparison of the rows.
Result<tier::RepairPlan> plan_repair(tier::LakeRepair& repair, const RepairArguments& arguments,
                                     const model::TableInfo& table, bool& has_relocated) {
  tier::RepairPlan plan = STROM_TRY(repair.plan());
  STROM_TRY(say_of_repair(arguments, repair_plan_text(plan, table)));
  if (arguments.yes && plan.relocates) {
    STROM_TRY(repair.relocate());
    has_relocated = true;
    plan = STROM_TRY(repair.plan());
    STROM_TRY(
        say_of_repair(arguments, fmt::format("relocated {}\n{}", table.path, repair_plan_text(plan, table))));
  }
  if (!arguments.yes || !plan.restores_columns) return plan;
  STROM_TRY(repair.restore_columns());
  if (plan.lacks_later_columns) {
    return make_error(
        ErrorCode::kInvalidTable,
        "the lake table has columns of a later schema. Repeat the column changes since the backup "
        "with `strom table alter {}`, or their values are not restored. Then repair again",
        table.path);
  }
  const std::string problem = plan.problem;
  plan = STROM_TRY(repair.plan());
  if (plan.restores_columns) return Error{ErrorCode::kInvalidTable, plan.problem};
  if (plan.problem.empty()) plan.problem = problem;
  STROM_TRY(say_of_repair(arguments, repair_plan_text(plan, table)));
  return plan;
}

Status settle_sharing(tier::LakeRepair& repair, const RepairArguments& arguments,
                      const model::TableInfo& table, tier::RepairPlan& plan) {
  if (!plan.is_shared) return {};
  if (!arguments.yes || !arguments.options.take_over) {
    return say_of_repair(
        arguments,
        "This cluster was restored from a copy, and the original may still use this lake table. If "
        "the original will never run again, add --take-over --yes.\n");
  }
  STROM_TRY(repair.take_over());
  plan.is_shared = false;
  return say_of_repair(arguments,
                       fmt::format("took over the lake table of {} from the original cluster\n", table.path));
}

Status run_repair(const RepairArguments& arguments, Session& session) {
  const model::TableInfo table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  tier::RepairOptions options = arguments.options;
  options.will_run = arguments.yes;
  options.timeout = STROM_TRY(parse_timeout(arguments.server));
  if (options.match_servers && !table.has_primary_key())
    return make_error(ErrorCode::kInvalidConfig, "--match-servers needs a primary-key table");
  if (options.aside_directory.empty()) options.aside_directory = fmt::format("{}.aside", table.path);
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 2});
  tier::Warehouse warehouse = STROM_TRY(tier::open_warehouse(runtime, session.connection(), table,
                                                             STROM_TRY(load_lake_options(arguments.lake))));
  if (arguments.yes) warn_of_ownership({warehouse.location});
  const auto say = [&](const std::string& text) { return say_of_repair(arguments, text); };
  std::optional<tier::LakeRepair> repair(std::in_place, runtime, session.connection(), warehouse, table,
                                         options);
  bool has_relocated = false;
  tier::RepairPlan plan = STROM_TRY(plan_repair(*repair, arguments, table, has_relocated));
  STROM_TRY(settle_sharing(*repair, arguments, table, plan));
  Json json = repair_plan_json(plan, table);
  json["relocated"] = has_relocated;
  const bool is_refused = plan.loses_rows() && !options.accept_loss;
  if (plan.is_needed() && !arguments.yes) {
    STROM_TRY(say(fmt::format("Nothing was changed. Add --yes{} to carry this out.\n",
                              is_refused ? " --accept-loss" : "")));
  } else if (plan.is_needed() && !is_refused) {
    const int64_t snapshot = STROM_TRY(repair->run());
    repair.reset();
    json["snapshot"] = snapshot;
    if (!plan.bad_rows.empty()) STROM_TRY(say(fmt::format("Saved them in {}\n", options.aside_directory)));
    STROM_TRY(say(fmt::format("repaired {}: snapshot {} is registered\n{}", table.path, snapshot,
                              STROM_TRY(conclude_repair(session, table)))));
  } else if (has_relocated && !is_refused) {
    repair.reset();
    STROM_TRY(say(STROM_TRY(conclude_repair(session, table))));
  }
  if (arguments.output == Output::kJson) STROM_TRY(print_json(json));
  if (!arguments.yes || !is_refused) return {};
  return Error{ErrorCode::kInvalidConfig,
               "the repair would give up rows, so nothing was changed; restore them, or add --accept-loss"};
}

}  // namespace

Command add_repair_command(CLI::App& app) {
  auto arguments = std::make_shared<RepairArguments>();
  CLI::App* group =
      app.add_subcommand("lake", "Repair lake tables and list their snapshots.")->require_subcommand(1);
  CLI::App* command = group->add_subcommand("repair", kLakeRepairDescription);
  add_table_argument(*command, arguments->table);
  tier::RepairOptions& options = arguments->options;
  command->add_flag("--yes", arguments->yes, "Carry the plan out.");
  command->add_flag("--accept-loss", options.accept_loss,
                    "Go on without the rows that the plan lists as lost or set aside.");
  command->add_flag(
      "--rebuild", options.rebuild,
      "Write all rows again, also those of corrupt files and those that another engine changed.");
  command->add_flag("--take-over", options.take_over,
                    "Adopt a lake table of a dropped table or of a cluster that is gone, with its rows.");
  command->add_flag("--match-servers", options.match_servers,
                    "Of a primary-key table, delete the lake's rows whose keys the servers do not have.");
  command
      ->add_option("--aside", options.aside_directory,
                   "Where to save rows that cannot be tiered. Defaults to DATABASE.TABLE.aside.")
      ->type_name("DIRECTORY");
  add_server_options(*command, arguments->server);
  add_lake_options(*command, arguments->lake);
  add_output_option(*command, arguments->output);
  return choose({with_session(command, arguments, run_repair), add_lake_snapshots_command(*group)});
}

}  // namespace strom::app
