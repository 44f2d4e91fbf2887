// strom completion: shell completion scripts, generated from the definitions of the commands.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/options_value.h"
#include "cli/table_completion.h"
#include "strom/commands.h"

namespace strom::app {

namespace {

struct CompletedWord {
  std::string word;
  std::string description;
  bool takes_value = false;
  std::vector<std::string> choices = {};  // of the value; empty: a file name or free text
};

struct CompletedCommand {
  std::string path;                     // "strom cluster health"
  std::vector<CompletedWord> operands;  // subcommands, or the choices of a positional argument
  std::vector<CompletedWord> options;
  bool takes_table = false;  // Its first argument is an existing table.
};

// CLI11 keeps the choices only as help text: "table|json" or "TEXT:{bash,zsh}".
std::vector<std::string> option_choices(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  std::string listed = option.get_option_text();
  char separator = '|';
  if (!listed.contains('|')) {
    const size_t brace = type.find(":{");
    if (brace == std::string::npos) return {};
    listed = type.substr(brace + 2, type.find('}', brace) - brace - 2);
    separator = ',';
  }
  const auto choices = split(listed, separator);
  return {choices.begin(), choices.end()};
}

std::string first_sentence(const std::string& text) {
  std::string sentence = text.substr(0, std::min(text.find(". "), text.find('\n')));
  if (sentence.ends_with('.')) sentence.pop_back();
  return sentence;
}

void collect_completions(const CLI::App& app, const std::string& path,
                         std::vector<CompletedCommand>& commands) {
  CompletedCommand command{path, {}, {}};
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_group().empty()) continue;  // hidden
    const std::string description = first_sentence(option->get_description());
    const bool takes_value = option->get_expected_min() > 0;
    const std::vector<std::string> choices = option_choices(*option);
    for (const std::string& name : option->get_lnames())
      command.options.push_back({"--" + name, description, takes_value, choices});
    for (const std::string& name : option->get_snames())
      command.options.push_back({"-" + name, description, takes_value, choices});
    if (!option->get_positional()) continue;
    if (option->get_name() == "TABLE" && path != "strom table create") command.takes_table = true;
    for (const std::string& choice : choices) command.operands.push_back({choice, description});
  }
  const auto subcommands = app.get_subcommands([](const CLI::App* one) { return !one->get_group().empty(); });
  for (const CLI::App* one : subcommands)
    command.operands.push_back({one->get_name(), first_sentence(one->get_description())});
  commands.push_back(std::move(command));
  for (const CLI::App* one : subcommands) {
    collect_completions(*one, path + " " + one->get_name(), commands);
    for (const std::string& alias : one->get_aliases())
      collect_completions(*one, fmt::format("{} {}", path, alias), commands);
  }
}

// In single quotes. fish, unlike the other shells, also treats a backslash in them as an escape.
std::string shell_quoted(std::string_view text, bool fish = false) {
  std::string quoted = "'";
  for (const char c : text) {
    if (c == '\'')
      quoted += R"('\'')";
    else
      quoted.append(c == '\\' && fish ? 2 : 1, c);
  }
  return quoted + "'";
}

std::string command_paths(const std::vector<CompletedCommand>& commands, std::string_view separator) {
  std::string paths;
  for (const CompletedCommand& command : commands)
    paths.append(paths.empty() ? "" : separator).append(shell_quoted(command.path));
  return paths;
}

// The `case` pattern that matches directly after a command that takes a table, such as 'strom scan/scan'.
std::string table_positions(const std::vector<CompletedCommand>& commands) {
  std::vector<std::string> patterns;
  for (const CompletedCommand& command : commands) {
    if (command.takes_table)
      patterns.push_back(shell_quoted(command.path + "/" + command.path.substr(command.path.rfind(' ') + 1)));
  }
  return fmt::format("{}", fmt::join(patterns, "|"));
}

// The `case` branches of bash and zsh: one for the value of each option, then one for each command.
std::string completion_branches(const std::vector<CompletedCommand>& commands, bool described) {
  const auto words_of = [described](const std::vector<CompletedWord>& words) {
    std::string text;
    for (const CompletedWord& one : words)
      text.append(" ").append(shell_quoted(described ? one.word + ":" + one.description : one.word));
    return text;
  };
  std::string values;
  std::string words;
  for (const CompletedCommand& command : commands) {
    for (const CompletedWord& option : command.options) {
      if (!option.takes_value) continue;
      values += fmt::format("    '{}/{}') operands=({}) ;;\n", command.path, option.word,
                            fmt::join(option.choices, " "));
    }
    words += fmt::format("    '{}/'*) operands=({} ); flags=({} ) ;;\n", command.path,
                         words_of(command.operands), words_of(command.options));
  }
  return values + words;
}

