#include "sql/duckdb_tables.h"

#include <atomic>
#include <set>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>
#include <arrow/type.h>

#include "base/bit_words.h"
#include "columnar/arrow_status.h"
#include "columnar/row_condition.h"
#include "model/table_index.h"
#include "scan/union_scan.h"
#include "sql/corrections/duckdb_corrections.h"
#include "sql/duckdb_filter.h"
#include "sql/duckdb_scan.h"
#include "sql/query_errors.h"
#include "sql/retried_rows.h"
#include "sql/rewrite/column_spelling.h"
#include "sql/source_types.h"
#include "sql/type_warnings.h"

namespace strom::sql {

namespace {

struct BoundTable {
  TableReference reference;
  std::shared_ptr<PushedFilters> filters;
  bool only_count = false;
  bool retried = false;
  std::set<size_t> tested = {};  // the columns that the filters depend on
};

constexpr const char* kCountedColumn = "strom counted";

Status replace_by_query(duckdb_v2_replacement_scan_info_handle info, const std::string& query) {
  const duckdb_v2_str text = duckdb_text(query);
  return STROM_DUCKDB_CALL(replacement_scan_set_subquery, info, &text);
}

Status replace_view(duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context,
                    const SqlName& name, TableAccess& access) {
  SqlCatalog& catalog = access.catalog;
  const std::optional<model::NamedView> view = STROM_TRY(catalog.view(name));
  if (!view) return {};
  access.is_plain_count = false;
  const auto query = catalog.expander().query_of(*view);
  if (!query.ok()) return catalog.refuse(query.error());
  if (const Status checked = check_view_settings(context, *query); !checked.ok())
    return catalog.refuse(in_context(checked.error(), "failed to read view {}", view->path));
  access.intervals += count_intervals(*query);
  access.view_has_with |= to_upper(*query).contains("WITH");
  return replace_by_query(info, *query);
}

Status replace_name(duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context,
                    TableAccess& access) {
  const SqlName name = STROM_TRY(replaced_name(info));
  const auto reference = STROM_TRY(access.catalog.reference(name));
  if (!reference) return replace_view(info, context, name, access);
  const std::string path = reference->name();
  const auto is_marker = [](const model::Column& column) {
    return equal_ignoring_case(column.name, kCountedColumn);
  };
  const bool counts = access.may_only_count && reference->is_plain() &&
                      std::ranges::none_of(reference->schema().columns(), is_marker);
  if (reference->is_plain()) access.replaced.try_emplace(name, reference->table().path);
  const bool is_unaware = access.catalog.is_unaware_of_types(name);
  if (is_unaware)
    warn_of_text_columns(reference->table(), parse_protected_name(name).has_value(), access.written,
                         access.catalog);
  const std::string list = is_unaware ? converting_list(*reference) : "";
  const bool is_read_by_key = access.direct.is_running() && reference->is_plain() &&
                              (access.derived.has_indexed_top(reference->table()) ||
                               STROM_TRY(access.derived.is_joined_by_key(reference->table().path)));
  if (!is_read_by_key && (!counts || !access.is_plain_count)) {
    if (const auto query = access.direct.replacement(*reference, context))
      return replace_by_query(info, list.empty() ? *query : fmt::format("SELECT {} FROM ({})", list, *query));
  }
  // A filter with a conversion that can fail passes only the projection that has it.
  if (counts) {
    return replace_by_query(
        info, fmt::format("SELECT * EXCLUDE (\"{}\"){} FROM {}({}, only_count := 1)", kCountedColumn,
                          list.empty() ? "" : list.substr(1), kScanFunction, string_literal(path)));
  }
  if (!list.empty())
    return replace_by_query(info,
                            fmt::format("SELECT {} FROM {}({})", list, kScanFunction, string_literal(path)));

  const duckdb_v2_str path_text = duckdb_text(path);
  const duckdb_v2_str function_text = duckdb_text(kScanFunction);
  auto function = STROM_DUCKDB_OWNER(qname);
  auto argument = STROM_DUCKDB_OWNER(value);
  duckdb_v2_factory_handle factory = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(context_get_factory, context, &factory));
  STROM_TRY(STROM_DUCKDB_CALL(value_create_varchar, factory, &path_text, argument.out()));
  STROM_TRY(STROM_DUCKDB_CALL(qname_create, &function_text, idx_t{1}, function.out()));
  STROM_TRY(STROM_DUCKDB_CALL(replacement_scan_set_function_name, info, function.get()));
  return STROM_DUCKDB_CALL(replacement_scan_add_argument, info, argument.get());
}

Result<std::optional<int64_t>> integer_argument(duckdb_v2_function_bind_info_handle info, idx_t index) {
  auto argument = STROM_DUCKDB_OWNER(value);
  bool is_null = false;
  int64_t number = 0;
  STROM_TRY(STROM_DUCKDB_CALL(function_bind_get_arg_value, info, index, argument.out()));
  STROM_TRY(STROM_DUCKDB_CALL(value_is_null, argument.get(), &is_null));
  if (is_null) return std::optional<int64_t>();
  STROM_TRY(STROM_DUCKDB_CALL(value_get_bigint, argument.get(), &number));
  return std::optional(number);
}

Result<TableReference> reference_of_call(duckdb_v2_function_bind_info_handle info, SqlCatalog& catalog) {
  TableReference reference = STROM_TRY(catalog.require(STROM_TRY(string_argument(info, 0))));
  const std::string wanted = STROM_TRY(string_argument(info, 1));
  std::vector<std::string> metadata;
  for (const std::string_view name : kMetadataColumns) {
    if (wanted.contains(name)) metadata.emplace_back(name);
  }
  STROM_TRY(reference.add_metadata(metadata));
  const std::string unit = STROM_TRY(string_argument(info, 2));
  const std::optional<int64_t> value = STROM_TRY(integer_argument(info, 3));
  if (!unit.empty() || value) STROM_TRY(reference.travel(unit, value));
  return reference;
}

// Returns the table's columns under their SQL names, unless the statement would confuse two of them.
Result<columnar::SchemaPtr> declared_schema(const TableReference& reference, TableAccess& access) {
  const std::vector<model::Column>& columns = reference.schema().columns();
  const auto other_columns = [&](const SqlName& name) -> std::vector<std::string> {
    const auto path = access.catalog.path_of(name);
    if (!path) return {};
    const auto table = access.catalog.find(*path);
    if (!table.ok() || !table->has_value() || (*table)->path == reference.table().path) return {};
    return sql_column_names((*table)->schema.columns());
  };
  std::vector<std::string> doubts;
  const SpelledTable table{reference.name(), columns, other_columns, access.catalog.expander().macros().names,
                           [&](const std::string& text) { doubts.push_back(text); }};
  for (const SqlTokens* tokens : access.written) {
    const Status checked = check_column_spelling(*tokens, table);
    if (!checked.ok()) return access.catalog.refuse(checked.error());
  }
  for (const std::string& doubt : doubts) {
    // Such a client may never show a warning.
    if (access.catalog.source().refuse_untimed_rows) {
      return access.catalog.refuse(make_error(
          kQueryInvalid, "{}; write out the names, or send the header `incomplete_results: warn`", doubt));
    }
    access.catalog.warn(doubt);
  }
  return columnar::from_arrow(columnar::row_schema(columns)->WithNames(sql_column_names(columns)));
}

// See RetriedRows. An earlier state of the table does not have the statement's writes.
Status check_retried(const BoundTable& bound, SqlCatalog& catalog) {
  RetriedRows* rows = catalog.retried_rows();
  const bool is_target = rows != nullptr && rows->table == bound.reference.table().path;
  if (bound.retried && (!is_target || !bound.reference.is_plain()))
    return catalog.refuse(
        make_error(kQueryInvalid, "the parameter retried of {} is internal", kScanFunction));
  if (bound.retried || !is_target || bound.reference.travels()) return {};
  rows->reads_table = true;
  return catalog.refuse(
      make_error(kQueryFailed, "the statement would read its own writes to {}", rows->table));
}

Status bind_table(TableAccess& access, duckdb_v2_function_bind_info_handle info,
                  duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context) {
  BoundTable bound{STROM_TRY(reference_of_call(info, access.catalog)), std::make_shared<PushedFilters>()};
  access.catalog.ingest_warnings().check(bound.reference.table().path);
  // The rewriter has replaced the name of such a table.
  if (!bound.reference.is_plain() && access.catalog.is_unaware_of_types({}))
    warn_of_text_columns(bound.reference.table(), false, access.written, access.catalog);
  bound.only_count = STROM_TRY(integer_argument(info, 4)) == 1 && bound.reference.is_plain();
  bound.retried = STROM_TRY(integer_argument(info, 5)) == 1;
  STROM_TRY(check_retried(bound, access.catalog));
  ++access.mentions[bound.reference.table().path];
  if (!(bound.only_count && access.is_plain_count) && !bound.retried)
    access.direct.note_scan(bound.reference, bound.filters);
  if (bound.reference.is_plain() && !bound.retried) access.derived.note_scan(bound.reference, bound.filters);
  if (access.explained && bound.reference.is_plain())
    access.explained->push_back({bound.reference, bound.filters});
  columnar::SchemaPtr schema = STROM_TRY(declared_schema(bound.reference, access));
  if (bound.only_count)
    schema =
        STROM_TRY(columnar::from_arrow(schema->AddField(0, arrow::field(kCountedColumn, arrow::boolean()))));
  STROM_TRY(declare_columns(result, context, *schema));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_bind_set_order_preservation, result,
                              DUCKDB_V2_ORDER_PRESERVATION_NO_ORDER));
  const auto rows = access.direct.is_rehearsal() || bound.retried
                        ? std::nullopt
                        : STROM_TRY(access.catalog.estimate_rows(bound.reference.table()));
  if (rows) {
    STROM_TRY(
        STROM_DUCKDB_CALL(table_function_bind_set_cardinality, result, static_cast<idx_t>(*rows), false));
  }
  return set_state(STROM_DUCKDB(function_bind_set_bind_data), info,
                   std::make_unique<BoundTable>(std::move(bound)));
}

