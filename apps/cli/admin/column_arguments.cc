#include "cli/admin/column_arguments.h"

#include "base/options_value.h"
#include "cli/commands.h"
#include "model/column_change_text.h"

namespace strom::app {

namespace {

template <class Change>
Result<Change> of_option(std::string_view option, Result<Change> parsed) {
  if (parsed.ok()) return parsed;
  return in_context(parsed.error(), "{}", option);
}

}  // namespace

std::vector<std::string> split_column_lists(const std::vector<std::string>& texts) {
  std::vector<std::string> definitions;
  for (const std::string_view text : texts) {
    size_t begin = 0;
    int depth = 0;
    char quote = 0;
    for (size_t i = 0; i < text.size(); ++i) {
      const char c = text[i];
      if (quote != 0) {
        if (c == quote) quote = 0;
      } else if (c == '\'' || c == '`') {
        quote = c;
      } else if (c == '(' || c == '<') {
        ++depth;
      } else if (c == ')' || c == '>') {
        --depth;
      } else if (c == ',' && depth == 0) {
        definitions.emplace_back(trim(text.substr(begin, i - begin)));
        begin = i + 1;
      }
    }
    definitions.emplace_back(trim(text.substr(begin)));
  }
  return definitions;
}

void add_column_options(CLI::App& command, ColumnArguments& arguments) {
  const auto add = [&command](const char* name, std::vector<std::string>& values, const char* help) {
    add_repeated(command, name, values, help);
  };
  add("--add-column", arguments.add,
      "Add a nullable column, as 'name TYPE [COMMENT 'text'] [FIRST | AFTER name]'; may be repeated. Default "
      "position: last.");
  add("--rename-column", arguments.rename, "Rename a column (OLD=NEW); may be repeated.");
  add("--drop-column", arguments.drop,
      "Drop a column, by name; may be repeated. Needs the table property strom.schema.layout-changes=true.");
  add("--modify-column", arguments.modify,
      "Widen, comment or move a column, or remove NOT NULL, as 'name [TYPE [NOT NULL]] [COMMENT 'text'] "
      "[FIRST | AFTER name]'; may be repeated. Anything but a comment needs the table property "
      "strom.schema.layout-changes=true.");
}

Result<model::ColumnChanges> parse_column_changes(const ColumnArguments& arguments) {
  model::ColumnChanges changes;
  for (const std::string& text : arguments.rename)
    changes.rename.push_back(STROM_TRY(of_option("--rename-column", model::parse_rename_column(text))));
  for (const std::string& text : arguments.drop)
    changes.drop.push_back(STROM_TRY(of_option("--drop-column", model::parse_column_name(text))));
  for (const std::string& text : arguments.modify)
    changes.modify.push_back(STROM_TRY(of_option("--modify-column", model::parse_modify_column(text))));
  for (const std::string& text : split_column_lists(arguments.add))
    changes.add.push_back(STROM_TRY(of_option("--add-column", model::parse_add_column(text))));
  return changes;
}

}  // namespace strom::app