std::string bash_completion(const std::vector<CompletedCommand>& commands) {
  return fmt::format(R"sh(# bash completion for strom; load it with: source <(strom completion bash)
_strom() {{
  local current=${{COMP_WORDS[COMP_CWORD]}} command=strom word operands=() flags=()
  for word in "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"; do
    case "$command $word" in {}) command="$command $word" ;; esac
  done
  case "$command/${{COMP_WORDS[COMP_CWORD-1]}}" in
{}  esac
  case "$command/${{COMP_WORDS[COMP_CWORD-1]}}" in
    {}) [[ $current == -* ]] || operands=($("${{COMP_WORDS[0]}}" completion bash --tables 2>/dev/null)) ;;
  esac
  [[ $current == -* ]] && operands+=("${{flags[@]}}")
  COMPREPLY=()
  for word in "${{operands[@]}}"; do
    [[ $word == "$current"* ]] && COMPREPLY+=("$word")
  done
  return 0
}}
complete -o default -F _strom strom
)sh",
                     command_paths(commands, "|"), completion_branches(commands, false),
                     table_positions(commands));
}

std::string zsh_completion(const std::vector<CompletedCommand>& commands) {
  return fmt::format(R"sh(#compdef strom
# zsh completion for strom; load it after compinit with: source <(strom completion zsh)
_strom() {{
  local command=strom word
  local -a operands flags
  for word in "${{(@)words[2,CURRENT-1]}}"; do
    case "$command $word" in {}) command="$command $word" ;; esac
  done
  case "$command/${{words[CURRENT-1]}}" in
{}  esac
  case "$command/${{words[CURRENT-1]}}" in
    {}) [[ ${{words[CURRENT]}} == -* ]] || operands=($("${{words[1]}}" completion zsh --tables 2>/dev/null)) ;;
  esac
  [[ ${{words[CURRENT]}} == -* ]] && operands+=("${{flags[@]}}")
  if (( $#operands )); then _describe strom operands; else _files; fi
}}
if [[ $funcstack[1] == _strom ]]; then _strom "$@"; else compdef _strom strom; fi
)sh",
                     command_paths(commands, "|"), completion_branches(commands, true),
                     table_positions(commands));
}

std::string fish_completion(const std::vector<CompletedCommand>& commands) {
  std::string script =
      fmt::format(R"sh(# fish completion for strom; load it with: strom completion fish | source
function __strom_is
    set -l command strom
    for word in (commandline -opc)[2..-1]
        contains -- "$command $word" {}; and set command "$command $word"
    end
    test "$command" = "$argv"
end
)sh",
                  command_paths(commands, " "));
  for (const CompletedCommand& command : commands) {
    const std::string start = fmt::format("complete -c strom -n '__strom_is {}'", command.path);
    for (const CompletedWord& one : command.operands)
      script += fmt::format("{} -f -a {} -d {}\n", start, one.word, shell_quoted(one.description, true));
    if (command.takes_table) {
      script += fmt::format(
          "complete -c strom -n '__strom_is {}; and test (commandline -opc)[-1] = {}' -f -a "
          "'(strom completion fish --tables 2>/dev/null)'\n",
          command.path, command.path.substr(command.path.rfind(' ') + 1));
    }
    for (const CompletedWord& one : command.options) {
      const bool is_long = one.word.starts_with("--");
      std::string value = one.takes_value ? " -r" : "";
      if (!one.choices.empty()) value = fmt::format(" -x -a '{}'", fmt::join(one.choices, " "));
      script += fmt::format("{} -{} {}{} -d {}\n", start, is_long ? 'l' : 's',
                            one.word.substr(is_long ? 2 : 1), value, shell_quoted(one.description, true));
    }
  }
  return script;
}

}  // namespace

Command add_completion_command(CLI::App& app) {
  auto shell = std::make_shared<std::string>();
  CLI::App* command = app.add_subcommand("completion", "Print a completion script for bash, zsh or fish.");
  // The scripts call this hidden flag to get the table names.
  const CLI::Option* tables = command->add_flag("--tables")->group("");
  command->add_option("SHELL", *shell, "Shell to print the script for.")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  return [&app, shell, tables] {
    if (tables->count() > 0) {
      print_table_completions();
      return 0;
    }
    std::vector<CompletedCommand> commands;
    collect_completions(app, "strom", commands);
    const auto script = *shell == "bash"  ? bash_completion
                        : *shell == "zsh" ? zsh_completion
                                          : fish_completion;
    fmt::print("{}", script(commands));
    return 0;
  };
}

}  // namespace strom::app
