#include "ingest/topic/mapper.h"

#include <algorithm>

#include "base/contains.h"
#include "base/display_text.h"
#include "text/storable.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;

namespace {

// Collects the fields of one record into a row, or into the changes that the table needs first.
class RowAssembly {
 public:
  RowAssembly(const Columns& columns, const MapperOptions& options)
      : columns_(columns),
        nulls_bad_values_(options.nulls_bad_values),
        mode_(options.mode),
        cells_(columns.size(), Cell::kEmpty) {
    change_.row.fields.resize(columns.size());
  }

  // The key's fields come first.
  Status add_key(Field field) {
    if (field.value.is_null() && field.problem.empty()) field.problem = "a primary key cannot be null";
    const std::string name = field.name;
    STROM_TRY(place(std::move(field), Cell::kKey));
    if (columns_.size() == 0) change_.key.push_back(name);
    return {};
  }
  Status add(Field field) { return place(std::move(field), Cell::kValue); }
  Status add_unchanged(Field field) {
    field.value = Value();
    return place(std::move(field), Cell::kUnchanged);
  }

  Result<Change> finish(Change::Kind kind) && {
    if (!change_.evolution.empty() || !change_.rescaled.empty()) {
      std::vector<std::string> names;
      names.reserve(change_.evolution.add.size());
      for (const model::AddColumn& added : change_.evolution.add) names.push_back(added.column.name);
      STROM_TRY(model::check_new_columns(columns_.schema(), names));
      kind = Change::Kind::kEvolve;
    }
    if (change_.bytes > kMaxRecordBytes)
      return make_error(kBadRecord, "the row has more than {} bytes", kMaxRecordBytes);
    const bool partial = kind == Change::Kind::kWrite && contains(cells_, Cell::kUnchanged);
    for (size_t i = 0; kind == Change::Kind::kWrite && i < cells_.size(); ++i) {
      if (!columns_[i].type.nullable && change_.row.fields[i].is_null())
        return make_error(kBadRecord, "column '{}' is NOT NULL, but has no value", columns_[i].name);
      if (partial && cells_[i] != Cell::kUnchanged) change_.columns.push_back(static_cast<int32_t>(i));
    }
    change_.kind = partial ? Change::Kind::kUpdate : kind;
    return std::move(change_);
  }

 private:
  enum class Cell : uint8_t { kEmpty, kKey, kValue, kUnchanged };

  Status place(Field field, Cell role) {
    const bool is_next = next_ < columns_.size() && columns_[next_].name == field.name;
    const std::optional<size_t> position = is_next ? next_ : columns_.find(field.name);
    if (!position) return place_new(field, role);
    next_ = *position + 1;
    Cell& cell = cells_[*position];
    const bool repeats_key = cell == Cell::kKey && role != Cell::kKey;
    if (cell != Cell::kEmpty && !repeats_key)
      return make_error(kBadRecord, "two fields need the column '{}'", field.name);
    if (!repeats_key) cell = role;
    STROM_TRY(adapt(field, columns_[*position].type, cell == Cell::kKey));
    Value& stored = change_.row.fields[*position];
    if (!repeats_key) {
      stored = std::move(field.value);
    } else if (!field.value.is_null() && field.value != stored) {
      return make_error(kBadRecord, "column '{}' is {} in the key, but {} in the value", field.name,
                        excerpt(format::debug_text(stored)), excerpt(format::debug_text(field.value)));
    }
    return {};
  }

  Status place_new(Field& field, Cell role) {
    if (contains(change_.key, field.name)) return {};
    STROM_TRY(adapt(field, *field.type, role == Cell::kKey));
    if (field.inferred && role != Cell::kKey && field.value.is<int64_t>())
      change_.guessed.push_back(change_.evolution.add.size());
    change_.evolution.add.push_back({{field.name, *field.type}});
    return {};
  }

  // The rows of a log table cannot be rewritten. Outside Debezium, a string is more likely a producer's
  // mistake.
  bool rescale(const Field& field, const DataType& column) {
    if (mode_ == Mode::kAppend || !column.nullable ||
        (mode_ != Mode::kDebezium && field.value.is<std::string>()))
      return false;
    const std::optional<DataType> type = model::rescaled_type(*field.type, column);
    if (type) change_.rescaled.push_back({field.name, *type});
    return type.has_value();
  }

