#include "ingest/work_tables.h"

#include <algorithm>

#include "ingest/names.h"

namespace strom::ingest {

namespace {

// The tools shorten a name to this length.
constexpr size_t kMaxMySqlName = 64;

bool has_only_digits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

bool is_repack_table(const SourceName& name) {
  const std::string_view table = name.table;
  return name.schema == "repack" && (table.starts_with("log_") || table.starts_with("table_")) &&
         has_only_digits(table.substr(table.find('_') + 1));
}

// Returns the names of the tables whose work table could have this name, or their beginnings if it was
// shortened.
std::vector<std::string_view> possible_originals(std::string_view name) {
  constexpr size_t kTimeDigits = 14;
  std::vector<std::string_view> originals;
  // pt-online-schema-change adds underscores until the name is free.
  for (std::string_view rest = name; rest.starts_with('_');) {
    rest.remove_prefix(1);
    const size_t end = rest.rfind('_');
    const std::string_view stem = rest.substr(0, end);
    const std::string_view suffix = rest.substr(stem.size());
    if (name.size() >= kMaxMySqlName) originals.push_back(rest);
    for (const std::string_view known : {"_gho", "_ghc", "_ghk", "_del", "_new", "_old"}) {
      if (suffix == known || (name.size() >= kMaxMySqlName && known.starts_with(suffix)))
        originals.push_back(stem);
    }
    if (suffix == "_del" && stem.size() > kTimeDigits &&
        has_only_digits(stem.substr(stem.size() - kTimeDigits)))
      originals.push_back(stem.substr(0, stem.size() - kTimeDigits - 1));
  }
  std::erase(originals, "");
  return originals;
}

bool is_mysql_work_table(const SourceName& name, const std::vector<SourceTable>& tables,
                         const model::Pipeline& pipeline, const std::vector<model::PipelineTable>& owned) {
  if (name == SourceName{"percona", "checksums"}) return true;
  return std::ranges::any_of(possible_originals(name.table), [&](std::string_view table) {
    const SourceName original{name.schema, std::string(table)};
    const std::string wanted = original.to_string();
    const auto is_original = [&](const std::string& other) {
      return name.table.size() >= kMaxMySqlName ? other.starts_with(wanted) : other == wanted;
    };
    // The rows of a table that is left out must not arrive through its copy.
    return !selects_table(pipeline, original) ||
           std::ranges::any_of(owned, is_original, &model::PipelineTable::source) ||
           std::ranges::any_of(tables,
                               [&](const SourceTable& other) { return is_original(other.name.to_string()); });
  });
}

}  // namespace

void mark_work_tables(std::vector<SourceTable>& tables, const model::Pipeline& pipeline,
                      const std::vector<model::PipelineTable>& owned) {
  const bool postgres = pipeline.source() == model::PipelineSource::kPostgres;
  for (SourceTable& table : tables) {
    if (postgres ? !is_repack_table(table.name) : !is_mysql_work_table(table.name, tables, pipeline, owned))
      continue;
    if (selects_exactly(pipeline, table.name) ||
        std::ranges::count(owned, table.name.to_string(), &model::PipelineTable::source) > 0)
      continue;
    table.problem.clear();
    table.warnings.clear();
    table.withheld = false;
    table.skipped =
        fmt::format("it is named like a work table of {}; to ingest it, add its exact name to --tables",
                    postgres ? "pg_repack" : "gh-ost or Percona Toolkit");
  }
}

}  // namespace strom::ingest
