#include "script_runner.h"

#include <algorithm>
#include <optional>

#include <unistd.h>

#include "base/display_text.h"
#include "terminal_signals.h"
#include "terminal_text.h"
#include "text/sql_cursor.h"

namespace strom::app {

namespace {

constexpr size_t kStatementHeadBytes = 4096;

bool may_write_rows(std::string_view statement) {
  const std::vector<text::Lexeme> words = text::shell_lexemes(statement.substr(0, kStatementHeadBytes));
  return !words.empty() && words.front().is_any_of("insert update delete truncate merge create copy with");
}

// An error's row count concerns its own statement, so the user must learn that earlier ones took effect.
Status with_place_in_script(const Error& error, std::string_view statement, size_t finished) {
  statement.remove_prefix(std::min(statement.find_first_not_of(" \t\r\n"), statement.size()));
  return reword(error, "{}\nStatement {} failed: {}\nThe statements before it have run, and are not undone.",
                error.message, finished + 1, excerpt(statement.substr(0, statement.find('\n')), 100));
}

}  // namespace

bool is_dot_command(std::string_view line) {
  return line.size() >= 2 && line[0] == '.' && line[1] >= 'a' && line[1] <= 'z';
}

ScriptRunner::ScriptRunner(sql::SqlEngine& engine, const ScriptOptions& options, bool interactive)
    : engine_(engine),
      interactive_(interactive),
      write_(options.write),
      display_{.output = options.output, .timer = interactive} {
  if (options.box_on_terminal && ::isatty(STDOUT_FILENO) == 1)
    display_.layout = DisplaySettings::Layout::kBox;
  use_utf8_locale();
}

Status ScriptRunner::run(const std::string& text) {
  const std::vector<Step> steps = STROM_TRY(split_steps(text));
  const auto last_statement =
      std::find_if_not(steps.rbegin(), steps.rend(), [](const Step& step) { return step.is_command; });
  size_t finished = 0;
  for (const Step& step : steps) {
    if (quit_) break;
    if (TerminalSignals::pending(SIGINT))
      return make_error(sql::kQueryInterrupted, "the remaining statements were cancelled");
    if (step.is_command) {
      STROM_TRY(run_command(step.text));
      continue;
    }
    const Status status = run_sql(step.text, !is_binary_output(display_.output) || &step == &*last_statement);
    if (!status.ok())
      return write_ && finished > 0 ? with_place_in_script(status.error(), step.text, finished) : status;
    ++finished;
  }
  return {};
}

// A line is a dot command only between statements. Anywhere else it is SQL, such as a chained function call.
Result<std::vector<ScriptRunner::Step>> ScriptRunner::split_steps(const std::string& text) {
  std::vector<Step> steps;
  size_t unsplit = 0;
  for (size_t begin = 0, end = 0; begin < text.size(); begin = end + 1) {
    end = std::min(text.find('\n', begin), text.size());
    std::string_view line = std::string_view(text).substr(begin, end - begin);
    line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
    if (!is_dot_command(line)) continue;
    sql::SqlScript before = STROM_TRY(engine_.split(text.substr(unsplit, begin - unsplit)));
    if (!before.terminated) continue;
    for (std::string& statement : before.statements) steps.push_back({.text = std::move(statement)});
    steps.push_back({.text = std::string(line), .is_command = true});
    unsplit = end;
  }
  sql::SqlScript rest = STROM_TRY(engine_.split(text.substr(unsplit)));
  for (std::string& statement : rest.statements) steps.push_back({.text = std::move(statement)});
  return steps;
}

Status ScriptRunner::run_sql(const std::string& statement, bool print) {
  // A signal ends a script at once, except that a write first reports how many rows were acknowledged.
  std::optional<TerminalSignals> signals;
  if (!interactive_ && write_ && may_write_rows(statement))
    signals.emplace(engine_, TerminalSignals::Mode::kScript);
  return run_statement(engine_, statement, display_, print);
}

}  // namespace strom::app