  // A key column cannot change, so it takes each value that it can hold.
  Status adapt(Field& field, const DataType& column, bool is_key) {
    Fit fit = fit_of(*field.type, column);
    if (is_key && (fit == Fit::kWidens || (fit == Fit::kNone && (field.value.is<std::string>() ||
                                                                 field.value.is<format::Decimal>()))))
      fit = Fit::kConverts;
    if (fit == Fit::kNone && !field.value.is_null()) {
      if (!is_key && rescale(field, column)) return {};
      return make_error(kTableStops, "column '{}' is {}, which cannot hold the field's type {}; {}",
                        field.name, column, *field.type,
                        is_key ? "check --key-format"
                               : "rename it, and add a column of its name that holds both, such as a STRING");
    }
    if (fit == Fit::kWidens)
      change_.evolution.modify.push_back({field.name, field.type->with_nullable(column.nullable)});
    if (fit == Fit::kConverts && !field.value.is_null())
      field = Field::of(field.name, column, convert_to(std::move(field.value), *field.type, column));
    if (!field.value.is_null()) {
      bool rounded = false;
      const Result<size_t> bytes = text::check_storable(field.value, column, rounded);
      if (rounded)
        field.problem =
            fmt::format("{} is more precise than {}", excerpt(format::debug_text(field.value)), column);
      if (!bytes.ok()) field.problem = bytes.error().message;
      change_.bytes += bytes.ok() ? *bytes : 0;
    }
    if (field.problem.empty()) return {};
    if (is_key || !nulls_bad_values_) {
      return make_error(
          kBadRecord, "column '{}': {}{}", excerpt(field.name), field.problem,
          is_key || mode_ != Mode::kDebezium ? "" : "; --on-bad-value null stores a null instead");
    }
    field.value = Value();
    ++change_.nulled_values;
    return {};
  }

  const Columns& columns_;
  bool nulls_bad_values_;
  Mode mode_;
  std::vector<Cell> cells_;
  size_t next_ = 0;  // Fields mostly come in the order of their columns.
  Change change_;
};

PartDecoder key_decoder(const MapperOptions& options) {
  const bool given = !options.key_format.empty();
  if (options.mode == Mode::kAppend)
    return {given ? options.key_format : "bytes",
            {.prefix = "_kafka_key", .scalar = "_kafka_key", .key = true},
            false};
  return {given ? options.key_format : options.format, {.scalar = "key", .key = true}, !given};
}

// A key that is a single value goes into the one key column of an existing table, whatever its name.
Status match_primary_key(Record& key, const Columns& columns) {
  const std::vector<std::string>& names = columns.schema().primary_key();
  if (key.fields.empty()) return make_error(kBadRecord, "the record has no key");
  if (names.size() == 1 && key.fields.size() == 1 && key.fields[0].name == "key")
    key.fields[0].name = names[0];
  const auto in_key = [&](const Field& field) { return contains(names, field.name); };
  if (names.empty() || (names.size() == key.fields.size() && std::ranges::all_of(key.fields, in_key)))
    return {};
  std::string found;
  for (const Field& field : key.fields) found += (found.empty() ? "" : ", ") + field.name;
  return make_error(kBadRecord, "expected a key with the fields ({}), found ({})", fmt::join(names, ", "),
                    excerpt(found));
}

std::optional<format::RowValue> key_values(Result<Record> key, const Columns& columns) {
  if (!key.ok() || !match_primary_key(*key, columns).ok()) return std::nullopt;
  RowAssembly row(columns, {});
  for (Field& field : key->fields) {
    if (!row.add_key(std::move(field)).ok()) return std::nullopt;
  }
  Result<Change> change = std::move(row).finish(Change::Kind::kDelete);
  if (!change.ok() || change->kind != Change::Kind::kDelete) return std::nullopt;
  format::RowValue values;
  for (const std::string& name : columns.schema().primary_key())
    values.fields.push_back(std::move(change->row.fields[*columns.find(name)]));
  return values;
}

// Connect's default converter of headers writes plain JSON, and its JsonConverter may add the schema.
std::optional<format::RowValue> header_key_values(const Buffer& header, const Columns& columns) {
  for (const auto make : {make_json_decoder, make_connect_json_decoder}) {
    const std::unique_ptr<Decoder> decoder = make({.scalar = "key", .key = true});
    if (auto values = key_values(decoder->decode(header, columns), columns)) return values;
  }
  return std::nullopt;
}

}  // namespace

Mapper::Mapper(MapperOptions options)
    : options_(std::move(options)),
      keys_(key_decoder(options_)),
      values_(options_.format, {.envelope = options_.mode == Mode::kDebezium}, false) {
  if (!options_.placeholder.empty()) placeholders_ = placeholder_values(options_.placeholder);
}

