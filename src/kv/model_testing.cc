#include "kv/model_testing.h"

#include <algorithm>
#include <limits>

namespace strom::kv::testing {

using format::Value;
using model::DataType;

namespace {

using Written = std::vector<bool>;

TableSpec table(model::Properties properties, bool aggregates = false) {
  const auto function = [aggregates](const char* name) {
    return aggregates ? std::optional(model::AggFunction{.type = name, .parameters = {}}) : std::nullopt;
  };
  return {.schema = model::SchemaBuilder()
                        .column("id", DataType::integer())
                        .column("version", DataType::big_int(), std::nullopt, function("first_value"))
                        .column("amount", DataType::integer(), std::nullopt, function("sum"))
                        .column("best", DataType::integer(), std::nullopt, function("max"))
                        .column("name", DataType::string(), std::nullopt, function("last_value"))
                        .primary_key({"id"})
                        .build()
                        .value(),
          .properties = std::move(properties)};
}

// Tables whose changelog has results only keep their rows INDEXED, so that both formats are tested.
model::Properties properties(const char* engine, bool results_only) {
  model::Properties properties;
  if (engine != nullptr) properties.set(model::kMergeEngineKey, engine);
  if (results_only) properties.set(model::kChangelogImageKey, "WAL");
  if (results_only) properties.set("table.kv.format", "INDEXED");
  return properties;
}

RowValue replace(const RowValue& old, const RowValue& row, const Written& written) {
  RowValue merged = old;
  for (size_t i = 0; i < written.size(); ++i) {
    if (written[i]) merged.fields[i] = row.fields[i];
  }
  return merged;
}

RowValue keep_first(const RowValue& old, const RowValue& /*row*/, const Written& /*written*/) { return old; }

RowValue keep_newest(const RowValue& old, const RowValue& row, const Written& /*written*/) {
  const auto version = [](const RowValue& of) {
    const auto* number = of.fields[1].get_if<int64_t>();
    return number != nullptr ? *number : std::numeric_limits<int64_t>::min();
  };
  return version(old) <= version(row) ? row : old;
}

// first_value, sum, max and last_value; the added column has last_value_ignore_nulls.
RowValue aggregate(const RowValue& old, const RowValue& row, const Written& written) {
  RowValue merged = old;
  const auto both = [&](size_t column, auto combine) {
    const Value& a = old.fields[column];
    const Value& b = row.fields[column];
    if (!written[column] || b.is_null()) return;
    merged.fields[column] = a.is_null() ? b : combine(a, b);
  };
  both(1, [](const Value& a, const Value&) { return a; });
  both(2, [](const Value& a, const Value& b) { return Value(a.get<int32_t>() + b.get<int32_t>()); });
  both(3, [](const Value& a, const Value& b) { return Value(std::max(a.get<int32_t>(), b.get<int32_t>())); });
  if (written[4]) merged.fields[4] = row.fields[4];
  both(5, [](const Value&, const Value& b) { return b; });
  return merged;
}

std::optional<DataType> wider_type(const DataType& type) {
  if (type.root == model::TypeRoot::kTinyInt) return DataType::small_int();
  if (type.root == model::TypeRoot::kSmallInt) return DataType::integer();
  if (type.root == model::TypeRoot::kInteger) return DataType::big_int();
  return std::nullopt;
}

Value as_integer(const Value& value, model::TypeRoot root) {
  if (value.is_null()) return value;
  const int64_t number = value.is<int8_t>()    ? value.get<int8_t>()
                         : value.is<int16_t>() ? value.get<int16_t>()
                         : value.is<int32_t>() ? value.get<int32_t>()
                                               : value.get<int64_t>();
  if (root == model::TypeRoot::kTinyInt) return static_cast<int8_t>(number);
  if (root == model::TypeRoot::kSmallInt) return static_cast<int16_t>(number);
  return root == model::TypeRoot::kInteger ? Value(static_cast<int32_t>(number)) : Value(number);
}

ModelEngine with_ttl(const std::vector<ModelEngine>& engines, std::string_view name, bool event_time) {
  ModelEngine engine = *std::ranges::find(engines, name, &ModelEngine::name);
  engine.name += event_time ? "_event_ttl" : "_ttl";
  engine.table.properties.set(model::kKvTtlKey, fmt::format("{} ms", kModelTtlMs));
  engine.table.properties.set(model::kKvValueLayoutKey, "2");
  if (event_time) engine.table.properties.set(model::kKvTtlTimeColumnKey, "version");
  return engine;
}

}  // namespace

ModelSchemas::ModelSchemas(TabletSite& site) : site_(site), templates_(site.table->info()->schema.columns()) {
  for (size_t i = 0; i < templates_.size(); ++i)
    live_[std::exchange(templates_[i].id, model::kNoFieldId)] = i;
  templates_[3].type = DataType::tiny_int();  // to be widened again
  templates_.push_back({.name = "note", .type = DataType::string()});
}

std::optional<size_t> ModelSchemas::alter() {
  const auto below = [this](size_t count) {
    return static_cast<size_t>(site_.site.world.random(0, count - 1));
  };
  std::vector<model::Column> columns = site_.table->info()->schema.columns();
  const size_t chosen = below(kModelColumns);
  const auto at = std::ranges::find(columns, chosen, [&](const auto& column) { return live_.at(column.id); });
  std::optional<size_t> dropped;
  if (at == columns.end()) {
    live_[site_.table->info()->schema.highest_field_id() + 1] = chosen;
    columns.insert(below(2) == 0 ? columns.end() : columns.begin(), templates_[chosen]);
  } else if (const auto wider = wider_type(at->type); wider && chosen >= 2 && below(3) > 0) {
    at->type = *wider;
  } else if (chosen >= 3 && below(2) == 0) {
    live_.erase(at->id);
    columns.erase(at);
    dropped = chosen;
  } else if (chosen >= 2 && below(2) == 0) {
    at->name += "_";
  } else {
    std::swap(*at, columns[below(columns.size())]);
  }
  site_.alter(std::move(columns));
  return dropped;
}

std::vector<std::optional<size_t>> ModelSchemas::columns_of(model::SchemaId schema) const {
  std::vector<std::optional<size_t>> columns;
  for (const model::Column& column : site_.table->schemas().find(schema)->schema->columns())
    columns.push_back(live_.contains(column.id) ? std::optional(live_.at(column.id)) : std::nullopt);
  return columns;
}

RowValue ModelSchemas::to_model(model::SchemaId schema, const RowValue& row) const {
  RowValue result{std::vector<Value>(kModelColumns)};
  const auto columns = columns_of(schema);
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!columns[i]) continue;
    const bool is_int = *columns[i] == 2 || *columns[i] == 3;
    result.fields[*columns[i]] =
        is_int ? as_integer(row.fields[i], model::TypeRoot::kInteger) : row.fields[i];
  }
  return result;
}