// No filter is accepted: they only prune, and DuckDB applies them to the rows.
Status note_filters(duckdb_v2_table_function_filter_pushdown_info_handle info) {
  auto& bound = state_of<BoundTable>(STROM_DUCKDB(table_function_filter_pushdown_get_bind_data), info);
  const bool is_plain = bound.reference.is_plain();
  FilteredColumns columns{.first = bound.only_count ? size_t{1} : 0,
                          .with_null_tests = is_plain,
                          .logical = bound.reference.logical_columns().types};
  bound.filters->stored.push_back(STROM_TRY(implied_predicate(info, bound.reference.schema(), columns)));
  columns.folded = is_plain && !model::folded_indexes(bound.reference.table()).empty();
  if (columns.folded)
    bound.filters->folded.push_back(STROM_TRY(implied_predicate(info, bound.reference.schema(), columns)));
  return is_plain ? Status() : add_tested_columns(info, bound.tested);
}

// Warns once per scan that a condition on a system column drops rows for which it is NULL. Any thread.
class UntimedRowsWarning {
 public:
  UntimedRowsWarning(SqlCatalog& catalog, const scan::ScanRequest& request)
      : catalog_(catalog),
        source_(catalog.source()),
        table_(request.table.path),
        has_changelog_(request.table.has_primary_key()),
        columns_(request.tested_columns),
        armed_(source_.warn && !columns_.empty()) {}

