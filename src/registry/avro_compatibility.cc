// Follows section "Schema Resolution" of the Avro specification. Logical types are not compared.
#include <set>

#include "avro/names.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "registry/compatibility.h"

namespace strom::registry {

namespace {

bool is_promotion(AvroKind from, AvroKind to) {
  using enum AvroKind;
  return (from >= kInt && from < to && to <= kDouble) || (from == kString && to == kBytes) ||
         (from == kBytes && to == kString);
}

// Returns 0 if the types do not match, and more for a closer match.
int match_quality(const AvroType& reader, const AvroType& writer) {
  if (reader.kind != writer.kind) return is_promotion(writer.kind, reader.kind) ? 1 : 0;
  if (reader.name == writer.name) return 3;
  if (contains(reader.aliases, writer.name)) return 2;
  return avro::avro_simple_name(reader.name) == avro::avro_simple_name(writer.name) ? 1 : 0;
}

std::string describe_avro_type(const AvroType& type) {
  return fmt::format("{}{}{}", avro_kind_name(type.kind), type.name.empty() ? "" : " ", excerpt(type.name));
}

// Checks the value's outermost level. Any branch of a union may match.
bool fits_type(const json::Sorted& value, const AvroSchema& schema, AvroTypeIndex index) {
  using enum AvroKind;
  const AvroType& type = schema[index];
  const AvroKind kind = type.kind;
  if (kind == kUnion)
    return std::ranges::any_of(type.children,
                               [&](AvroTypeIndex branch) { return fits_type(value, schema, branch); });
  if (kind == kNull) return value.is_null();
  if (kind == kBoolean) return value.is_boolean();
  if (kind == kInt || kind == kLong) return value.is_number_integer();
  if (kind == kFloat || kind == kDouble)
    return value.is_number() || value == "NaN" || value == "Infinity" || value == "-Infinity";
  if (kind == kArray) return value.is_array();
  if (kind == kRecord || kind == kMap) return value.is_object();
  return value.is_string() && (kind != kEnum || contains(type.symbols, value.get<std::string>()));
}

// It uses a work list, since chains of named types can be longer than the stack allows.
class AvroComparison {
 public:
  explicit AvroComparison(Reading<AvroSchema> schemas) : reader_(schemas.reader), writer_(schemas.writer) {}

  Conflict run() {
    pending_.push_back({reader_.root_index, writer_.root_index, ""});
    while (!pending_.empty()) {
      if (++steps_ + pending_.size() > kMaxComparisonSteps) return kTooComplex;
      const Pair pair = pending_.back();
      pending_.pop_back();
      if (!seen_.emplace(pair.reader, pair.writer).second) continue;
      if (Conflict conflict = compare(pair))
        return pair.field.empty() ? *conflict : fmt::format("field {}: {}", excerpt(pair.field), *conflict);
    }
    return std::nullopt;
  }

 private:
  struct Pair {
    AvroTypeIndex reader;
    AvroTypeIndex writer;
    std::string_view field;
  };

  Conflict compare(const Pair& pair) {
    const AvroType& reader = reader_[pair.reader];
    const AvroType& writer = writer_[pair.writer];
    if (writer.kind == AvroKind::kUnion) {
      for (const AvroTypeIndex branch : writer.children)
        pending_.push_back({pair.reader, branch, pair.field});
      return std::nullopt;
    }
    if (reader.kind == AvroKind::kUnion) return choose_branch(pair);
    if (match_quality(reader, writer) == 0)
      return fmt::format("{} cannot be read as {}", describe_avro_type(writer), describe_avro_type(reader));
    if (reader.size != writer.size)
      return fmt::format("a fixed of {} bytes cannot be read as one of {}", writer.size, reader.size);
    if (!reader.children.empty()) pending_.push_back({reader.children[0], writer.children[0], pair.field});
    steps_ += reader.symbols.size() + writer.fields.size();
    const std::set<std::string_view> symbols(reader.symbols.begin(), reader.symbols.end());
    for (const std::string& symbol : writer.symbols) {
      if (!reader.default_symbol && !symbols.contains(symbol))
        return fmt::format("the reader's {} has no symbol {} and no default", describe_avro_type(reader),
                           excerpt(symbol));
    }
    return compare_fields(reader, writer);
  }

  Conflict choose_branch(const Pair& pair) {
    const std::vector<AvroTypeIndex>& branches = reader_[pair.reader].children;
    steps_ += branches.size();
    const auto quality = [&](AvroTypeIndex branch) {
      return match_quality(reader_[branch], writer_[pair.writer]);
    };
    const auto best = std::ranges::max_element(branches, {}, quality);
    if (best == branches.end() || quality(*best) == 0)
      return fmt::format("the reader's union has no branch for {}", describe_avro_type(writer_[pair.writer]));
    pending_.push_back({*best, pair.writer, pair.field});
    return std::nullopt;
  }

  Conflict compare_fields(const AvroType& reader, const AvroType& writer) {
    std::map<std::string_view, AvroTypeIndex> written;
    for (const AvroField& field : writer.fields) written[field.name] = field.type;
    for (const AvroField& field : reader.fields) {
      auto found = written.find(field.name);
      for (const std::string& alias : field.aliases) {
        if (found == written.end()) found = written.find(alias);
      }
      if (found != written.end()) {
        pending_.push_back({field.type, found->second, field.name});
      } else if (!field.default_value || !fits_type(*field.default_value, reader_, field.type)) {
        return fmt::format("field {} of {} needs a default of its type, because the writer lacks it",
                           excerpt(field.name), describe_avro_type(reader));
      }
    }
    return std::nullopt;
  }

  const AvroSchema& reader_;
  const AvroSchema& writer_;
  std::vector<Pair> pending_;
  std::set<std::pair<AvroTypeIndex, AvroTypeIndex>> seen_;
  size_t steps_ = 0;
};

}  // namespace

Conflict find_conflict(Reading<AvroSchema> schemas) { return AvroComparison(schemas).run(); }

}  // namespace strom::registry
