// Encodes JSON as Avro. Unlike the writer of Avro files, it reads logical types from text, and refuses a
// member that the schema lacks.
#include <fmt/ranges.h>

#include "auth/crypto.h"
#include "avro/encoder.h"
#include "base/display_text.h"
#include "base/endian.h"
#include "ingest/topic/avro_scalar.h"
#include "ingest/topic/encoders.h"
#include "registry/avro_schema.h"
#include "text/json_value.h"
#include "text/time_text.h"
#include "text/value_text.h"

namespace strom::ingest::topic {

namespace {

Error avro_mismatch(std::string_view expected, const text::Json& value) {
  return make_error(kBadRecord, "expected {}, found {}", expected, excerpt(text::json_source_text(value)));
}

// Returns the shortest two's complement, or one of `size` bytes.
Result<Buffer> unscaled_bytes(const std::string& digits, const Scalar& scalar, std::optional<size_t> size) {
  if (scalar.type.root != model::TypeRoot::kDecimal)
    return make_error(kBadRecord, "decimals of more than 38 digits are not supported");
  const format::Value value = STROM_TRY(parse_exact(digits, scalar.type));
  const format::Int128 unscaled = value.get<format::Decimal>().unscaled;
  Buffer bytes;
  for (format::Int128 rest = unscaled;; rest >>= 8) {
    bytes.insert(bytes.begin(), static_cast<uint8_t>(rest & 0xff));
    if (rest >= -128 && rest < 128) break;
  }
  if (size && *size > bytes.size())
    bytes.insert(bytes.begin(), *size - bytes.size(), unscaled < 0 ? 0xff : 0);
  return bytes;
}

Result<int64_t> ticks_of(const std::string& given, const Scalar& scalar) {
  using enum model::TypeRoot;
  if (scalar.type.root == kDate) return int64_t{STROM_TRY(text::parse_date(given))};
  const bool of_day = scalar.type.root == kTime || scalar.type.root == kString;
  const format::Timestamp time = STROM_TRY(
      text::parse_timestamp(of_day ? "1970-01-01 " + given : given, scalar.type.root == kTimestampLtz));
  const int64_t nanos_per_tick = scalar.digits == 3 ? 1'000'000 : scalar.digits == 6 ? 1'000 : 1;
  const format::Int128 nanos = format::Int128{time.millis} * 1'000'000 + time.nanos_of_milli;
  const format::Int128 ticks = nanos / nanos_per_tick;
  if (nanos % nanos_per_tick == 0 && ticks >= INT64_MIN && ticks <= INT64_MAX)
    return static_cast<int64_t>(ticks);
  return make_error(kBadRecord, "expected a time that fits {} digits of a second, found '{}'", scalar.digits,
                    excerpt(given));
}

class AvroJsonEncoder {
 public:
  explicit AvroJsonEncoder(const avro::AvroSchema& schema) : schema_(schema) {}

  Result<Buffer> run(const text::Json& value) && {
    const avro::AvroType& root = schema_.root();
    // Confluent's serializers write a value of the schema "bytes" without its length.
    if (root.kind == avro::AvroKind::kBytes && root.logical == avro::AvroLogical::kNone)
      return bytes_of(root, value, false);
    STROM_TRY(encode(root, value, false, 0));
    return std::move(out_);
  }

 private:
  // A default has the spelling of the schema: bytes are code points, and a decimal is its bytes.
  Status encode(const avro::AvroType& type, const text::Json& value, bool is_default, size_t depth) {
    using enum avro::AvroKind;
    STROM_TRY(budget_.spend(sizeof(format::Value), depth));
    if (type.kind == kUnion) return encode_union(type, value, is_default, depth);
    if (type.kind == kRecord) return encode_record(type, value, is_default, depth);
    if (type.kind != kArray && type.kind != kMap) return encode_scalar(type, value, is_default);
    if (type.kind == kArray ? !value.is_array() : !value.is_object())
      return avro_mismatch(type.kind == kArray ? "an array" : "an object", value);
    if (!value.empty()) avro::put_avro_long(out_, static_cast<int64_t>(value.size()));
    for (auto item = value.begin(); item != value.end(); ++item) {
      if (type.kind == kMap) avro::put_avro_bytes(out_, as_bytes(item.key()));
      STROM_TRY(encode(schema_[type.children[0]], *item, is_default, depth + 1));
    }
    avro::put_avro_long(out_, 0);
    return {};
  }

  // The first pass looks for a tag. A string is tried as text before it is taken for base64 or a number.
  Status encode_union(const avro::AvroType& type, const text::Json& value, bool is_default, size_t depth) {
    const size_t start = out_.size();
    Status failure = avro_mismatch("a value of the union", value);
    for (int pass = 0; pass < 3; ++pass) {
      for (size_t i = 0; i < type.children.size(); ++i) {
        const avro::AvroType& branch = schema_[type.children[i]];
        const std::string tag = branch.name.empty() ? std::string(avro_kind_name(branch.kind)) : branch.name;
        const bool is_text = branch.kind == avro::AvroKind::kString || branch.kind == avro::AvroKind::kEnum;
        if (pass == 0 ? !value.is_object() || value.size() != 1 || !value.contains(tag)
                      : (pass == 1) != is_text)
          continue;
        avro::put_avro_long(out_, static_cast<int64_t>(i));
        Status encoded = encode(branch, pass == 0 ? value.front() : value, is_default, depth + 1);
        if (encoded.ok()) return {};
        STROM_TRY(budget_.spend(out_.size() - start));
        out_.resize(start);
        if (type.children.size() <= 2 && branch.kind != avro::AvroKind::kNull) failure = std::move(encoded);
      }
    }
    return failure;
  }

