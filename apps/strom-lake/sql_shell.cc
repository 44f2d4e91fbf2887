#include "sql_shell.h"

#include "base/display_text.h"
#include "shell/catalog_names.h"
#include "shell/history_file.h"
#include "shell/line_editor.h"
#include "shell/script_runner.h"
#include "shell/terminal_signals.h"

namespace strom::app {

namespace {

constexpr size_t kLongestShellError = 8192;

void print_shell_error(std::string_view prefix, const Error& error) {
  fmt::print(stderr, "{}{}\n", prefix, excerpt(error.message, kLongestShellError, "\n\t"));
}

// Returns the dot command that the input is or stands for, or an empty string if the input is SQL.
std::string_view shell_command(std::string_view input) {
  input = input.substr(0, input.find_last_not_of("; \t\n") + 1);
  input.remove_prefix(std::min(input.find_first_not_of(" \t"), input.size()));
  if (input == "exit" || input == "quit" || input == "\\q") return ".quit";
  if (input == "help") return ".help";
  return is_dot_command(input) ? input : "";
}

class SqlShell {
 public:
  SqlShell(sql::SqlEngine& engine, const ScriptOptions& options)
      : engine_(engine), runner_(engine, options, true) {}

  void run() {
    const TerminalSignals signals(engine_, TerminalSignals::Mode::kShell);
    LineEditor editor({.is_complete = std::bind_front(&SqlShell::is_complete, this),
                       .complete = std::bind_front(&SqlShell::complete, this)});
    fmt::print(stderr, "Statements end with a semicolon. Type .help for help.\n");
    const auto saved = history_.load();
    note_history_status(saved.ok() ? Status() : saved.error());
    if (saved.ok()) {
      for (const std::string& entry : *saved) editor.remember(entry);
    }
    while (!runner_.has_quit()) {
      names_ = completion_names(engine_);  // The last statement may have changed them.
      std::optional<std::string> input = editor.read("strom> ");
      if (!input) break;
      input->erase(input->find_last_not_of(" \t\n") + 1);
      if (input->empty()) continue;
      const std::string command(shell_command(*input));
      if (command != ".quit" && command != ".exit") {
        editor.remember(*input);
        if (saves_history_) note_history_status(history_.add(*input));
      }
      const Status status = runner_.run(command.empty() ? *input : command);
      // The terminal has echoed ^C, and left the cursor after it.
      if (!status.ok()) print_shell_error(TerminalSignals::pending(SIGINT) ? "\r" : "", status.error());
    }
  }

 private:
  // Text that cannot be split is complete too, so that running it reports the error.
  bool is_complete(const std::string& text) {
    if (!shell_command(text).empty()) return true;
    const auto script = engine_.split(text);
    return !script.ok() || script->terminated;
  }

  Completion complete(const std::string& text, size_t cursor) const {
    if (text.starts_with('.')) return ScriptRunner::complete_command(text.substr(0, cursor), names_);
    return complete_sql(text, cursor, names_);
  }

  // The shell works without a history file, and warns of it once.
  void note_history_status(const Status& status) {
    saves_history_ = status.ok();
    if (!status.ok()) print_shell_error("warning: ", status.error());
  }

  sql::SqlEngine& engine_;
  ScriptRunner runner_;
  CompletionNames names_;
  const HistoryFile history_;
  bool saves_history_ = true;
};

}  // namespace

Status run_sql_script(sql::SqlEngine& engine, const std::string& text, const ScriptOptions& options) {
  return ScriptRunner(engine, options, false).run(text);
}

Status run_sql_shell(sql::SqlEngine& engine, const ScriptOptions& options) {
  if (is_binary_output(options.output)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the shell prints table, csv or json; pass the query as an argument");
  }
  SqlShell(engine, options).run();
  return {};
}

}  // namespace strom::app