RowValue ModelSchemas::from_model(model::SchemaId schema, const RowValue& row) const {
  RowValue result;
  const auto columns = columns_of(schema);
  for (size_t i = 0; i < columns.size(); ++i) {
    const model::TypeRoot root = site_.table->schemas().find(schema)->row_type.fields[i].type.root;
    if (root == model::TypeRoot::kString) {
      result.fields.push_back(columns[i] ? row.fields[*columns[i]] : Value("dropped"));
    } else {
      result.fields.push_back(as_integer(columns[i] ? row.fields[*columns[i]] : Value(127), root));
    }
  }
  return result;
}

const RowValue* TimedRows::find(int32_t id, int64_t now_ms) const {
  const auto found = rows.find(id);
  if (found == rows.end()) return nullptr;
  const Row& row = found->second;
  const int64_t* since =
      options.kv_ttl_time_column ? row.values.fields[1].get_if<int64_t>() : &row.written_ms;
  return options.kv_ttl && since != nullptr && now_ms - *since >= kModelTtlMs ? nullptr : &row.values;
}

std::map<int32_t, RowValue> TimedRows::unexpired(int64_t now_ms) const {
  std::map<int32_t, RowValue> found;
  for (const auto& [id, row] : rows) {
    if (find(id, now_ms) != nullptr) found[id] = row.values;
  }
  return found;
}

