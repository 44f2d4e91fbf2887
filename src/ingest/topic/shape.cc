#include "ingest/topic/shape.h"

#include <algorithm>

#include "auth/crypto.h"
#include "text/json_value.h"

namespace strom::ingest::topic {

using format::Value;
using model::DataType;
using Kind = ShapeNode::Kind;

namespace {

// Prints raw values as JSON. The printed bytes of one record have a common limit.
class JsonPrinter {
 public:
  explicit JsonPrinter(const Shape& shape) : shape_(shape) {}

  Result<std::string> text_of(size_t node, Value& raw) {
    const Status printed = print(node, raw);
    earlier_bytes_ += out_.size();
    std::string text = std::exchange(out_, {});
    if (!printed.ok()) return printed.error();
    return text;
  }

 private:
  Status print(size_t index, Value& raw) {
    if (earlier_bytes_ + out_.size() > kMaxRecordBytes)
      return make_error(kBadRecord, "the record has more than {} bytes as JSON", kMaxRecordBytes);
    const ShapeNode& node = shape_[index];
    if (raw.is_null() || node.kind == Kind::kScalar) return print_scalar(node.scalar, raw);
    out_ += node.kind == Kind::kArray ? '[' : '{';
    STROM_TRY(print_items(node, raw));
    if (out_.back() == ',') out_.pop_back();
    out_ += node.kind == Kind::kArray ? ']' : '}';
    return {};
  }

  Status print_scalar(const Scalar& scalar, Value& raw) {
    const Value value = STROM_TRY(scalar.convert(std::move(raw)));
    if (const auto* bytes = value.get_if<Buffer>()) {
      out_ += '"' + auth::to_base64(as_text(*bytes)) + '"';
    } else {
      out_ += text::json_text(value, scalar.type);
    }
    return {};
  }

  Status print_items(const ShapeNode& node, Value& raw) {
    if (node.kind == Kind::kArray) {
      for (Value& element : raw.get<format::ArrayValue>().elements)
        STROM_TRY(print_item(node.members[0], element));
      return {};
    }
    if (node.kind == Kind::kMap) return print_entries(node, raw.get<format::MapValue>());
    std::vector<Value>& fields = raw.get<format::RowValue>().fields;
    if (node.kind == Kind::kUnion)
      return print_member(node.members[static_cast<size_t>(fields[0].get<int64_t>())], fields[1]);
    for (size_t i = 0; i < fields.size(); ++i) STROM_TRY(print_member(node.members[i], fields[i]));
    return {};
  }

  Status print_entries(const ShapeNode& node, format::MapValue& map) {
    for (size_t i = 0; i < map.keys.size(); ++i) {
      const size_t start = out_.size();
      STROM_TRY(print(node.members[0].node, map.keys[i]));
      if (out_[start] != '"')
        out_.replace(start, std::string::npos, text::json_source_text(out_.substr(start)));
      out_ += ':';
      STROM_TRY(print_item(node.members[1], map.values[i]));
    }
    return {};
  }

  Status print_member(const ShapeNode::Member& member, Value& raw) {
    out_ += text::json_source_text(member.name) + ":";
    return print_item(member, raw);
  }

  Status print_item(const ShapeNode::Member& member, Value& raw) {
    STROM_TRY(print(member.node, raw));
    out_ += ',';
    return {};
  }

