// strom statement: list, cancel.
#include "admin/statement_cancel.h"
#include "base/display_text.h"
#include "cli/commands.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "client/statements.h"

namespace strom::app {

using async::Deadline;

namespace {

struct StatementArguments {
  ServerArguments server;
  Output output = Output::kTable;
  int32_t id = 0;
  bool all = false;
  bool end_session = false;
};

Status list_sql_statements(const StatementArguments& arguments, Session& session) {
  const auto list = STROM_TRY(session.run(
      [&](Deadline until) { return client::list_statements(session.connection(), arguments.all, until); }));
  for (const std::string& warning : list.warnings) fmt::print(stderr, "warning: {}\n", printable(warning));
  const bool is_json = arguments.output == Output::kJson;
  const auto text = [is_json](const std::string& value) {
    return value.empty() ? Json() : Json(is_json ? value : printable(value));
  };
  std::vector<std::string> columns{"id", "user", "state", "age_ms", "interface", "server", "client", "sql"};
  if (is_json) columns.insert(columns.end(), {"database", "application", "started"});
  Report report(arguments.output, stdout);
  report.begin_list("statements", columns);
  for (const client::StatementInfo& one : list.statements) {
    std::vector<Json> cells{Json(one.id),          text(one.user),      text(one.state),
                            Json(one.age.count()), text(one.interface), text(one.server.to_string()),
                            text(one.client),      text(one.sql)};
    const Json started = one.start_ms == 0 ? Json() : json_of(model::Timestamp(one.start_ms));
    if (is_json) cells.insert(cells.end(), {text(one.database), text(one.application), started});
    report.entry(std::move(cells));
  }
  report.end_list();
  report.finish();
  return {};
}

Status cancel_sql_statement(const StatementArguments& arguments, Session& session) {
  const std::optional<std::string> idle = STROM_TRY(session.run([&](Deadline until) {
    return admin::cancel_statement(session.connection(), arguments.id, arguments.end_session, until);
  }));
  if (idle) fmt::print(stderr, "warning: {}; add --end-session to close it\n", *idle);
  if (arguments.output == Output::kJson) return print_json({{"id", arguments.id}, {"cancelled", !idle}});
  if (!idle)
    fmt::print("{} {}\n", arguments.end_session ? "ended session" : "cancelled statement", arguments.id);
  return {};
}

}  // namespace

Command add_statement_command(CLI::App& app) {
  auto arguments = std::make_shared<StatementArguments>();
  CLI::App* parent = app.add_subcommand(
      "statement", "List and cancel the SQL statements of the PostgreSQL port and the HTTP API.");
  parent->require_subcommand(1);
  CLI::App* list_app = parent->add_subcommand(
      "list", "List running and queued statements, and sessions in a transaction, oldest first.");
  list_app->add_flag("--all", arguments->all, "Also list idle sessions, with their last statement.");
  CLI::App* cancel_app = parent->add_subcommand(
      "cancel", "Cancel a statement. That of another user needs ALTER on the cluster.");
  cancel_app->add_option("ID", arguments->id, "ID of the statement, from `strom statement list`.")
      ->required();
  cancel_app->add_flag("--end-session", arguments->end_session,
                       "Also close the statement's PostgreSQL connection, even if it is idle.");
  for (CLI::App* command : {list_app, cancel_app}) {
    add_output_option(*command, arguments->output);
    add_server_options(*command, arguments->server);
  }
  return choose({with_session(list_app, arguments, list_sql_statements),
                 with_session(cancel_app, arguments, cancel_sql_statement)});
}

}  // namespace strom::app
