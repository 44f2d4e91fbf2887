#include "ingest/database/target_properties.h"

#include "base/contains.h"
#include "base/logging.h"
#include "ingest/target.h"
#include "model/number_types.h"

namespace strom::ingest::database {

using Logical = model::LogicalType::Kind;

namespace {

// The rows of a log table are not read for their scale.
constexpr int32_t kAssumedScale = 20;
constexpr size_t kMaxTableLabelBytes = 8 * model::kMaxLabelBytes;

size_t label_bytes(const model::LogicalType& type) {
  size_t bytes = 0;
  for (const std::string& label : type.labels) bytes += label.size() + 3;
  return bytes;
}

// Calls `visit` for a string, or for each one in an array, and returns whether any call has returned true.
template <class Visit>
bool visit_texts(const format::Value& value, const Visit& visit) {
  if (const auto* text = value.get_if<std::string>()) return visit(*text);
  bool found = false;
  if (const auto* array = value.get_if<format::ArrayValue>()) {
    for (const format::Value& element : array->elements) found = visit_texts(element, visit) || found;
  }
  return found;
}

bool cover_value(model::LogicalType& type, const format::Value& value) {
  return visit_texts(value, [&type](const std::string& text) {
    if (type.kind == Logical::kEnum &&
        (contains(type.labels, text) || label_bytes(type) + text.size() > model::kMaxLabelBytes))
      return false;
    return type.cover(text);
  });
}

// A user may have chosen STRING for a number or a time.
std::optional<model::LogicalType> told_type(const SourceColumn& source, const model::DataType& target) {
  using enum model::TypeRoot;
  if (!model::can_have_logical_type(target)) return std::nullopt;
  if (source.type.root == target.root)
    return source.logical != nullptr ? std::optional(*source.logical) : std::nullopt;
  if (source.type.root == kTime) return model::LogicalType{Logical::kInterval};
  const bool is_exact =
      model::is_number(source.type.root) && source.type.root != kFloat && source.type.root != kDouble;
  return is_exact ? std::optional(model::LogicalType{Logical::kNumeric}) : std::nullopt;
}

// Rows may still have the labels that the source has given up.
model::LogicalType merged_type(model::LogicalType told, const model::LogicalType& known) {
  if (label_bytes(told) > model::kMaxLabelBytes) return {Logical::kOther, told.to_string(), told.collation};
  if (known.kind != told.kind) return told;
  if (told.kind == Logical::kNumeric) return known;
  for (const std::string& label : known.labels) cover_value(told, label);
  return told;
}

// The enums of the last columns become kOther if the table's descriptor could not hold all labels.
void limit_labels(std::map<int32_t, model::LogicalType>& columns) {
  size_t bytes = 0;
  for (auto& [id, type] : columns) {
    bytes += label_bytes(type);
    if (bytes > kMaxTableLabelBytes && type.kind == Logical::kEnum)
      type = {Logical::kOther, type.to_string(), type.collation};
  }
}

}  // namespace

void TargetProperties::open(client::SourceWriter& writer) {
  writer_ = &writer;
  const model::TableInfo& target = writer.table();
  stored_ = {};
  columns_.clear();
  growing_in_.reset();
  for (const model::Properties* properties : {&target.properties, &target.custom_properties}) {
    for (const auto& [key, value] : *properties) {
      if (model::describes_source(key) || key == model::kLogicalTypesKey || key == model::kIngestReadOnlyKey)
        stored_.set(key, value);
      if (key == model::kSourceNameKey) source_name_ = value;
    }
  }
  for (const model::Column& column : target.schema.columns()) {
    if (const model::LogicalTypePtr type = model::logical_type_of(target, column))
      columns_[column.id] = *type;
  }
  note_key();
}

// A numeric counts before any row has a fraction, because the next one may.
void TargetProperties::note_key() {
  const model::Schema& schema = writer_->table().schema;
  has_respelled_keys_ = std::ranges::any_of(schema.primary_key(), [&](const std::string& name) {
    const auto found = columns_.find(schema.find(name)->id);
    return found != columns_.end() &&
           (!found->second.has_one_text() || found->second.kind == Logical::kNumeric);
  });
}

async::Task<Status> TargetProperties::follow(SourceName name, const std::vector<SourceColumn>& described,
                                             const ColumnLinks& links, Facts facts) {
  const model::TableInfo& target = writer_->table();
  const std::vector<model::Column>& all = target.schema.columns();
  source_name_ = name.to_string();
  growing_in_.reset();
  std::vector<model::Column> unmeasured;
  for (const ColumnLink& link : links.links) {
    const auto own = std::ranges::find(all, link.column, &model::Column::id);
    if (own == all.end()) continue;
    const auto source =
        std::ranges::find(described, link.name.empty() ? own->name : link.name, &SourceColumn::name);
    if (source == described.end()) continue;
    const std::optional<model::LogicalType> told = told_type(*source, own->type);
    if (!told) {
      columns_.erase(own->id);
      continue;
    }
    model::LogicalType& type = columns_[own->id];
    const bool is_stale = type.kind != Logical::kNumeric || !facts.has_covered;
    type = merged_type(*told, type);
    if (type.kind != Logical::kNumeric) continue;
    if (own->id > facts.last_filled_id) {
      type.padded_scale = type.padded_scale.value_or(0);
    } else if (is_stale || facts.client_wrote) {
      type.padded_scale.reset();
    }
    // cover() sees the rows before their conversion to text.
    if (source->type.root == model::TypeRoot::kDecimal) {
      type.scale = std::max(type.scale, source->type.scale);
      type.padded_scale.reset();
    }
    if (own->id > facts.last_filled_id || source->type.root == model::TypeRoot::kDecimal) continue;
    if (is_stale && !target.has_primary_key()) type.scale = std::max(type.scale, kAssumedScale);
    if (target.has_primary_key() && !type.padded_scale && (is_stale || !facts.client_wrote))
      unmeasured.push_back(*own);
  }
  std::erase_if(columns_, [&](const auto& entry) {
    return std::ranges::count(all, entry.first, &model::Column::id) == 0;
  });
  limit_labels(columns_);
  note_key();
  if (!unmeasured.empty()) STROM_CO_TRY(co_await measure(std::move(unmeasured)));
  co_return co_await store();
}

async::Task<Status> TargetProperties::measure(std::vector<model::Column> numerics) {
  STROM_CO_TRY(co_await writer_->flush(worker_.deadline()));
  log_info("ingest", "reading the scales of numbers table={}", writer_->table().path);
  client::KvScanOptions options{.at_once = 1};
  std::vector<model::LogicalType> types;
  for (const model::Column& column : numerics) {
    options.columns.push_back(column.name);
    types.emplace_back(columns_.at(column.id)).padded_scale = 0;
  }
  const auto scanner = STROM_CO_TRY(co_await client::KvScanner::open(
      worker_.connection(), writer_->table().path, std::move(options), worker_.deadline()));
  const auto cover_pages = [&](Result<std::vector<client::KvRows>> pages) -> Status {
    if (worker_.stopping()) return make_error(ErrorCode::kOperationNotAttempted, "the worker is stopping");
    for (const client::KvRows& page : STROM_TRY(std::move(pages))) {
      for (const format::RowValue& row : STROM_TRY(page.decode())) {
        for (size_t i = 0; i < types.size(); ++i) cover_value(types[i], row.fields[i]);
      }
    }
    return {};
  };
  Status read;
  while (read.ok() && !scanner->finished()) read = cover_pages(co_await scanner->poll(worker_.deadline()));
  co_await scanner->close();
  for (size_t i = 0; read.ok() && i < types.size(); ++i) columns_.at(numerics[i].id) = types[i];
  co_return read;
}

const std::vector<TargetProperties::Growing>& TargetProperties::growing() {
  const model::TableInfo& target = writer_->table();
  if (std::exchange(growing_in_, target.schema_id) == target.schema_id) return growing_;
  growing_.clear();
  for (size_t i = 0; i < target.schema.columns().size(); ++i) {
    const auto found = columns_.find(target.schema.columns()[i].id);
    if (found == columns_.end()) continue;
    model::LogicalType& type = found->second;
    if (type.kind == Logical::kNumeric || type.kind == Logical::kEnum) growing_.push_back({&type, i});
  }
  return growing_;
}

bool TargetProperties::lacks_label(const SourceRow& row, const RowMapper& mapper) {
  return std::ranges::any_of(growing(), [&](const Growing& column) {
    const auto source =
        column.type->kind == Logical::kEnum ? mapper.source_of(column.position) : std::nullopt;
    return source && visit_texts(row.values.fields[*source], [&column](const std::string& text) {
             return !contains(column.type->labels, text);
           });
  });
}

bool TargetProperties::cover(const SourceRow& row, const RowMapper& mapper) {
  bool has_grown = false;
  for (const auto& [type, position] : growing()) {
    if (const std::optional<size_t> source = mapper.source_of(position))
      has_grown = cover_value(*type, row.values.fields[*source]) || has_grown;
  }
  return has_grown;
}

// Without a setting, the table keeps what a user has given it.
model::Properties TargetProperties::wanted() const {
  namespace setting = model::pipeline_setting;
  model::Properties all;
  if (!source_name_.empty()) all.set(model::kSourceNameKey, source_name_);
  for (const auto& [id, type] : columns_) all.set(model::logical_type_key(id), type.to_json());
  for (const auto& [key, name, on] :
       {std::tuple(model::kLogicalTypesKey, setting::kTypes, "source"),
        std::tuple(model::kIngestReadOnlyKey, setting::kClientWrites, "refuse")}) {
    const std::string value = worker_.pipeline().setting(name);
    if (value == on) all.set(key, "true");
    if (value.empty() && stored_.contains(key)) all.set(key, *stored_.find(key));
  }
  return all;
}

async::Task<Status> TargetProperties::store() {
  model::Properties next = wanted();
  std::vector<client::PropertyChange> changes;
  for (const auto& [key, value] : next) {
    if (const std::string* now = stored_.find(key); now == nullptr || *now != value)
      changes.push_back({key, value});
  }
  for (const auto& [key, value] : stored_) {
    if (!next.contains(key)) changes.push_back({key, std::nullopt});
  }
  if (changes.empty()) co_return Status();
  client::Admin admin = worker_.admin();
  STROM_CO_TRY(co_await admin.alter_table(writer_->table().path, std::move(changes), worker_.deadline()));
  stored_ = std::move(next);
  co_return Status();
}

}  // namespace strom::ingest::database