  const Shape& shape_;
  std::string out_;
  size_t earlier_bytes_ = 0;
};

DataType column_type(const Shape& shape, const ShapeNode& node) {
  if (node.kind == Kind::kScalar) return node.scalar.type;
  const bool of_scalars = std::ranges::all_of(node.members, [&](const ShapeNode::Member& member) {
    return shape[member.node].kind == Kind::kScalar;
  });
  const auto type_of = [&](size_t member) { return shape[node.members[member].node].scalar.type; };
  if (of_scalars && node.kind == Kind::kArray) return DataType::array(type_of(0));
  if (of_scalars && node.kind == Kind::kMap) return DataType::map(type_of(0).not_null(), type_of(1));
  return DataType::string();
}

// Converts a scalar, or a collection of scalars.
Result<Value> native_value(const Shape& shape, const ShapeNode& node, Value raw) {
  if (node.kind == Kind::kScalar) return node.scalar.convert(std::move(raw));
  const auto convert_all = [&](size_t member, std::vector<Value>& values) -> Status {
    for (Value& value : values)
      value = STROM_TRY(shape[node.members[member].node].scalar.convert(std::move(value)));
    return {};
  };
  if (node.kind == Kind::kArray) {
    STROM_TRY(convert_all(0, raw.get<format::ArrayValue>().elements));
  } else {
    STROM_TRY(convert_all(0, raw.get<format::MapValue>().keys));
    STROM_TRY(convert_all(1, raw.get<format::MapValue>().values));
  }
  return raw;
}

std::optional<size_t> find_member(const ShapeNode& node, std::string_view name) {
  for (size_t i = 0; node.kind == Kind::kRecord && i < node.members.size(); ++i) {
    if (node.members[i].name == name) return i;
  }
  return std::nullopt;
}

}  // namespace

Error not_an_envelope() {
  return make_error(kBadRecord,
                    "expected a Debezium event with the fields 'op' and 'after'; check --mode and --format");
}

Result<Layout> Layout::make(Shape shape, const Naming& naming) {
  Layout layout;
  layout.shape_ = std::move(shape);
  size_t row = layout.shape_.root;
  layout.as_json_ = naming.as_json;
  if (naming.as_json) {
    layout.leaves_.push_back({.name = naming.scalar, .node = row, .type = DataType::string()});
    return layout;
  }
  if (naming.envelope) {
    const ShapeNode& root = layout.shape_[row];
    layout.operation_ = find_member(root, "op");
    layout.after_ = find_member(root, "after");
    if (!layout.operation_ || !layout.after_) return not_an_envelope();
    layout.source_ = find_member(root, "source");
    if (layout.source_) layout.lsn_ = find_member(layout.shape_[root.members[*layout.source_].node], "lsn");
    row = root.members[*layout.after_].node;
  }
  const bool is_record = layout.shape_[row].kind == Kind::kRecord;
  std::vector<const ShapeNode*> enclosing;
  STROM_TRY(layout.add_leaves({.name = is_record ? naming.prefix : naming.scalar, .node = row}, enclosing));
  return layout;
}

Status Layout::add_leaves(Leaf leaf, std::vector<const ShapeNode*>& enclosing) {
  const ShapeNode& node = shape_[leaf.node];
  const bool flattens = node.kind == Kind::kRecord && (enclosing.empty() || !node.members.empty()) &&
                        enclosing.size() < kMaxFlattenedDepth && std::ranges::count(enclosing, &node) == 0;
  if (leaves_.size() == kMaxColumns || leaf.name.size() > kMaxColumnNameBytes) {
    return make_error(kTableStops, "the schema needs more than {} columns, or a name of more than {} bytes",
                      kMaxColumns, kMaxColumnNameBytes);
  }
  if (!flattens) {
    leaf.type = column_type(shape_, node);
    leaves_.push_back(std::move(leaf));
    return {};
  }
  enclosing.push_back(&node);
  for (size_t i = 0; i < node.members.size(); ++i) {
    Leaf nested{nested_name(leaf.name, node.members[i].name), leaf.path, node.members[i].node};
    nested.path.push_back(i);
    STROM_TRY(add_leaves(std::move(nested), enclosing));
  }
  enclosing.pop_back();
  return {};
}

Result<Record> Layout::flatten(Value raw) const {
  Record record;
  Value* row = &raw;
  if (after_ && !raw.is_null()) {
    std::vector<Value>& envelope = raw.get<format::RowValue>().fields;
    if (!envelope[*operation_].is<std::string>()) return not_an_envelope();
    record.operation = envelope[*operation_].get<std::string>();
    if (lsn_ && !envelope[*source_].is_null()) {
      const Value& lsn = envelope[*source_].get<format::RowValue>().fields[*lsn_];
      if (lsn.is<int64_t>()) record.lsn = lsn.get<int64_t>();
    }
    row = &envelope[*after_];
  }
  record.present = !row->is_null();
  if (!record.present) return record;
  JsonPrinter printer(shape_);
  const auto value_of = [&](const Leaf& leaf, Value& found) -> Result<Value> {
    const ShapeNode& node = shape_[leaf.node];
    if (found.is_null()) return Value();
    if (!as_json_ && (node.kind == Kind::kScalar || leaf.type.is_nested()))
      return native_value(shape_, node, std::move(found));
    return Value(STROM_TRY(printer.text_of(leaf.node, found)));
  };
  record.fields.reserve(leaves_.size());
  for (const Leaf& leaf : leaves_) {
    Value* found = row;
    for (const size_t member : leaf.path) {
      if (!found->is_null()) found = &found->get<format::RowValue>().fields[member];
    }
    record.fields.push_back(Field::of(leaf.name, leaf.type, value_of(leaf, *found)));
  }
  return record;
}

}  // namespace strom::ingest::topic
