#include "catalog_names.h"

#include <algorithm>
#include <filesystem>

#include <arrow/record_batch.h>

#include "base/strings.h"
#include "sql/sql_tokens.h"
#include "terminal_signals.h"

namespace strom::app {

namespace {

constexpr size_t kMaxCompletedFiles = 10'000;

Result<CompletionNames::List> reserved_keywords(sql::SqlEngine& engine) {
  sql::SqlResult result =
      STROM_TRY(engine.execute("SELECT keyword_name FROM duckdb_keywords() WHERE keyword_category NOT IN "
                               "('unreserved', 'column_name')"));
  CompletionNames::List words;
  while (const columnar::Batch batch = STROM_TRY(result.rows())) {
    for (int64_t row = 0; row < batch->num_rows(); ++row)
      words.push_back(columnar::value_at(*batch->column(0), row).get<std::string>());
  }
  return words;
}

CompletionNames::List names_or_none(Result<CompletionNames::List> names) {
  return names.ok() ? *std::move(names) : CompletionNames::List();
}

CompletionNames::List tables_in(const sql::SqlNames& names, const std::string& database) {
  CompletionNames::List tables;
  for (const model::TablePath& path : names.tables) {
    if (to_lower(path.database) == to_lower(database)) tables.push_back(path.table);
  }
  return tables;
}

CompletionNames::List files_starting_with(const std::string& prefix) {
  const std::string directory = prefix.substr(0, prefix.rfind('/') + 1);
  CompletionNames::List paths;
  std::error_code error;
  std::error_code ignored;
  for (std::filesystem::directory_iterator entry(directory.empty() ? "." : directory, error), end;
       !error && entry != end && paths.size() < kMaxCompletedFiles; entry.increment(error)) {
    const std::string path = directory + entry->path().filename().string();
    const bool hidden = prefix == directory && path[directory.size()] == '.';
    if (path.starts_with(prefix) && !hidden)
      paths.push_back(entry->is_directory(ignored) ? path + '/' : path);
  }
  return paths;
}

}  // namespace

std::vector<std::string> unqualified_tables(const sql::SqlNames& names, const sql::SqlEngine& engine) {
  std::vector<std::string> tables = tables_in(names, engine.database());
  std::ranges::move(tables_in(names, ""), std::back_inserter(tables));
  return tables;
}

CompletionNames completion_names(sql::SqlEngine& engine) {
  const auto all = [&engine, kept = std::make_shared<sql::SqlNames>()]() -> const sql::SqlNames& {
    if (!kept->keywords.empty() || TerminalSignals::pending(SIGINT)) return *kept;
    if (auto names = engine.names(); names.ok()) *kept = *std::move(names);
    return *kept;
  };
  const auto tables = [&engine, all](const std::string& database) {
    return database.empty() ? unqualified_tables(all(), engine) : tables_in(all(), database);
  };
  const auto columns = [&engine](const std::string& database, const std::string& table) {
    if (TerminalSignals::pending(SIGINT)) return CompletionNames::List();
    const std::string prefix = database.empty() ? "" : sql::quoted_name(database) + '.';
    return names_or_none(engine.column_names(prefix + sql::quoted_name(table)));
  };
  return {.keywords = [all] { return all().keywords; },
          .reserved_words = [&engine] { return names_or_none(reserved_keywords(engine)); },
          .functions = [all] { return all().functions; },
          .databases = [all] { return all().databases; },
          .tables = tables,
          .columns = columns,
          .files = files_starting_with};
}

}  // namespace strom::app
