#include "sql/derived_filters.h"

#include <arrow/api.h>

#include "base/contains.h"
#include "columnar/constraint.h"
#include "columnar/row_condition.h"
#include "model/table_index.h"
#include "scan/cut.h"
#include "scan/pruning.h"
#include "scan/scan_plan.h"
#include "scan/union_scan.h"
#include "sql/source_types.h"

namespace strom::sql {

using format::Predicate;
using format::Value;

namespace {

constexpr size_t kMaxAlternatives = 8;
constexpr int kMaxTopAttempts = 3;
constexpr int64_t kTopWidening = 8;
// A table that cannot be read by key is read twice only if the other one is this many times as large.
constexpr int64_t kJoinedSizeRatio = 20;
constexpr size_t kMaxJoinedBytes = size_t{4} << 20;

bool is_integer_type(const model::DataType& type) {
  using enum model::TypeRoot;
  return type.root == kTinyInt || type.root == kSmallInt || type.root == kInteger || type.root == kBigInt;
}

bool compares_alike(const model::DataType& a, const model::DataType& b) {
  return (is_integer_type(a) && is_integer_type(b)) ||
         (scan::has_exact_keys(a) && a.with_nullable(true) == b.with_nullable(true));
}

// Returns nothing if DuckDB gets the column as it is stored.
std::optional<model::LogicalType::Kind> converted_kind(const model::TableInfo& table, size_t column) {
  const model::LogicalTypePtr type = converted_type(table, table.schema.columns()[column]);
  return type != nullptr ? std::optional(type->kind) : std::nullopt;
}

// ANS-3: the values of other columns are not equal, or not in order, as their texts are.
bool is_compared_as_stored(const model::TableInfo& table, size_t column) {
  const model::LogicalTypePtr type = converted_type(table, table.schema.columns()[column]);
  return type == nullptr || type->sorts_as_text();
}

// Returns null for an integer that the type cannot hold.
Value as_joined_value(const Value& value, const model::DataType& type) {
  if (!is_integer_type(type) || value.is_null()) return value;
  const int64_t number = value.is<int8_t>()    ? value.get<int8_t>()
                         : value.is<int16_t>() ? value.get<int16_t>()
                         : value.is<int32_t>() ? value.get<int32_t>()
                                               : value.get<int64_t>();
  const auto as = [number]<class T>(T) {
    return std::in_range<T>(number) ? Value(static_cast<T>(number)) : Value();
  };
  if (type.root == model::TypeRoot::kTinyInt) return as(int8_t{});
  if (type.root == model::TypeRoot::kSmallInt) return as(int16_t{});
  return type.root == model::TypeRoot::kInteger ? as(int32_t{}) : as(int64_t{});
}

// Whether two reads at one cut return the same rows.
bool is_repeatable(const model::TableInfo& table) {
  return !table.has_primary_key() ||
         (table.options.changelog_image == model::ChangelogImage::kFull && !table.options.kv_ttl);
}

Predicate with_parts(Predicate filter, format::AllOf more) {
  more.parts.push_back(std::move(filter));
  return {std::move(more)};
}

// Returns alternatives of which every matching row meets one, or null.
const format::AnyOf* first_alternatives(const Predicate& filter) {
  if (const auto* any = std::get_if<format::AnyOf>(&filter.node))
    return any->parts.size() > 1 ? any
           : any->parts.empty()  ? nullptr
                                 : first_alternatives(any->parts.front());
  if (const auto* all = std::get_if<format::AllOf>(&filter.node)) {
    for (const Predicate& part : all->parts) {
      if (const format::AnyOf* found = first_alternatives(part)) return found;
    }
  }
  return nullptr;
}

}  // namespace

void DerivedFilters::begin_statement() {
  const std::scoped_lock lock(mutex_);
  shape_ = {};
  scans_.clear();
  tables_.clear();
  counted_rows_ = nullptr;
  attempts_ = 0;
  stored_rows_.reset();
}

void DerivedFilters::note_scan(const TableReference& reference,
                               std::shared_ptr<const PushedFilters> filters) {
  const std::scoped_lock lock(mutex_);
  tables_.try_emplace(reference.table().path, BoundTable{reference})
      .first->second.filters.push_back(std::move(filters));
}

void DerivedFilters::set_shape(QueryShape shape) {
  const std::scoped_lock lock(mutex_);
  const auto has_cut = [this](const ShapeColumn& column) {
    const auto bound = tables_.find(column.of.table);
    return bound != tables_.end() && bound->second.filters.size() == column.of.count &&
           catalog_.cut_of(bound->second.reference) != nullptr;
  };
  std::erase_if(shape.links, [&](const JoinLink& link) {
    if (!has_cut(link.target) || !has_cut(link.source)) return true;
    const model::TableInfo& target = tables_.at(link.target.of.table).reference.table();
    const model::TableInfo& source = tables_.at(link.source.of.table).reference.table();
    return !target.has_primary_key() || !is_repeatable(source) ||
           converted_kind(target, link.target.position) != converted_kind(source, link.source.position) ||
           !is_compared_as_stored(target, link.target.position) ||
           !is_compared_as_stored(source, link.source.position) ||
           !compares_alike(target.schema.columns()[link.target.position].type,
                           source.schema.columns()[link.source.position].type);
  });
  for (const JoinLink& link : shape.links) catalog_.cut()->use_of(link.source.of.table).is_named_once = false;
  if (shape.top && (!has_cut(shape.top->column) ||
                    !is_compared_as_stored(tables_.at(shape.top->column.of.table).reference.table(),
                                           shape.top->column.position)))
    shape.top.reset();
  wanted_rows_ = shape.top ? shape.top->limit + shape.top->offset : 0;
  if (shape.is_count) counted_rows_ = std::make_shared<std::atomic<int64_t>>(0);
  shape_ = std::move(shape);
}

// The first call comes between two bindings, the last of which DuckDB has optimized.
void DerivedFilters::list_joined_scans() {
  if (!scans_.empty()) return;
  for (const JoinLink& link : shape_.links) {
    for (const Mention& mention : {link.target.of, link.source.of}) {
      if (std::ranges::count(scans_, mention, &Scan::mention) > 0) continue;
      const BoundTable& bound = tables_.at(mention.table);
      const PushedFilters& own = *bound.filters[bound.filters.size() - mention.count + mention.number];
      scans_.push_back({mention, &bound.reference, PushedFilters::any(own.stored)});
    }
  }
}

DerivedFilters::Scan& DerivedFilters::scan_of(const Mention& mention) {
  return *std::ranges::find(scans_, mention, &Scan::mention);
}

Result<bool> DerivedFilters::names_keys(const model::TableInfo& table, Predicate filter) {
  scan::ScanRequest request{.table = table, .filter = std::move(filter)};
  return scan::filter_names_keys(
      *STROM_TRY(scan::ScanParts::make(catalog_.source(), std::move(request), nullptr)));
}

// Whether values of this column, with those of other joins and filters, make up a key or the start of an
// index.
bool DerivedFilters::can_use(const Scan& scan, size_t column) const {
  const model::TableInfo& table = scan.reference->table();
  const auto has_values = [&](const std::string& name) {
    const size_t position = table.schema.index_of(name).value();
    return columnar::constraint_on(scan.filter, position).values ||
           std::ranges::any_of(shape_.links, [&](const JoinLink& link) {
             return link.target.of == scan.mention && link.target.position == position;
           });
  };
  const std::string& name = table.schema.columns()[column].name;
  const std::vector<std::string>& key = table.schema.primary_key();
  if (contains(key, name) && std::ranges::all_of(key, has_values)) return true;
  return std::ranges::any_of(model::table_indexes(table), [&](const model::TableIndex& index) {
    const std::vector<std::string> columns = index.column_names();
    const auto own = std::ranges::find(columns, name);
    return own != columns.end() && std::all_of(columns.begin(), own, has_values);
  });
}

Result<format::AllOf> DerivedFilters::join_filter(const model::TablePath& table,
                                                  const PushedFilters* filters) {
  const std::scoped_lock lock(mutex_);
  list_joined_scans();
  for (Scan& scan : scans_) {
    if (scan.mention.table != table) continue;
    const auto& bound = tables_.at(table).filters;
    if (bound[bound.size() - scan.mention.count + scan.mention.number].get() == filters)
      return derive(scan, {});
  }
  return format::AllOf();
}

Result<bool> DerivedFilters::is_joined_by_key(const model::TablePath& table) {
  const std::scoped_lock lock(mutex_);
  list_joined_scans();
  for (Scan& scan : scans_) {
    if (scan.mention.table == table && !STROM_TRY(derive(scan, {})).parts.empty()) return true;
  }
  return false;
}

// `path` has the tables that wait for this one.
Result<format::AllOf> DerivedFilters::derive(Scan& scan, std::vector<Mention> path) {
  constexpr size_t kMaxJoinDepth = 4;
  if (scan.joined) return *scan.joined;
  const model::TableInfo& table = scan.reference->table();
  const bool is_first = path.empty();
  path.push_back(scan.mention);
  format::AllOf joined;
  for (const JoinLink& link : shape_.links) {
    if (link.target.of != scan.mention || contains(path, link.source.of) || path.size() > kMaxJoinDepth ||
        !can_use(scan, link.target.position))
      continue;
    if (STROM_TRY(names_keys(table, with_parts(scan.filter, joined)))) break;
    Values values = STROM_TRY(read_values(link, path));
    if (!values) continue;
    if (values->empty()) return *(scan.joined = format::AllOf{{Predicate::any_of({})}});
    auto listed =
        Predicate::compare(table.schema, link.target.position, format::Operator::kIn, *std::move(values));
    if (listed.ok()) joined.parts.push_back(*std::move(listed));
  }
  if (is_first || !joined.parts.empty()) scan.joined = joined;
  return joined;
}

// Returns nothing if the source is not cheap to read, or has too many values.
Result<DerivedFilters::Values> DerivedFilters::read_values(const JoinLink& link,
                                                           const std::vector<Mention>& path) {
  Scan& source = scan_of(link.source.of);
  const model::TableInfo& table = source.reference->table();
  const model::TableInfo& target = scan_of(link.target.of).reference->table();
  const format::AllOf joined = STROM_TRY(derive(source, path));
  if (matches_nothing(joined)) return Values(std::in_place);
  const Predicate filter = with_parts(source.filter, joined);
  if (!STROM_TRY(names_keys(table, filter))) {
    const bool has_no_filter = columnar::RowCondition(filter, table.schema).columns().empty();
    const std::optional<int64_t> rows = STROM_TRY(catalog_.estimate_rows(table));
    const std::optional<int64_t> target_rows = STROM_TRY(catalog_.estimate_rows(target));
    const bool is_tiny = rows && std::cmp_less_equal(*rows, scan::kMaxJoinedKeys);
    if (!rows || !target_rows ||
        (is_tiny ? *rows * 2 > *target_rows : has_no_filter || *rows > *target_rows / kJoinedSizeRatio))
      return Values();
  }
  return distinct_values(*source.reference, filter, link.source.position,
                         target.schema.columns()[link.target.position].type);
}

// Returns the values of a column in the rows that may pass the filter, or nothing if they are too many.
Result<DerivedFilters::Values> DerivedFilters::distinct_values(const TableReference& source,
                                                               const Predicate& filter, size_t position,
                                                               const model::DataType& as) {
  const model::TableInfo& table = source.table();
  const columnar::RowCondition condition(filter, table.schema);
  std::vector<std::string> columns = condition.columns();
  const std::string& name = table.schema.columns()[position].name;
  if (!contains(columns, name)) columns.push_back(name);
  const auto scan = STROM_TRY(scan::UnionScan::open(
      catalog_.source(),
      {.table = table, .columns = columns, .filter = filter, .cut = catalog_.begin_scan(source)},
      &catalog_.cancelled()));
  const auto less = [](const Value& a, const Value& b) { return format::sql_order(a, b) < 0; };
  std::set<Value, decltype(less)> values;
  size_t bytes = 0;
  scan::UnionScan::Cursor cursor;
  while (const columnar::Batch batch = STROM_TRY(scan->next(cursor))) {
    const std::vector<bool> matching = STROM_TRY(condition.matches(batch));
    const auto column = batch->GetColumnByName(name);
    for (size_t row = 0; row < matching.size(); ++row) {
      if (!matching[row]) continue;
      Value value = as_joined_value(columnar::value_at(*column, static_cast<int64_t>(row)), as);
      const size_t size = value.is<std::string>() ? value.get<std::string>().size()
                          : value.is<Buffer>()    ? value.get<Buffer>().size()
                                                  : 0;
      if (!value.is_null() && values.insert(std::move(value)).second) bytes += size;
      if (values.size() > scan::kMaxJoinedKeys || bytes > kMaxJoinedBytes) return Values();
    }
  }
  return Values(std::in_place, values.begin(), values.end());
}

Result<format::AllOf> DerivedFilters::keys_of_alternatives(const TableReference& reference,
                                                           const Predicate& filter) {
  const model::TableInfo& table = reference.table();
  const std::vector<std::string>& key = table.schema.primary_key();
  if (key.size() != 1 || !scan::has_exact_keys(table.schema.find(key.front())->type) ||
      !is_repeatable(table) || !model::has_indexes(table.properties) || catalog_.deletes_from(table.path))
    return format::AllOf();
  const format::AnyOf* alternatives = first_alternatives(filter);
  if (alternatives == nullptr || alternatives->parts.size() > kMaxAlternatives ||
      catalog_.cut_of(reference) == nullptr || STROM_TRY(names_keys(table, filter)))
    return format::AllOf();
  for (const Predicate& part : alternatives->parts) {
    if (!STROM_TRY(names_keys(table, part))) return format::AllOf();
  }
  catalog_.cut()->use_of(table.path).is_named_once = false;
  const size_t position = table.schema.index_of(key.front()).value();
  std::vector<Value> keys;
  for (const Predicate& part : alternatives->parts) {
    Values own = STROM_TRY(distinct_values(reference, part, position, table.schema.columns()[position].type));
    if (!own) return format::AllOf();
    std::ranges::move(*own, std::back_inserter(keys));
  }
  if (keys.empty()) return format::AllOf{{Predicate::any_of({})}};
  return format::AllOf{
      {STROM_TRY(Predicate::compare(table.schema, position, format::Operator::kIn, std::move(keys)))}};
}

bool DerivedFilters::has_indexed_top(const model::TableInfo& table) {
  const std::scoped_lock lock(mutex_);
  if (!shape_.top || shape_.top->column.of.table != table.path) return false;
  const std::string& name = table.schema.columns()[shape_.top->column.position].name;
  return std::ranges::any_of(model::table_indexes(table), [&](const model::TableIndex& index) {
    return index.ordered && contains(index.column_names(), name);
  });
}

bool matches_nothing(const format::AllOf& joined) {
  const auto* first = joined.parts.empty() ? nullptr : std::get_if<format::AnyOf>(&joined.parts.front().node);
  return first != nullptr && first->parts.empty();
}

void DerivedFilters::widen() {
  const std::scoped_lock lock(mutex_);
  wanted_rows_ = std::exchange(stored_rows_, std::nullopt).value_or(0) * kTopWidening;
  ++attempts_;
}

// Any error is left to the scan, which can plan again.
std::optional<Predicate> DerivedFilters::bound(scan::ScanRequest& request) {
  const std::scoped_lock lock(mutex_);
  const std::optional<TopShape>& top = shape_.top;
  if (!top || top->column.of.table != request.table.path || attempts_ == kMaxTopAttempts ||
      !contains(request.columns, request.table.schema.columns()[top->column.position].name))
    return std::nullopt;
  scan::Source quiet = catalog_.source();
  quiet.warn = nullptr;
  const auto parts = scan::ScanParts::make(quiet, request, &catalog_.cancelled());
  auto found = parts.ok() ? scan::find_top_bound(**parts, {top->column.position, top->descending,
                                                           top->nulls_first, wanted_rows_})
                          : parts.error();
  if (!found.ok() || !*found) return std::nullopt;
  scan::TopBound& bound = **found;
  stored_rows_ = bound.stored_rows;
  request.filter = Predicate::all_of({std::move(request.filter), std::move(bound.pruning)});
  request.compact = false;
  request.filtered_snapshot = bound.snapshot;
  request.short_index = std::move(bound.short_index);
  return std::move(bound.exact);
}

}  // namespace strom::sql