void TimedRows::clear_column(size_t column) {
  for (auto& [id, row] : rows) row.values.fields[column] = Value();
}

const std::vector<ModelEngine>& model_engines() {
  static const auto* const kEngines = [] {
    auto* engines = new std::vector<ModelEngine>();
    for (const bool results_only : {false, true}) {
      const std::string image = results_only ? "wal" : "full";
      engines->push_back({.name = "default_" + image,
                          .table = table(properties(nullptr, results_only)),
                          .merge = replace,
                          .partial_updates = true,
                          .deletes = true});
      engines->push_back({.name = "first_row_" + image,
                          .table = table(properties("FIRST_ROW", results_only)),
                          .merge = keep_first});
      engines->push_back({.name = "versioned_" + image,
                          .table = table(properties("VERSIONED", results_only)),
                          .merge = keep_newest});
      engines->back().table.properties.set(model::kMergeVersionColumnKey, "version");
    }
    // Its changelog always says what was before.
    engines->push_back({.name = "aggregation",
                        .table = table(properties("AGGREGATION", false), true),
                        .merge = aggregate,
                        .partial_updates = true,
                        .deletes = true});
    engines->back().table.properties.set(model::kDeleteBehaviorKey, "ALLOW");
    for (const char* name : {"default_full", "first_row_wal"})
      engines->push_back(with_ttl(*engines, name, false));
    for (const char* name : {"default_wal", "aggregation"})
      engines->push_back(with_ttl(*engines, name, true));
    return engines;
  }();
  return *kEngines;
}

void Model::apply(const ModelWrite& write, Offset end, int64_t now_ms) {
  now_ms_ = now_ms;
  Written written(kModelColumns, write.targets.empty());
  for (const int32_t column : write.targets) written[static_cast<size_t>(column)] = true;
  const RowValue& row = write.row.row;
  const int32_t id = row.fields[0].get<int32_t>();
  const RowValue* old = rows_.find(id, now_ms);
  if (write.row.removed) {
    if (old != nullptr && (engine_.deletes || write.overwrite)) remove(*old, written, end);
  } else if (old != nullptr) {
    // These change nothing, so they do not restart the TTL.
    const bool first_row = !write.overwrite && rows_.options.merge_engine == model::MergeEngine::kFirstRow;
    if (first_row || write.targets.size() == 1) return;
    change(id, write.overwrite ? replace(*old, row, written) : engine_.merge(*old, row, written), end);
  } else {
    change(id, replace({std::vector<Value>(kModelColumns)}, row, written), end);
  }
}

// A partial delete takes the columns that it names; the row goes when no other has a value.
void Model::remove(const RowValue& old, const Written& written, Offset end) {
  RowValue rest = old;
  bool empty = true;
  for (size_t i = 1; i < kModelColumns; ++i) {
    if (written[i]) rest.fields[i] = Value();
    empty = empty && rest.fields[i].is_null();
  }
  change(old.fields[0].get<int32_t>(), empty ? std::nullopt : std::optional(rest), end);
}

void Model::change(int32_t id, std::optional<RowValue> row, Offset end) {
  const auto old = rows_.rows.find(id);
  changes_.push_back({end, id, old == rows_.rows.end() ? std::nullopt : std::optional(old->second)});
  if (row) {
    rows_.rows[id] = {*std::move(row), now_ms_};
  } else {
    rows_.rows.erase(id);
  }
}

void Model::drop_column(size_t column) {
  rows_.clear_column(column);
  for (Change& change : changes_) {
    if (change.before) change.before->values.fields[column] = Value();
  }
}

void Model::roll_back(Offset log_end) {
  while (!changes_.empty() && changes_.back().end > log_end) {
    Change& last = changes_.back();
    if (last.before) {
      rows_.rows[last.id] = *std::move(last.before);
    } else {
      rows_.rows.erase(last.id);
    }
    changes_.pop_back();
  }
}

}  // namespace strom::kv::testing
