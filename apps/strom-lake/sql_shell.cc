#include "sql_shell.h"

#include <atomic>
#include <clocale>
#include <csignal>

#include <arrow/record_batch.h>
#include <editline/readline.h>

#include "batch_sink.h"

namespace strom::app {

namespace {

constexpr std::string_view kShellHelp =
    R"(Statements end with a semicolon. Ctrl-C cancels one; Ctrl-D or `exit` quits.
  SHOW DATABASES;   SHOW TABLES;   SHOW ALL TABLES;   DESCRIBE name;
  SELECT * FROM database.name LIMIT 10;
)";

std::atomic<query::SqlEngine*> shell_engine = nullptr;
volatile std::sig_atomic_t shell_interrupted = 0;

void interrupt_shell(int) {
  shell_interrupted = 1;
  if (query::SqlEngine* engine = shell_engine) engine->interrupt();
}

// The plan is text with line breaks, which a table cell would lose.
Status print_plan(query::SqlResult& result) {
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      const format::Value plan = columnar::value_at(*batch->columns().back(), row);
      if (const auto* text = plan.get_if<std::string>()) STROM_TRY(write_out(stdout, *text + '\n'));
    }
  }
  return {};
}

// Returns the number of rows printed, or nullopt for a statement without a result.
Result<std::optional<int64_t>> run_statement(query::SqlEngine& engine, const std::string& statement,
                                             RowOutput output, bool may_print) {
  using Kind = query::SqlResult::Kind;
  query::SqlResult result = STROM_TRY(engine.execute(statement));
  if (result.kind == Kind::kPlan && output == RowOutput::kTable) STROM_TRY(print_plan(result));
  if (result.kind == Kind::kNothing || (result.kind == Kind::kPlan && output == RowOutput::kTable) ||
      !may_print) {
    while (STROM_TRY(result.rows()) != nullptr) {
    }
    return std::optional<int64_t>();
  }
  const auto sink = STROM_TRY(open_batch_sink(output, result.schema, result.types));
  int64_t rows = 0;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    STROM_TRY(sink->write(*batch));
    rows += batch->num_rows();
  }
  STROM_TRY(sink->finish());
  return std::optional(rows);
}

void run_interactively(query::SqlEngine& engine, const std::vector<std::string>& statements,
                       RowOutput output) {
  for (const std::string& statement : statements) {
    const auto begin = std::chrono::steady_clock::now();
    const auto rows = run_statement(engine, statement, output, true);
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
    if (!rows.ok()) {
      fmt::print(stderr, "{}\n", rows.error().message);
      return;
    }
    if (*rows) fmt::print(stderr, "({} row{}, {:.3f} s)\n", **rows, **rows == 1 ? "" : "s", took.count());
  }
}

std::optional<std::string> read_line(const char* prompt) {
  const std::unique_ptr<char, decltype(&std::free)> line(readline(prompt), std::free);
  return line != nullptr ? std::optional<std::string>(line.get()) : std::nullopt;
}

bool is_binary(RowOutput output) {
  return output == RowOutput::kArrow || output == RowOutput::kArrowStream || output == RowOutput::kParquet;
}

}  // namespace

Status run_sql_script(query::SqlEngine& engine, const std::string& text, RowOutput output) {
  const std::vector<std::string> statements = STROM_TRY(engine.split(text)).statements;
  for (const std::string& statement : statements) {
    STROM_TRY(
        run_statement(engine, statement, output, !is_binary(output) || &statement == &statements.back()));
  }
  return {};
}

Status run_sql_shell(query::SqlEngine& engine, RowOutput output) {
  if (is_binary(output)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the shell prints table, csv or json; pass the query as an argument");
  }
  std::setlocale(LC_CTYPE, "");
  shell_engine = &engine;
  struct sigaction action{};
  action.sa_handler = interrupt_shell;
  fmt::print(stderr, "Statements end with a semicolon. Type `help` for help.\n");
  std::string pending;
  while (true) {
    shell_interrupted = 0;
    action.sa_flags = 0;  // Ctrl-C ends the wait for a line
    sigaction(SIGINT, &action, nullptr);
    const std::optional<std::string> line = read_line(pending.empty() ? "strom> " : "  ...> ");
    action.sa_flags = SA_RESTART;
    sigaction(SIGINT, &action, nullptr);
    if (!line) fmt::print(stderr, "\n");
    if (shell_interrupted != 0) pending.clear();
    if (!line && shell_interrupted != 0) continue;
    const std::string word = line ? line->substr(0, line->find_last_not_of("; ") + 1) : "";
    if (!line || (pending.empty() && (word == "exit" || word == "quit" || word == "\\q"))) break;
    if (pending.empty() && word == "help") {
      fmt::print(stderr, "{}", kShellHelp);
      continue;
    }
    pending += *line + '\n';
    const auto script = engine.split(pending);
    if (script.ok() && !script->terminated) continue;
    pending.pop_back();
    if (!pending.empty()) add_history(pending.c_str());
    pending.clear();
    if (!script.ok()) fmt::print(stderr, "{}\n", script.error().message);
    if (script.ok()) run_interactively(engine, script->statements, output);
  }
  shell_engine = nullptr;
  return {};
}

}  // namespace strom::app
