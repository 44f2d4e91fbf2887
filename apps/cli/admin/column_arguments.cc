#include "cli/admin/column_arguments.h"

#include "model/column_change_text.h"

namespace strom::app {

namespace {

template <class Change>
Result<Change> of_option(std::string_view option, Result<Change> parsed) {
  if (parsed.ok()) return parsed;
  return make_error(parsed.code(), "{}: {}", option, parsed.error().message);
}

}  // namespace

void add_column_options(CLI::App& command, ColumnArguments& arguments) {
  const auto add = [&command](const char* name, std::vector<std::string>& values, const char* help) {
    command.add_option(name, values, help)->allow_extra_args(false);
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
  for (const std::string& text : arguments.add)
    changes.add.push_back(STROM_TRY(of_option("--add-column", model::parse_add_column(text))));
  return changes;
}

}  // namespace strom::app
