#include "avro/encoder.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

#include "base/endian.h"

namespace strom::avro {
namespace {

template <class T>
bool is_json_integer(const nlohmann::json& value) {
  if (value.is_number_unsigned()) return std::in_range<T>(value.get<uint64_t>());
  return value.is_number_integer() && std::in_range<T>(value.get<int64_t>());
}

// Looks at the top level of the value only.
bool fits_avro(const AvroType& type, const nlohmann::json& value) {
  switch (type.kind) {
    case AvroKind::kNull:
      return value.is_null();
    case AvroKind::kBoolean:
      return value.is_boolean();
    case AvroKind::kInt:
      return is_json_integer<int32_t>(value);
    case AvroKind::kLong:
      return is_json_integer<int64_t>(value);
    case AvroKind::kFloat:
      return value.is_number() && (!std::isfinite(value.get<double>()) ||
                                   std::abs(value.get<double>()) <= std::numeric_limits<float>::max());
    case AvroKind::kDouble:
      return value.is_number();
    case AvroKind::kBytes:
      return value.is_binary();
    case AvroKind::kFixed:
      return value.is_binary() && value.get_binary().size() == type.size;
    case AvroKind::kString:
      return value.is_string();
    case AvroKind::kEnum:
      return value.is_string() && std::ranges::count(type.symbols, value.get_ref<const std::string&>()) > 0;
    case AvroKind::kArray:
      return value.is_array();
    case AvroKind::kRecord:
    case AvroKind::kMap:
      return value.is_object();
    case AvroKind::kUnion:
      return false;
  }
  return false;
}

// True if a value that fits also reads back unchanged.
bool is_lossless_avro(const AvroType& type, const nlohmann::json& value) {
  if (type.kind == AvroKind::kDouble) return value.is_number_float();
  if (type.kind == AvroKind::kFloat)
    return value.is_number_float() && double{value.get<float>()} == value.get<double>();
  return type.kind != AvroKind::kRecord ||
         (value.size() == type.fields.size() && std::ranges::all_of(type.fields, [&](const AvroField& field) {
            return value.contains(field.name);
          }));
}

class AvroEncoder {
 public:
  AvroEncoder(Buffer& out, const AvroSchema& schema) : out_(out), schema_(schema) {}

  Status encode(const AvroType& type, const nlohmann::json& value, int depth) {
    if (depth > kMaxAvroDepth) return mismatch(fmt::format("nested more than {} levels deep", kMaxAvroDepth));
    if (type.kind == AvroKind::kUnion) return encode_union(type, value, depth);
    if (!fits_avro(type, value))
      return mismatch(fmt::format("this {} is not a valid {}", value.type_name(), avro_kind_name(type.kind)));
    if (type.kind == AvroKind::kRecord) return encode_record(type, value, depth);
    if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) return encode_items(type, value, depth);
    encode_scalar(type, value);
    return {};
  }

 private:
  Error mismatch(std::string_view reason) const {
    return make_error(ErrorCode::kCorruptRecord, "failed to encode Avro field '{}': {}",
                      fmt::join(path_, "."), reason);
  }

  Status encode_union(const AvroType& type, const nlohmann::json& value, int depth) {
    for (const bool lossless : {true, false}) {
      for (size_t i = 0; i < type.children.size(); ++i) {
        const AvroType& branch = schema_[type.children[i]];
        if (!fits_avro(branch, value) || (lossless && !is_lossless_avro(branch, value))) continue;
        put_avro_long(out_, static_cast<int64_t>(i));
        return encode(branch, value, depth);
      }
    }
    return mismatch(fmt::format("this {} fits no branch of the union", value.type_name()));
  }

  Status encode_record(const AvroType& type, const nlohmann::json& value, int depth) {
    for (const AvroField& field : type.fields) {
      path_.emplace_back(field.name);
      const AvroType& field_type = schema_[field.type];
      if (const auto found = value.find(field.name); found != value.end()) {
        STROM_TRY(encode(field_type, *found, depth + 1));
      } else {
        nlohmann::json fallback = field.default_value.value_or(nullptr);
        if (fallback.is_string() &&
            (field_type.kind == AvroKind::kBytes || field_type.kind == AvroKind::kFixed))
          fallback = nlohmann::json::binary(avro_default_bytes(fallback.get<std::string>()));
        STROM_TRY(encode(field_type, fallback, depth + 1));
      }
      path_.pop_back();
    }
    return {};
  }

  Status encode_items(const AvroType& type, const nlohmann::json& value, int depth) {
    if (!value.empty()) put_avro_long(out_, static_cast<int64_t>(value.size()));
    for (auto item = value.begin(); item != value.end(); ++item) {
      if (type.kind == AvroKind::kMap) put_avro_bytes(out_, as_bytes(item.key()));
      STROM_TRY(encode(schema_[type.children.front()], *item, depth + 1));
    }
    put_avro_long(out_, 0);
    return {};
  }

  template <class T>
  void put_float(T value) {
    out_.resize(out_.size() + sizeof(T));
    store_le(out_.data() + out_.size() - sizeof(T), value);
  }

  void encode_scalar(const AvroType& type, const nlohmann::json& value) {
    switch (type.kind) {
      case AvroKind::kBoolean:
        return out_.push_back(value.get<bool>() ? 1 : 0);
      case AvroKind::kInt:
      case AvroKind::kLong:
        return put_avro_long(out_, value.get<int64_t>());
      case AvroKind::kFloat:
        return put_float(value.get<float>());
      case AvroKind::kDouble:
        return put_float(value.get<double>());
      case AvroKind::kBytes:
        return put_avro_bytes(out_, value.get_binary());
      case AvroKind::kFixed:
        return append(out_, value.get_binary());
      case AvroKind::kString:
        return put_avro_bytes(out_, as_bytes(value.get_ref<const std::string&>()));
      case AvroKind::kEnum:
        return put_avro_long(out_, std::ranges::find(type.symbols, value.get_ref<const std::string&>()) -
                                       type.symbols.begin());
      default:
        return;
    }
  }

  Buffer& out_;
  const AvroSchema& schema_;
  std::vector<std::string_view> path_;
};

}  // namespace

Buffer avro_default_bytes(const std::string& text) {
  Buffer bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<uint8_t>(text[i]);
    if (byte >= 0xc0 && i + 1 < text.size()) byte = static_cast<uint8_t>((byte << 6) | (text[++i] & 0x3f));
    bytes.push_back(byte);
  }
  return bytes;
}

void put_avro_long(Buffer& out, int64_t value) {
  uint64_t bits = (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63);
  for (; bits >= 0x80; bits >>= 7) out.push_back(static_cast<uint8_t>(bits | 0x80));
  out.push_back(static_cast<uint8_t>(bits));
}

void put_avro_bytes(Buffer& out, ByteView bytes) {
  put_avro_long(out, static_cast<int64_t>(bytes.size()));
  append(out, bytes);
}

Status put_avro_value(Buffer& out, const AvroSchema& schema, const nlohmann::json& value) {
  return AvroEncoder(out, schema).encode(schema.root(), value, 0);
}

}  // namespace strom::avro
