// Loads an InputFile into a table and reports what was stored. One thread. Written down in
// docs/loading-files.md.
#pragma once

#include <functional>

#include "cli/load/input_file.h"
#include "cli/session.h"
#include "client/writer_options.h"

namespace strom::app {

// The options of FileArguments. `columns` says, for the help, which columns a CSV file without a header has.
void add_file_options(CLI::App& command, FileArguments& arguments, const std::string& columns);

// `columns`, if not empty, are the only ones to read.
Status append_file(const InputFile& file, const model::TableInfo& table,
                   const std::vector<std::string>& columns, Session& session);
Status upsert_file(const InputFile& file, const model::TableInfo& table,
                   const std::vector<std::string>& columns, Session& session);
Status delete_file(const InputFile& file, const model::TableInfo& table, Session& session);

// The columns for `table create --from`. Those in `given` replace inferred ones of the same name, or are
// added.
Result<std::vector<model::Column>> columns_for_file(InputFile& file, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key);
// Prints the columns, checks every row, creates the table and loads the file. --dry-run stops after the
// check.
Status create_and_load(const model::TablePath& path, const model::TableDescriptor& descriptor,
                       const InputFile& file, Session& session);

}  // namespace strom::app
