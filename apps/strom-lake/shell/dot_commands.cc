// The dot commands of ScriptRunner.
#include <algorithm>
#include <cstdio>

#include <fmt/ranges.h>
#include <unistd.h>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "catalog_names.h"
#include "result_box.h"
#include "script_runner.h"
#include "sql/sql_tokens.h"
#include "terminal_signals.h"
#include "terminal_text.h"
#include "text/sql_cursor.h"

namespace strom::app {

namespace {

constexpr size_t kMaxBoxRows = 100'000;
constexpr size_t kMaxBoxWidth = 10'000;
constexpr int kMaxReadDepth = 16;
constexpr size_t kMaxReadBytes = size_t{256} << 20;

constexpr std::string_view kShellKeysHelp = R"(
Statements end with a semicolon. Tab completes keywords, tables and columns.
Up and Down move through lines and history, and Ctrl-R searches the history.
Ctrl-C cancels the statement, and Ctrl-D quits.
)";

struct ShellMode {
  std::string_view name;
  RowOutput output;
  DisplaySettings::Layout layout = DisplaySettings::Layout::kPlain;
};

constexpr std::array kShellModes{ShellMode{"box", RowOutput::kTable, DisplaySettings::Layout::kBox},
                                 ShellMode{"line", RowOutput::kTable, DisplaySettings::Layout::kLine},
                                 ShellMode{"table", RowOutput::kTable}, ShellMode{"csv", RowOutput::kCsv},
                                 ShellMode{"json", RowOutput::kJson}};

std::vector<std::string> shell_mode_names() {
  std::vector<std::string> names;
  names.reserve(kShellModes.size());
  for (const ShellMode& mode : kShellModes) names.emplace_back(mode.name);
  return names;
}

Error invalid_argument(std::string_view command, const std::string& argument, const std::string& expected) {
  return make_error(sql::kQueryInvalid, "invalid argument '{}' of {}; expected {}", excerpt(argument),
                    command, expected);
}

// The command's argument, without blanks, a final semicolon or single quotes around it.
std::string command_argument(std::string_view rest) {
  rest = rest.substr(0, rest.find_last_not_of(" \t\r;") + 1);
  rest.remove_prefix(std::min(rest.find_first_not_of(" \t"), rest.size()));
  const std::vector<text::Lexeme> words = text::shell_lexemes(rest);
  return words.size() == 1 && rest.starts_with('\'') ? words[0].unquoted() : std::string(rest);
}

// Quotes each part of a name such as `sales.orders`, so that the argument cannot be taken for SQL.
std::optional<std::string> quoted_table_name(std::string_view argument) {
  std::vector<std::string> parts(1);
  const char* next = argument.data();
  for (const text::Lexeme& word : text::shell_lexemes(argument)) {
    if (word.text.begin() != std::exchange(next, word.text.end()) || word.open) return std::nullopt;
    if (word.is_any_of(".")) {
      parts.emplace_back();
    } else {
      parts.back() += word.unquoted();
    }
  }
  return sql::quoted_name(parts);
}

Result<std::string> read_script_file(const std::string& path) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "rbe"), std::fclose);
  std::string text;
  std::string block(size_t{64} << 10, '\0');
  while (file != nullptr && std::feof(file.get()) == 0 && std::ferror(file.get()) == 0) {
    text.append(block, 0, std::fread(block.data(), 1, block.size(), file.get()));
    if (text.size() > kMaxReadBytes) {
      return make_error(sql::kQueryInvalid, "the script {} is larger than {} MiB", excerpt(path),
                        kMaxReadBytes >> 20);
    }
  }
  if (file != nullptr && std::ferror(file.get()) == 0) return text;
  return make_error(sql::kQueryInvalid, "failed to read the script {}: {}", excerpt(path),
                    std::generic_category().message(errno));
}

Status print_names(std::vector<std::string> names) {
  std::ranges::sort(names);
  if (::isatty(STDOUT_FILENO) == 1)
    return write_out(stdout, word_grid(names, terminal_size(STDOUT_FILENO).columns));
  for (const std::string& name : names) STROM_TRY(write_out(stdout, printable(name) + '\n'));
  return {};
}

}  // namespace

struct ScriptRunner::Command {
  std::string_view name;
  std::string_view argument;
  std::string_view description;
  Status (ScriptRunner::*run)(const std::string& argument);
};

const std::vector<ScriptRunner::Command>& ScriptRunner::commands() {
  static const std::vector<Command> kCommands{
      {".databases", "", "List the databases", &ScriptRunner::databases},
      {".tables", "[TEXT]", "List the tables, or those whose name contains TEXT", &ScriptRunner::tables},
      {".schema", "[TABLE]", "Describe a table, or all of the current database", &ScriptRunner::schema},
      {".mode", "[MODE]", "Print results as box, line, table, csv or json", &ScriptRunner::mode},
      {".maxrows", "[ROWS]", "Number of rows that a box shows", &ScriptRunner::max_rows},
      {".maxwidth", "[WIDTH]", "Width of a box in characters; 0 fits the terminal", &ScriptRunner::max_width},
      {".timer", "on|off", "Print the time that each statement takes", &ScriptRunner::timer},
      {".read", "FILE", "Run the statements and commands of a file", &ScriptRunner::read},
      {".help", "", "Show this help", &ScriptRunner::help},
      {".quit", "", "Quit", &ScriptRunner::quit},
      {".exit", "", "Quit", &ScriptRunner::quit}};
  return kCommands;
}