  Status check(const columnar::Batch& batch) {
    if (batch == nullptr || !armed_) return {};
    for (const std::string& name : columns_) {
      const auto values = batch->GetColumnByName(name);
      if (values != nullptr && values->null_count() > 0) return report_nulls(name);
    }
    return {};
  }

 private:
  Status report_nulls(const std::string& column) {
    const bool is_time = column == columnar::kTimestampColumn;
    std::string text =
        fmt::format("some rows of {} have no {}, so the condition on it leaves them out", table_, column);
    if (has_changelog_) {
      text += fmt::format("; query {}.\"{}$changelog\" for the {} of changes", table_.database, table_.table,
                          is_time ? "times" : "positions");
    }
    if (source_.refuse_untimed_rows) {
      return catalog_.refuse(make_error(kQueryInvalid, "{}{} leave them out on purpose with coalesce({}, {})",
                                        text, has_changelog_ ? ", or" : ";", column,
                                        is_time ? "'epoch'" : "-1"));
    }
    if (armed_.exchange(false)) source_.warn(text);
    return {};
  }

  SqlCatalog& catalog_;
  const scan::Source& source_;
  const model::TablePath table_;
  const bool has_changelog_;
  const std::set<std::string> columns_;
  std::atomic<bool> armed_;
};

Status scan_retried_rows(duckdb_v2_table_function_init_global_info_handle info, const BoundTable& bound,
                         SqlCatalog& catalog) {
  const std::vector<size_t> wanted = STROM_TRY(wanted_columns(info));
  const RetriedRows* rows = catalog.retried_rows();
  if (rows == nullptr) return make_error(kQueryFailed, "the rows to evaluate again are gone");
  auto batches = std::make_shared<std::vector<columnar::Batch>>();
  for (const columnar::Batch& batch : rows->batches) {
    std::vector<int> indexes;
    for (const size_t column : wanted) {
      const std::string& name = bound.reference.schema().columns().at(column).name;
      indexes.push_back(batch->schema()->GetFieldIndex(name));
      if (indexes.back() < 0)
        return make_error(kQueryFailed, "the statement reads column {} without naming it", name);
    }
    batches->push_back(STROM_TRY(columnar::from_arrow(batch->SelectColumns(indexes))));
  }
  const auto make_cursor = [batches,
                            next = std::make_shared<std::atomic<size_t>>(0)]() -> columnar::BatchStream {
    return [batches, next]() -> Result<columnar::Batch> {
      const size_t index = (*next)++;
      return index < batches->size() ? (*batches)[index] : columnar::Batch();
    };
  };
  return start_scan(info, {1, make_cursor, [] { return 0.0; }}, catalog);
}