  Status encode_record(const avro::AvroType& type, const text::Json& value, bool is_default, size_t depth) {
    if (!value.is_object()) return avro_mismatch("an object", value);
    for (const auto& entry : value.items()) {
      if (std::ranges::count(type.fields, entry.key(), &avro::AvroField::name) == 0)
        return make_error(kBadRecord, "{} has no field '{}'", excerpt(type.name), excerpt(entry.key()));
    }
    for (const avro::AvroField& field : type.fields) {
      const auto given = value.find(field.name);
      const Status encoded =
          given != value.end() ? encode(schema_[field.type], *given, is_default, depth + 1)
                               : encode(schema_[field.type],
                                        field.default_value ? text::Json(*field.default_value) : text::Json(),
                                        true, depth + 1);
      if (encoded.ok()) continue;
      if (given == value.end())
        return make_error(kBadRecord, "the field '{}' is missing", excerpt(field.name));
      return in_context(encoded.error(), "field {}", excerpt(field.name));
    }
    return {};
  }

  static Result<Buffer> bytes_of(const avro::AvroType& type, const text::Json& value, bool is_default) {
    const Scalar scalar = avro_scalar(type);
    const std::string given = value.is_string() ? value.get<std::string>() : text::json_source_text(value);
    if (scalar.form == Scalar::Form::kDecimal && !is_default) {
      return unscaled_bytes(given, scalar,
                            type.kind == avro::AvroKind::kFixed ? std::optional(type.size) : std::nullopt);
    }
    if (!value.is_string()) return avro_mismatch("a string", value);
    if (is_default) return avro::avro_default_bytes(given);
    if (scalar.form == Scalar::Form::kUuid) {
      std::string digits = given;
      std::erase(digits, '-');
      return from_hex(digits);
    }
    const auto decoded = auth::from_base64(given);
    if (!decoded) return avro_mismatch("bytes in base64", value);
    return Buffer(decoded->begin(), decoded->end());
  }

  Status encode_number(const avro::AvroType& type, const text::Json& value) {
    using enum avro::AvroKind;
    const Scalar scalar = avro_scalar(type);
    const bool is_time = scalar.form == Scalar::Form::kTicks || scalar.type.root == model::TypeRoot::kDate;
    const bool is_word = value == "NaN" || value == "Infinity" || value == "-Infinity";
    std::string digits = value.is_string() ? value.get<std::string>() : text::json_source_text(value);
    if (is_time && value.is_string()) {
      digits = std::to_string(STROM_TRY(ticks_of(digits, scalar)));
    } else if (!value.is_number() && !value.is_binary() && !is_word) {
      return avro_mismatch("a number", value);
    }
    const format::Value number =
        STROM_TRY(text::parse_value(digits, type.kind == kInt    ? model::DataType::integer()
                                            : type.kind == kLong ? model::DataType::big_int()
                                                                 : scalar.type));
    if (type.kind == kInt || type.kind == kLong) {
      avro::put_avro_long(out_, type.kind == kInt ? number.get<int32_t>() : number.get<int64_t>());
      return {};
    }
    const size_t start = out_.size();
    out_.resize(start + (type.kind == kFloat ? sizeof(float) : sizeof(double)));
    if (type.kind == kFloat) store_le(&out_[start], number.get<float>());
    if (type.kind == kDouble) store_le(&out_[start], number.get<double>());
    return {};
  }

  Status encode_scalar(const avro::AvroType& type, const text::Json& value, bool is_default) {
    using enum avro::AvroKind;
    if (type.kind == kNull) return value.is_null() ? Status() : avro_mismatch("null", value);
    if (type.kind == kBoolean) {
      if (!value.is_boolean()) return avro_mismatch("true or false", value);
      out_.push_back(value.get<bool>() ? 1 : 0);
    } else if (type.kind == kBytes || type.kind == kFixed) {
      const Buffer bytes = STROM_TRY(bytes_of(type, value, is_default));
      if (type.kind == kFixed && bytes.size() != type.size)
        return avro_mismatch(fmt::format("a value of {} bytes", type.size), value);
      if (type.kind == kBytes) avro::put_avro_long(out_, std::ssize(bytes));
      out_.insert(out_.end(), bytes.begin(), bytes.end());
      return budget_.spend(bytes.size());
    } else if (type.kind != kString && type.kind != kEnum) {
      return encode_number(type, value);
    } else if (!value.is_string()) {
      return avro_mismatch("a string", value);
    } else if (type.kind == kString) {
      avro::put_avro_bytes(out_, as_bytes(value.get_ref<const std::string&>()));
      return budget_.spend(value.get_ref<const std::string&>().size());
    } else {
      const auto symbol = std::ranges::find(type.symbols, value.get_ref<const std::string&>());
      if (symbol == type.symbols.end())
        return avro_mismatch(
            fmt::format("one of {}", excerpt(fmt::format("{}", fmt::join(type.symbols, ", ")))), value);
      avro::put_avro_long(out_, symbol - type.symbols.begin());
    }
    return {};
  }

  const avro::AvroSchema& schema_;
  DecodeBudget budget_;
  Buffer out_;
};

}  // namespace

Result<Buffer> encode_avro(const registry::SchemaText& schema, std::string_view text) {
  const avro::AvroSchema parsed = STROM_TRY(registry::parse_avro_schema(schema));
  const avro::AvroKind kind = parsed.root().kind;
  // A string is shown without quotes, so it is given without them.
  const bool bare = kind == avro::AvroKind::kString || kind == avro::AvroKind::kEnum;
  if (bare && is_utf8(text)) return AvroJsonEncoder(parsed).run(text::Json(text));
  const text::Json value = STROM_TRY(parse_produced_json(text));
  return AvroJsonEncoder(parsed).run(value);
}

}  // namespace strom::ingest::topic