Status ScriptRunner::run_command(std::string_view line) {
  const std::string_view name = line.substr(0, line.find_first_of(" \t\r;"));
  const std::string argument = command_argument(line.substr(name.size()));
  const auto command = std::ranges::find(commands(), name, &Command::name);
  if (command == commands().end())
    return make_error(sql::kQueryInvalid, "unknown command {}; .help lists the commands", excerpt(name));
  if (command->argument.empty() && !argument.empty()) return invalid_argument(name, argument, "none");
  if (is_binary_output(display_.output))
    return make_error(sql::kQueryInvalid, "{} is not supported with Arrow or Parquet output", name);
  return (this->*command->run)(argument);
}

Completion ScriptRunner::complete_command(std::string_view line, const CompletionNames& names) {
  const std::string_view name = line.substr(0, line.find(' '));
  if (name == line) {
    std::vector<std::string> all;
    for (const Command& command : commands()) all.emplace_back(command.name);
    return complete_word(line, all);
  }
  const std::string typed(line.substr(std::min(line.find_first_not_of(' ', name.size()), line.size())));
  if (name == ".mode") return complete_word(typed, shell_mode_names());
  if (name == ".timer") return complete_word(typed, {"on", "off"});
  if (name == ".read") return complete_word(typed, names.files(typed));
  if (name != ".schema") return {};
  const std::string statement = "DESCRIBE " + typed;
  return complete_sql(statement, statement.size(), names);
}

Status ScriptRunner::help(const std::string&) {  // NOLINT(readability-convert-member-functions-to-static)
  std::string text;
  for (const Command& command : commands())
    text +=
        fmt::format("{:<19}{}\n", fmt::format("{} {}", command.name, command.argument), command.description);
  return write_out(stdout, text.append(kShellKeysHelp));
}

Status ScriptRunner::databases(const std::string&) {
  return print_names(STROM_TRY(engine_.names()).databases);
}

Status ScriptRunner::tables(const std::string& argument) {
  const sql::SqlNames all = STROM_TRY(engine_.names());
  std::vector<std::string> names;
  for (const model::TablePath& path : all.tables) {
    const std::string name = path.database.empty() ? path.table : path.database + '.' + path.table;
    if (to_lower(name).contains(to_lower(argument))) names.push_back(name);
  }
  return print_names(names);
}

Status ScriptRunner::schema(const std::string& argument) {
  DisplaySettings display = display_;
  display.box.max_rows = kMaxBoxRows;
  display.timer = false;
  const auto describe = [&](const std::string& name) {
    return run_statement(engine_,
                         "SELECT column_name, column_type, \"null\", key FROM (DESCRIBE " + name + ')',
                         display, true);
  };
  if (!argument.empty()) {
    const std::optional<std::string> name = quoted_table_name(argument);
    return name ? describe(*name) : invalid_argument(".schema", argument, "the name of a table");
  }
  const sql::SqlNames all = STROM_TRY(engine_.names());
  for (const std::string& table : unqualified_tables(all, engine_)) {
    if (TerminalSignals::pending(SIGINT)) break;
    STROM_TRY(write_out(stdout, printable(table) + '\n'));
    STROM_TRY(describe(sql::quoted_name(table)));
  }
  return {};
}

Status ScriptRunner::mode(const std::string& argument) {
  for (const ShellMode& mode : kShellModes) {
    const bool current = mode.output == display_.output &&
                         (mode.output != RowOutput::kTable || mode.layout == display_.layout);
    if (argument.empty() && current) return write_out(stdout, fmt::format("{}\n", mode.name));
    if (argument != mode.name) continue;
    display_.output = mode.output;
    display_.layout = mode.layout;
    return {};
  }
  return invalid_argument(".mode", argument, fmt::format("one of {}", fmt::join(shell_mode_names(), ", ")));
}

Status ScriptRunner::max_rows(const std::string& argument) {
  if (argument.empty()) return write_out(stdout, fmt::format("{}\n", display_.box.max_rows));
  const size_t rows = parse_integer<size_t>(argument).value_or(0);
  if (rows < 1 || rows > kMaxBoxRows) {
    return invalid_argument(".maxrows", argument,
                            fmt::format("1 to {}; `.mode table` prints every row", kMaxBoxRows));
  }
  display_.box.max_rows = rows;
  return {};
}

Status ScriptRunner::max_width(const std::string& argument) {
  if (argument.empty()) return write_out(stdout, fmt::format("{}\n", display_.box.max_width));
  const std::optional<size_t> width = parse_integer<size_t>(argument);
  if (!width || (*width > 0 && *width < kMinBoxWidth) || *width > kMaxBoxWidth)
    return invalid_argument(".maxwidth", argument, fmt::format("0, or {} to {}", kMinBoxWidth, kMaxBoxWidth));
  display_.box.max_width = *width;
  return {};
}

Status ScriptRunner::timer(const std::string& argument) {
  if (argument != "on" && argument != "off") return invalid_argument(".timer", argument, "on or off");
  display_.timer = argument == "on";
  return {};
}

Status ScriptRunner::read(const std::string& argument) {
  if (argument.empty()) return invalid_argument(".read", argument, "the path of a file");
  if (read_depth_ == kMaxReadDepth) {
    return make_error(sql::kQueryInvalid, ".read of {} is nested more than {} deep; does a file read itself?",
                      excerpt(argument), kMaxReadDepth);
  }
  const std::string text = STROM_TRY(read_script_file(argument));
  ++read_depth_;
  Status status = run(text);
  --read_depth_;
  return status;
}

Status ScriptRunner::quit(const std::string&) {
  quit_ = true;
  return {};
}

}  // namespace strom::app