Result<columnar::Batch> matching_rows(const columnar::Batch& batch, const columnar::RowCondition& condition) {
  const std::vector<bool> matching = STROM_TRY(condition.matches(batch));
  const auto* bits = reinterpret_cast<const uint8_t*>(words_of(matching).data());
  return columnar::filter_rows(batch, {bits, bits + ((matching.size() + 7) / 8)});
}

Status open_scan(DerivedFilters& derived, duckdb_v2_table_function_init_global_info_handle info,
                 duckdb_v2_context_handle, SqlCatalog& catalog) {
  const auto& bound = state_of<BoundTable>(STROM_DUCKDB(table_function_init_global_get_bind_data), info);
  if (bound.retried) return scan_retried_rows(info, bound, catalog);
  std::vector<size_t> columns = STROM_TRY(wanted_columns(info));
  if (bound.only_count) {
    if (std::erase(columns, 0) > 0 && !columns.empty())
      return catalog.refuse(
          make_error(kQueryInvalid, "the parameter only_count of {} is internal", kScanFunction));
    for (size_t& column : columns) --column;
  }
  scan::ScanRequest request =
      bound.reference.request(columns, PushedFilters::any(bound.filters->stored), bound.tested);
  request.folded_filter = PushedFilters::any(bound.filters->folded);
  request.only_counted = columns.empty();
  request.cut = catalog.begin_scan(bound.reference);
  request.with_expired_rows = catalog.deletes_from(request.table.path);
  request.compact = bound.reference.is_plain();
  std::shared_ptr<const columnar::RowCondition> top;
  if (bound.reference.is_plain()) {
    format::AllOf joined = STROM_TRY(derived.join_filter(request.table.path, bound.filters.get()));
    if (joined.parts.empty())
      joined = STROM_TRY(derived.keys_of_alternatives(bound.reference, request.filter));
    if (matches_nothing(joined)) return start_scan(info, {1, scan::no_batches, [] { return 1.0; }}, catalog);
    if (!joined.parts.empty())
      request.filter = format::Predicate::all_of({std::move(request.filter), {std::move(joined)}});
    if (auto exact = derived.bound(request))
      top = std::make_shared<const columnar::RowCondition>(*std::move(exact), request.table.schema);
  }
  const auto untimed = std::make_shared<UntimedRowsWarning>(catalog, request);
  const auto counted = columns.empty() ? derived.counted_rows() : nullptr;
  const std::shared_ptr<scan::UnionScan> scan =
      STROM_TRY(scan::UnionScan::open(catalog.source(), std::move(request), &catalog.cancelled()));
  const auto make_cursor = [scan, untimed, top, counted]() -> columnar::BatchStream {
    return [shared = scan.get(), untimed, top, counted,
            cursor = scan::UnionScan::Cursor()]() mutable -> Result<columnar::Batch> {
      columnar::Batch batch = STROM_TRY(shared->next(cursor));
      while (counted != nullptr && batch != nullptr) {
        *counted += batch->num_rows();
        batch = STROM_TRY(shared->next(cursor));
      }
      if (!shared->reports_missing_values()) STROM_TRY(untimed->check(batch));
      return top != nullptr && batch != nullptr ? matching_rows(batch, *top) : with_change_names(batch);
    };
  };
  return start_scan(info, {scan->parallelism(), make_cursor, [scan] { return scan->progress(); }}, catalog);
}

void on_name(duckdb_v2_replacement_scan_info_handle info, duckdb_v2_context_handle context,
             DuckdbErrorOut error) {
  auto& access = state_of<TableAccess>(STROM_DUCKDB(replacement_scan_get_user_data), info);
  report(replace_name(info, context, access), access.catalog, error);
}

}  // namespace

Status register_tables(duckdb_v2_connection_handle connection, TableAccess& access) {
  STROM_TRY(register_source_types(connection));
  STROM_TRY(register_table_function(connection, kScanFunction,
                                    {{"name", "VARCHAR"},
                                     {"metadata", "VARCHAR", true},
                                     {"at_unit", "VARCHAR", true},
                                     {"at_value", "BIGINT", true},
                                     {"only_count", "BIGINT", true},
                                     {"retried", "BIGINT", true}},
                                    {access.catalog, std::bind_front(bind_table, std::ref(access)),
                                     note_filters, std::bind_front(open_scan, std::ref(access.derived))}));
  return register_table_names(connection, access);
}

Status register_table_names(duckdb_v2_connection_handle connection, TableAccess& access) {
  return register_replacement(connection, &access, on_name);
}

}  // namespace strom::sql