Result<Change> Mapper::map(const Message& message, const Columns& columns, OmittedValues omitted) {
  static const DataType kPartition = DataType::integer();
  static const DataType kOffset = DataType::big_int();
  static const DataType kTimestamp = DataType::timestamp_ltz(3);
  if (message.bytes() > kMaxRecordBytes)
    return make_error(kBadRecord, "the record has {} bytes, and the limit is {}", message.bytes(),
                      kMaxRecordBytes);
  Record value = STROM_TRY(values_.decode(message.value, columns));
  Result<Record> key = keys_.decode(message.key, columns);
  if (!key.ok()) return in_context(key.error(), "key");
  if (options_.mode != Mode::kAppend) return map_keyed(*std::move(key), std::move(value), columns, omitted);

  RowAssembly row(columns, options_);
  for (Field& field : value.fields) STROM_TRY(row.add(std::move(field)));
  STROM_TRY(row.add({"_kafka_partition", &kPartition, message.partition}));
  STROM_TRY(row.add({"_kafka_offset", &kOffset, message.offset}));
  STROM_TRY(row.add({"_kafka_timestamp", &kTimestamp, message.timestamp()}));
  for (Field& field : key->fields) STROM_TRY(row.add(std::move(field)));
  return std::move(row).finish(Change::Kind::kWrite);
}

Result<Change> Mapper::map_keyed(Record key, Record value, const Columns& columns,
                                 OmittedValues omitted) const {
  const std::string operation = value.operation.value_or(value.present ? "u" : "d");
  if (operation == "t")
    return make_error(kBadRecord, "the source table was truncated, and its rows are not deleted here");
  const bool inserts = operation == "c" || operation == "r";
  if (operation != "d" && (!value.present || (!inserts && operation != "u")))
    return make_error(kBadRecord, "expected the operation d, or c, r or u with a row in 'after'; found '{}'",
                      excerpt(operation));
  STROM_TRY(match_primary_key(key, columns));
  RowAssembly row(columns, options_);
  for (Field& field : key.fields) STROM_TRY(row.add_key(std::move(field)));
  if (operation == "d") return columns.size() == 0 ? Change() : std::move(row).finish(Change::Kind::kDelete);
  for (Field& field : value.fields) {
    const bool is_omitted = contains(placeholders_, field.value);
    const bool unchanged = is_omitted && omitted.has_row && (!inserts || omitted.repeated);
    if (is_omitted && omitted.old_row != nullptr && omitted.old_row->contains(field.name)) {
      const auto& [type, old] = omitted.old_row->at(field.name);
      field = Field::of(field.name, type, old);
    } else if (is_omitted && !unchanged) {
      field.value = Value();
      field.problem =
          "Debezium omitted the value, and the key has no earlier row; set REPLICA IDENTITY FULL on the "
          "source table";
    }
    STROM_TRY(unchanged ? row.add_unchanged(std::move(field)) : row.add(std::move(field)));
  }
  return std::move(row).finish(Change::Kind::kWrite);
}

std::optional<DebeziumEvent> Mapper::event(const Message& message, const Columns& columns) {
  if (options_.mode != Mode::kDebezium || message.bytes() > kMaxRecordBytes) return std::nullopt;
  const Result<Record> value = values_.decode(message.value, columns);
  Result<Record> key = keys_.decode(message.key, columns);
  if (!value.ok() || !key.ok()) return std::nullopt;
  DebeziumEvent event{value->operation.value_or(""), value->lsn, !key->fields.empty()};
  event.key = key_values(std::move(key), columns);
  if (!message.other_key.empty()) event.other_key = header_key_values(message.other_key, columns);
  for (const Field& field : value->fields) {
    if (contains(placeholders_, field.value)) event.omitted.push_back(field.name);
  }
  return event;
}

void Mapper::refine(Change& change, std::span<const Message> later, const Columns& columns) {
  constexpr size_t kLookahead = 1000;
  std::unordered_map<std::string, DataType*> guessed;
  for (const size_t index : change.guessed) {
    model::Column& column = change.evolution.add[index].column;
    guessed.emplace(column.name, &column.type);
  }
  for (const Message& message : later.first(guessed.empty() ? 0 : std::min(later.size(), kLookahead))) {
    if (message.bytes() > kMaxRecordBytes || values_.missing_schema(message.value)) continue;
    const Result<Record> record = values_.decode(message.value, columns);
    if (!record.ok()) continue;
    for (const Field& field : record->fields) {
      if (field.value.is<double>() && guessed.contains(field.name))
        *guessed.at(field.name) = DataType::float64();
    }
  }
}

}  // namespace strom::ingest::topic
