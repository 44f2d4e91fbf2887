// ScriptRunner: runs SQL statements and the dot commands between them, such as `.tables`. One thread.
// docs/reference/sql.md lists the commands.
#pragma once

#include <string>
#include <string_view>

#include "completion.h"
#include "statement_runner.h"

namespace strom::app {

// Whether the line starts with a dot and a letter.
bool is_dot_command(std::string_view line);

struct ScriptOptions {
  RowOutput output = RowOutput::kTable;
  bool box_on_terminal = true;
  bool write = false;  // Statements may change the cluster's tables.
};

class ScriptRunner {
 public:
  // `engine` outlives the runner. If it is `interactive`, a TerminalSignals exists while it runs.
  ScriptRunner(sql::SqlEngine& engine, const ScriptOptions& options, bool interactive);

  // Stops at the first error, and at `.quit`.
  Status run(const std::string& text);
  bool has_quit() const { return quit_; }
  // Completes a dot command or its argument. `line` ends at the cursor.
  static Completion complete_command(std::string_view line, const CompletionNames& names);

 private:
  struct Command;
  struct Step {
    std::string text;
    bool is_command = false;
  };
  static const std::vector<Command>& commands();

  Result<std::vector<Step>> split_steps(const std::string& text);
  Status run_sql(const std::string& statement, bool print);
  Status run_command(std::string_view line);

  Status help(const std::string& argument);
  Status databases(const std::string& argument);
  Status tables(const std::string& argument);
  Status schema(const std::string& argument);
  Status mode(const std::string& argument);
  Status max_rows(const std::string& argument);
  Status max_width(const std::string& argument);
  Status timer(const std::string& argument);
  Status read(const std::string& argument);
  Status quit(const std::string& argument);

  sql::SqlEngine& engine_;
  const bool interactive_;
  const bool write_;
  DisplaySettings display_;
  int read_depth_ = 0;
  bool quit_ = false;
};

}  // namespace strom::app
