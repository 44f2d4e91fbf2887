#include "cli/admin/undo_command.h"

#include <fmt/format.h>

#include "admin/replacement_notices.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"
#include "client/refill.h"
#include "client/retry.h"

namespace strom::app {

namespace {

struct UndoArguments {
  ServerArguments server;
  std::string name;
  std::optional<int64_t> id;
  bool accept_loss = false;
  bool list = false;
  Output output = Output::kTable;
};

Json replacement_json(const client::Replacement& replacement) {
  const auto number = [](std::optional<int64_t> value) { return value ? Json(*value) : Json(); };
  return {{"id", replacement.id.value().value},
          {"kind", replacement.kind},
          {"undoes", replacement.undoes ? Json(replacement.undoes->value) : Json()},
          {"time", json_of(replacement.time)},
          {"deadline", json_of(replacement.deadline)},
          {"obstacle", replacement.obstacle.empty() ? Json() : Json(replacement.obstacle)},
          {"incomplete", replacement.incomplete},
          {"removed_partitions", replacement.removed_partitions},
          {"added_partitions", replacement.added_partitions},
          {"running", replacement.is_running},
          {"rows", number(replacement.rows)},
          {"local_bytes", number(replacement.local_bytes)}};
}

Status print_replacements(Output output, const std::vector<client::Replacement>& replacements) {
  if (output == Output::kJson) {
    Json entries = Json::array();
    for (const client::Replacement& one : replacements) entries.push_back(replacement_json(one));
    return print_json(entries);
  }
  TextTable text({"id", "time", "deadline", "change", "undo"});
  for (const client::Replacement& one : replacements) {
    const std::string possible = one.incomplete ? "with --accept-loss" : "yes";
    text.add({fmt::format("{}", one.id.value()), time_text(one.time), time_text(one.deadline),
              admin::replacement_summary(one) + (one.is_running ? " (running)" : ""),
              one.obstacle.empty() ? possible : "no: " + one.obstacle});
  }
  return write_out(stdout, text.take({true, false, false, false, false}));
}

// The deadline's duration applies to each stall.
async::Task<Result<client::RefillReport>> await_undo(client::Connection& connection, client::Replacement undo,
                                                     async::Deadline until) {
  const async::Duration patience = until.at - connection.loop().now();
  client::Refill refill(connection, STROM_CO_TRY(co_await client::Admin(connection).table(undo.path, until)),
                        undo);
  const auto finished = co_await refill.finish(patience, until.stop);
  const auto left =
      co_await refill.leave(async::Deadline::after(connection.loop(), std::chrono::seconds(10)));
  if (left.ok() && left->step >= client::RefillReport::Step::kFilled) co_return left;
  if (!left.ok() && !client::may_pass(left.code())) co_return left;
  co_return reword(
      finished.error(),
      "{0}; the servers go on with the undo, which `strom table undo {1} --list` shows as running",
      finished.error().message, undo.path);
}

Status run_table_undo(const UndoArguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.name));
  const auto replacements = STROM_TRY(session.run(
      [&](async::Deadline until) { return client::list_replacements(session.connection(), path, until); }));
  if (arguments.list) return print_replacements(arguments.output, replacements);
  if (!arguments.id && replacements.empty()) {
    return make_error(ErrorCode::kInvalidTable,
                      "table {} has nothing to undo; dropped partitions and replaced rows are kept for "
                      "strom.drop.keep-time",
                      path);
  }
  const auto id = arguments.id ? model::ReplacementId(*arguments.id) : replacements.front().id.value();
  client::Undone undone = STROM_TRY(session.run([&](async::Deadline until) {
    return client::undo_replacement(session.connection(), path, id, arguments.accept_loss, until);
  }));
  if (undone.undo && undone.undo->is_running) {
    const client::RefillReport report = STROM_TRY(session.run(
        [&](async::Deadline until) { return await_undo(session.connection(), *undone.undo, until); }));
    undone.undo = report.record;
    if (report.step == client::RefillReport::Step::kFilled)
      fmt::print(stderr, "note: {}\n", admin::pending_lake_notice(path, report.error));
  }
  fmt::print(stderr, "{}\n",
             undone.undo ? admin::replacement_notice(*undone.undo) : fmt::format("undid replacement {}", id));
  if (undone.may_lack_rows)
    fmt::print(stderr, "note: table {} may lack rows that were acknowledged before their removal\n", path);
  if (undone.needs_rebalance)
    fmt::print(stderr,
               "note: the replication factor of {} has changed since; run `strom cluster rebalance`\n", path);
  if (undone.leaderless_buckets > 0) {
    fmt::print(
        stderr,
        "note: table {0} has leaderless buckets ({1}) until their servers have opened them; see `strom table "
        "info {0} --buckets`\n",
        path, undone.leaderless_buckets);
  }
  return {};
}

}  // namespace

std::pair<CLI::App*, Command> add_undo_command(CLI::App& group) {
  auto arguments = std::make_shared<UndoArguments>();
  CLI::App* command = group.add_subcommand("undo",
                                           "Bring back the rows that an overwrite, a truncation, CREATE OR "
                                           "REPLACE, a dropped partition or an ALTER has removed.");
  add_table_argument(*command, arguments->name);
  CLI::Option* list =
      command->add_flag("--list", arguments->list, "List what can be undone, and until when.");
  command
      ->add_option(
          "--id", arguments->id,
          "ID of the change, from `strom table undo --list`. Default: the latest, which may be an undo.")
      ->check(CLI::NonNegativeNumber)
      ->excludes(list);
  command->add_flag("--accept-loss", arguments->accept_loss, "Undo even if acknowledged rows may be missing.")
      ->excludes(list);
  add_output_option(*command, arguments->output);
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, run_table_undo);
}

}  // namespace strom::app
