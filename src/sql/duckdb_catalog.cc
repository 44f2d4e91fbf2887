#include "sql/duckdb_catalog.h"

#include <arrow/type.h>

#include "sql/catalog_rows.h"
#include "sql/duckdb_filter.h"
#include "sql/duckdb_scan.h"

namespace strom::sql {

namespace {

struct BoundListing {
  CatalogRows::Kind kind;
  std::string name;
  model::Schema schema = CatalogRows::schema_of(kind);
  std::vector<format::Predicate> filters = {};  // There is one per pushdown, and each holds for some scan.
};

struct RunningListing {
  CatalogRows rows;
  ChunkFeed feed = {};
};

Status bind_listing(duckdb_v2_function_bind_info_handle info,
                    duckdb_v2_table_function_bind_info_handle result, duckdb_v2_context_handle context) {
  const CatalogRows::Kind kind = STROM_TRY(CatalogRows::parse_kind(STROM_TRY(string_argument(info, 0))));
  auto bound = std::make_unique<BoundListing>(BoundListing{kind, STROM_TRY(string_argument(info, 1))});
  STROM_TRY(declare_columns(result, context, *columnar::row_schema(bound->schema.columns())));
  return set_state(STROM_DUCKDB(function_bind_set_bind_data), info, std::move(bound));
}

Status filter_listing(duckdb_v2_table_function_filter_pushdown_info_handle info) {
  auto& bound = state_of<BoundListing>(STROM_DUCKDB(table_function_filter_pushdown_get_bind_data), info);
  bound.filters.push_back(STROM_TRY(implied_predicate(info, bound.schema)));
  return {};
}

Status start_listing(duckdb_v2_table_function_init_global_info_handle info, duckdb_v2_context_handle context,
                     SqlCatalog& catalog) {
  const auto& bound = state_of<BoundListing>(STROM_DUCKDB(table_function_init_global_get_bind_data), info);
  auto running = std::make_unique<RunningListing>(RunningListing{
      {catalog, bound.kind, bound.name,
       bound.filters.empty() ? format::Predicate::all_of({}) : format::Predicate::any_of(bound.filters)}});
  STROM_TRY(running->feed.open(context, *columnar::row_schema(bound.schema.columns())));
  STROM_TRY(STROM_DUCKDB_CALL(table_function_init_global_set_max_threads, info, idx_t{1}));
  return set_state(STROM_DUCKDB(table_function_init_global_set_global_state), info, std::move(running));
}

Status continue_listing(duckdb_v2_table_function_exec_info_handle info, duckdb_v2_context_handle context) {
  auto& running = state_of<RunningListing>(STROM_DUCKDB(table_function_exec_get_global_state), info);
  return running.feed.produce(info, [&] {
    return running.rows.next([&](const model::Schema& schema) {
      return imported_types(context, *columnar::row_schema(schema.columns()));
    });
  });
}

}  // namespace

Status register_catalog(duckdb_v2_connection_handle connection, SqlCatalog& catalog) {
  return register_table_function(connection, "strom_catalog",
                                 {{"kind", "VARCHAR"}, {"name", "VARCHAR", true}},
                                 {catalog, bind_listing, filter_listing, start_listing, continue_listing});
}

}  // namespace strom::sql
