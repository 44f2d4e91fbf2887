// Loads an InputSet into a table and reports what was stored. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <functional>

#include "cli/load/input_set.h"
#include "cli/session.h"
#include "client/writer_options.h"

namespace strom::app {

// The options of FileArguments. `columns` says, for the help, which columns a CSV file without a header has.
void add_file_options(CLI::App& command, FileArguments& arguments, const std::string& columns);

// Adds the positional arguments that name files, directories and globs.
void add_path_arguments(CLI::App& command, std::vector<std::string>& paths);
// A shell expands `--from *.csv` into one value of the option, followed by positional arguments. Returns both
// in the order given. Call it from the command's callback: a positional before the option is a usage error.
std::vector<std::string> paths_of_option(const CLI::App& command, const CLI::Option* option,
                                         const CLI::Option* positional);

// `columns`, if not empty, are the only ones to read.
Status append_file(const InputSet& input, const model::TableInfo& table,
                   const std::vector<std::string>& columns, Session& session);
Status upsert_file(const InputSet& input, const model::TableInfo& table,
                   const std::vector<std::string>& columns, Session& session);
Status delete_file(const InputSet& input, const model::TableInfo& table, Session& session);
// Returns the warning for deletes from a table with an auto-increment column.
std::string kept_row_warning(const model::TablePath& path);

// The columns for `table create --from`. Those in `given` replace inferred ones of the same name, or are
// added.
Result<std::vector<model::Column>> columns_for_file(InputFile& file, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key);
Result<std::vector<model::Column>> columns_for_file(InputSet& input, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key);
// Prints the columns, checks every row, creates the table and loads the file. --dry-run stops after the
// check.
Status create_and_load(const model::TablePath& path, const model::TableDescriptor& descriptor,
                       const InputSet& input, Session& session);

// Returns max.partition.num, or nothing if the user may not read the cluster's options.
std::optional<size_t> server_partition_limit(Session& session);

}  // namespace strom::app
