#include "sql/direct/direct_scans.h"

#include <algorithm>

#include <arrow/type.h>

#include "sql/direct/direct_sql.h"
#include "sql/direct/hidden_rows.h"
#include "sql/direct/tail_file.h"
#include "sql/query_errors.h"

namespace strom::sql {

using format::Predicate;

namespace {

using StreamPtr = std::shared_ptr<const DirectStream>;

template <class T>
std::string add_numbered(std::map<std::string, std::shared_ptr<const T>>& all, T value) {
  std::string number = std::to_string(all.size());
  all[number] = std::make_shared<const T>(std::move(value));
  return number;
}

Status bind_stream(const DirectScans& scans, duckdb_v2_function_bind_info_handle info,
                   duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context) {
  StreamPtr stream = scans.stream(STROM_TRY(string_argument(info, 0)));
  if (stream == nullptr) return make_error(kQueryInvalid, "{} is for Strom's own use", kStreamFunction);
  STROM_TRY(declare_columns(result, context, *stream->schema));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_bind_set_order_preservation, result,
                              DUCKDB_V2_ORDER_PRESERVATION_NO_ORDER));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_bind_set_cardinality, result,
                              static_cast<idx_t>(stream->estimated_rows), false));
  return set_state(STROM_DUCKDB(function_bind_set_bind_data), info,
                   std::make_unique<StreamPtr>(std::move(stream)));
}

Status open_stream(duckdb_v2_table_function_init_global_info_handle info, duckdb_v2_context_handle,
                   SqlCatalog& catalog) {
  const auto& stream = state_of<StreamPtr>(STROM_DUCKDB(table_function_init_global_get_bind_data), info);
  const std::vector<size_t> columns = STROM_TRY(wanted_columns(info));
  return start_scan(info, STROM_TRY(stream->open(columns)), catalog);
}

}  // namespace

void DirectScans::begin(Phase phase) {
  phase_ = phase;
  replaced_any_ = false;
  hidden_row_bytes_ = 0;
  scans_.clear();
  replacements_.clear();
  streams_.clear();
  filters_.clear();
  tail_file_.reset();
}

void DirectScans::begin_running(std::string tail_directory) {
  STROM_CHECK(phase_ == Phase::kLearn, "a statement runs directly before its filters are known");
  phase_ = Phase::kRun;
  tail_directory_ = std::move(tail_directory);
}

void DirectScans::note_scan(const TableReference& reference, std::shared_ptr<const PushedFilters> filters) {
  if (!is_rehearsal()) return;
  if (!reference.is_plain() || !is_direct_candidate(catalog_.source(), reference.table())) return;
  scans_[reference.table().path].push_back(std::move(filters));
}

Predicate DirectScans::learned_filter(const model::TablePath& table,
                                      std::vector<Predicate> PushedFilters::* kind) const {
  std::vector<Predicate> all;
  for (const auto& filters : scans_.at(table)) {
    const std::vector<Predicate>& own = (*filters).*kind;
    if (own.empty()) return Predicate::all_of({});
    all.insert(all.end(), own.begin(), own.end());
  }
  return Predicate::any_of(std::move(all));
}

Result<std::optional<std::string>> DirectScans::plan_replacement(const TableReference& reference,
                                                                 duckdb_v2_context_handle context) {
  const model::TableInfo& table = reference.table();
  const std::optional<std::string> none;
  if (table.refill.is_active()) return none;
  // If the plan is not used, Strom's reader gives the same warnings.
  std::vector<std::string> warnings;
  scan::Source quiet = catalog_.source();
  quiet.warn = [&warnings](const std::string& text) { warnings.push_back(text); };
  scan::ScanRequest request{.table = table,
                            .filter = learned_filter(table.path, &PushedFilters::stored),
                            .folded_filter = learned_filter(table.path, &PushedFilters::folded),
                            .cut = catalog_.cut_of(reference)};
  const auto parts = STROM_TRY(scan::ScanParts::make(quiet, std::move(request), &catalog_.cancelled()));
  if (scan::filter_names_keys(*parts)) return none;
  const auto types = STROM_TRY(imported_types(context, *columnar::row_schema(table.schema.columns())));
  const auto plan = std::make_shared<DirectPlan>(STROM_TRY(plan_direct(*parts, types)));
  if (plan->branches.empty()) return none;
  const DirectContext direct{catalog_.source(), catalog_.cancelled(), plan};
  STROM_TRY(load_hidden_rows(direct, *plan, hidden_row_bytes_));
  if (!try_copy_tail(direct, *plan)) separate_hidden_rows(*plan);
  for (size_t i = 0; i < scans_.at(table.path).size(); ++i) catalog_.begin_scan(reference);
  if (catalog_.source().warn) std::ranges::for_each(warnings, catalog_.source().warn);
  return std::optional(direct_query(
      direct,
      {.add_stream = [this](DirectStream stream) { return add_numbered(streams_, std::move(stream)); },
       .add_filter = [this](RowFilter filter) { return add_numbered(filters_, std::move(filter)); }}));
}

bool DirectScans::try_copy_tail(const DirectContext& context, DirectPlan& plan) {
  const bool is_only_scan = scans_.size() == 1 && scans_.begin()->second.size() == 1;
  if (tail_directory_.empty() || !is_only_scan || !may_copy_tail(plan)) return false;
  const auto path = local_path_of(fmt::format("{}/tail-{}.parquet", tail_directory_, tail_files_++));
  if (!path) return false;
  auto copied = copy_tail(context, plan, *path);
  if (copied.ok()) tail_file_ = *std::move(copied);
  return tail_file_ != nullptr;
}

std::optional<std::string> DirectScans::replacement(const TableReference& reference,
                                                    duckdb_v2_context_handle context) {
  const model::TableInfo& table = reference.table();
  if (phase_ != Phase::kRun || !reference.is_plain() || !scans_.contains(table.path)) return std::nullopt;
  const auto [known, added] = replacements_.try_emplace(table.path);
  if (added) {
    std::atomic<bool>& has_warned = catalog_.cut()->use_of(table.path).has_warned;
    const bool had_warned = has_warned;
    auto planned = plan_replacement(reference, context);
    if (planned.ok()) known->second = *std::move(planned);
    if (!known->second) has_warned = had_warned;  // The plan's warnings were dropped with it.
  }
  replaced_any_ |= known->second.has_value();
  return known->second;
}

StreamPtr DirectScans::stream(const std::string& number) const {
  const auto found = streams_.find(number);
  return found != streams_.end() ? found->second : nullptr;
}

std::shared_ptr<const RowFilter> DirectScans::filter(const std::string& number) const {
  const auto found = filters_.find(number);
  return found != filters_.end() ? found->second : nullptr;
}

Status register_direct_functions(duckdb_v2_connection_handle connection, DirectScans& scans) {
  STROM_TRY(
      register_visible_function(connection, scans.catalog(), std::bind_front(&DirectScans::filter, &scans)));
  return register_table_function(connection, kStreamFunction, {{"number", "VARCHAR"}},
                                 {.catalog = scans.catalog(),
                                  .bind = std::bind_front(bind_stream, std::cref(scans)),
                                  .start = open_stream});
}

}  // namespace strom::sql
