// Loads an InputSet into a table and reports what was stored. One thread. Written down in
// docs/guides/loading-files.md.
#pragma once

#include <functional>
#include <optional>

#include "admin/session.h"
#include "client/writer_options.h"
#include "load/input_set.h"

namespace strom::load {

// Fails unless `columns` is empty, or names only columns of the table, including all that are NOT NULL.
Status check_appended_columns(const model::TableInfo& table, const std::vector<std::string>& columns);
// `columns`, if not empty, are the only ones to read.
Status append_file(const InputSet& input, const model::TableInfo& table,
                   const std::vector<std::string>& columns, admin::Session& session);
Status upsert_file(const InputSet& input, const model::TableInfo& table,
                   const std::vector<std::string>& columns, admin::Session& session);
Status delete_file(const InputSet& input, const model::TableInfo& table, admin::Session& session);
// Returns a warning if a row of the table can remain after a successful delete of its key.
std::optional<std::string> kept_row_warning(const model::TableInfo& table);
// Returns a warning if the table mirrors a table of a database, and accepts writes nevertheless.
std::optional<std::string> mirrored_table_warning(const model::TableInfo& table, admin::Session& session);
// Prints that warning to standard error.
void warn_of_mirrored_table(const model::TableInfo& table, admin::Session& session);

// The columns for `table create --from`. Those in `given` replace inferred ones of the same name, or are
// added.
Result<std::vector<model::Column>> columns_for_file(InputFile& file, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key);
Result<std::vector<model::Column>> columns_for_file(InputSet& input, const std::vector<model::Column>& given,
                                                    const std::vector<std::string>& key);
// Prints the columns, checks every row, creates the table and loads the file. --dry-run stops after the
// check.
Status create_and_load(const model::TablePath& path, const model::TableDescriptor& descriptor,
                       const InputSet& input, admin::Session& session);

// Returns max.partition.num, or nothing if the user may not read the cluster's options.
std::optional<size_t> server_partition_limit(admin::Session& session);

}  // namespace strom::load
