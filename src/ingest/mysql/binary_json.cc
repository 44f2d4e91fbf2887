#include "ingest/mysql/binary_json.h"

#include <bit>
#include <cmath>

#include "auth/crypto.h"
#include "ingest/mysql/field_type.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

enum class JsonType : uint8_t {
  kSmallObject,
  kLargeObject,
  kSmallArray,
  kLargeArray,
  kLiteral,
  kInt16,
  kUint16,
  kInt32,
  kUint32,
  kInt64,
  kUint64,
  kDouble,
  kString,
  kOpaque = 15,
};

constexpr int kMaxJsonNesting = 128;
// No valid document grows more, but one whose offsets point to the same value could grow exponentially.
constexpr size_t kMaxTextPerByte = 8;
constexpr int kMaxPlainExponent = 15;
constexpr size_t kBytesPerBase64Line = 57;

std::string json_double_text(double value) {
  char buffer[64];
  const auto print = [&](std::chars_format style) {
    return std::string(buffer, std::to_chars(buffer, std::end(buffer), value, style).ptr);
  };
  const std::string scientific = print(std::chars_format::scientific);
  const size_t e = scientific.find('e');
  const int exponent = std::stoi(scientific.substr(e + 1));
  const bool integral = value == std::trunc(value);
  if (exponent < -kMaxPlainExponent || (exponent >= kMaxPlainExponent && integral)) {
    return fmt::format("{}e{}", scientific.substr(0, e), exponent);
  }
  return print(std::chars_format::fixed) + (integral ? ".0" : "");
}

std::string base64_lines(ByteView bytes) {
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += kBytesPerBase64Line)
    text += (at > 0 ? "\n" : "") + auth::to_base64(as_text(bytes).substr(at, kBytesPerBase64Line));
  return text;
}

ByteView varint_prefixed(ByteReader& reader) {
  uint64_t length = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    const uint64_t next = reader.byte();
    length |= (next & 0x7F) << shift;
    if (next < 0x80) return reader.take(length);
  }
  reader.fail();
  return {};
}

// The functions return false if the document is corrupt.
class JsonPrinter {
 public:
  JsonPrinter(std::string& text, size_t max_bytes) : text_(text), max_bytes_(max_bytes) {}

  bool print(JsonType type, ByteView bytes, int depth) {
    using enum JsonType;
    if (depth > kMaxJsonNesting || text_.size() > max_bytes_) return false;
    ByteReader reader(bytes);
    switch (type) {
      case kSmallObject:
      case kLargeObject:
      case kSmallArray:
      case kLargeArray:
        return print_container(type, bytes, depth);
      case kLiteral: {
        constexpr std::string_view kLiterals[] = {"null", "true", "false"};
        const uint8_t literal = reader.byte();
        if (literal >= std::size(kLiterals)) return false;
        text_ += kLiterals[literal];
        break;
      }
      case kInt16:
      case kInt32:
      case kInt64:
        text_ += std::to_string(reader.signed_little_endian(scalar_bytes(type)));
        break;
      case kUint16:
      case kUint32:
      case kUint64:
        text_ += std::to_string(reader.little_endian(scalar_bytes(type)));
        break;
      case kDouble: {
        const auto value = std::bit_cast<double>(reader.little_endian(8));
        if (!std::isfinite(value)) return false;
        text_ += json_double_text(value);
        break;
      }
      case kString:
        print_string(as_text(varint_prefixed(reader)));
        break;
      case kOpaque: {
        const FieldType field{reader.byte()};
        if (!print_opaque(field, varint_prefixed(reader))) return false;
        break;
      }
      default:
        return false;
    }
    return !reader.failed();
  }

 private:
  // Returns 8 for every type that never fits in the place of an offset.
  static size_t scalar_bytes(JsonType type) {
    if (type >= JsonType::kLiteral && type <= JsonType::kUint16) return 2;
    return type == JsonType::kInt32 || type == JsonType::kUint32 ? 4 : 8;
  }

  // A container has its count and size, the offset and length of each key, and the type and offset of each
  // value.
  bool print_container(JsonType type, ByteView bytes, int depth) {
    const bool object = type <= JsonType::kLargeObject;
    const size_t width = type == JsonType::kLargeObject || type == JsonType::kLargeArray ? 4 : 2;
    ByteReader entries(bytes);
    const uint64_t count = entries.little_endian(width);
    if (entries.little_endian(width) > bytes.size()) return false;
    ByteReader keys(entries.take(object ? count * (width + 2) : 0));
    text_ += object ? '{' : '[';
    for (uint64_t i = 0; i < count; ++i) {
      if (i > 0) text_ += ", ";
      if (object) {
        ByteReader key(bytes);
        key.take(keys.little_endian(width));
        print_string(as_text(key.take(keys.little_endian(2))));
        if (key.failed()) return false;
        text_ += ": ";
      }
      const JsonType element{entries.byte()};
      const bool inlined = scalar_bytes(element) <= width;
      ByteReader value(inlined ? entries.take(width) : bytes);
      if (!inlined) value.take(entries.little_endian(width));
      if (entries.failed() || !print(element, value.rest(), depth + 1)) return false;
    }
    text_ += object ? '}' : ']';
    return !entries.failed();
  }

  bool print_opaque(FieldType field, ByteView bytes) {
    ByteReader reader(bytes);
    if (field == FieldType::kDecimal) {
      const int precision = reader.byte();
      const int scale = reader.byte();
      const auto number = unpack_decimal(reader.rest(), precision, scale);
      if (!number.ok()) return false;
      text_ += *number;
    } else if (field == FieldType::kDate) {
      print_string(CivilTime::unpack_datetime(reader.little_endian(8)).date_text());
    } else if (field == FieldType::kOldTime) {
      print_string(CivilTime::unpack_time(reader.signed_little_endian(8)).time_text(kMaxSecondDigits));
    } else if (field == FieldType::kOldDateTime || field == FieldType::kOldTimestamp) {
      print_string(CivilTime::unpack_datetime(reader.little_endian(8)).datetime_text(kMaxSecondDigits));
    } else {
      print_string(fmt::format("base64:type{}:{}", static_cast<int>(field), base64_lines(bytes)));
    }
    return !reader.failed();
  }

  void print_string(std::string_view value) {
    constexpr std::string_view kSpecial = "\"\\\b\f\n\r\t";
    constexpr std::string_view kEscapes = "\"\\bfnrt";
    text_ += '"';
    for (const char c : value) {
      if (static_cast<uint8_t>(c) >= ' ' && c != '"' && c != '\\') {
        text_ += c;
      } else if (const size_t special = kSpecial.find(c); special != std::string_view::npos) {
        text_ += {'\\', kEscapes[special]};
      } else {
        text_ += fmt::format("\\u{:04x}", static_cast<uint8_t>(c));
      }
    }
    text_ += '"';
  }

  std::string& text_;
  size_t max_bytes_;
};

}  // namespace

Result<std::string> binary_json_text(ByteView document) {
  // A NOT NULL column that was given no value is empty.
  if (document.empty()) return std::string("null");
  std::string text;
  JsonPrinter printer(text, kMaxTextPerByte * document.size());
  if (!printer.print(JsonType{document[0]}, document.subspan(1), 0)) return corrupt("JSON value");
  return text;
}

}  // namespace strom::ingest::mysql
