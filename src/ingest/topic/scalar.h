// Scalar: how a raw value of Avro, Protobuf or JSON becomes that of a column, including the logical types of
// Kafka Connect and Debezium. Pure; any thread. The types are listed in docs/reference/ingest.md.
#pragma once

#include <map>
#include <string>

#include "ingest/topic/record.h"

namespace strom::ingest::topic {

struct Scalar {
  // Each comment gives the raw value. Raw integers are always int64_t.
  enum class Form : uint8_t {
    kPlain,            // an integer, or the value itself
    kDecimal,          // big-endian bytes with `digits` as their scale, or a number's text
    kVariableDecimal,  // a row of the scale and such bytes
    kTicks,            // an integer in units of 10^-digits seconds
    kSecondsAndNanos,  // a row of two integers
    kText,             // a date or timestamp in ISO 8601
    kUuid,             // 16 bytes
    kJson,             // JSON text
  };
  model::DataType type = model::DataType::string();
  Form form = Form::kPlain;
  int32_t digits = 0;

  // The type is STRING if no DECIMAL has this precision and scale.
  static Scalar decimal(int32_t precision, int32_t scale);
  // The type is STRING for more than 3 digits, since TIME holds only milliseconds.
  static Scalar time(int32_t digits);
  static Scalar timestamp(int32_t digits);
  static Scalar instant(int32_t digits);

  // Fails with kBadRecord unless the type holds the value exactly.
  Result<format::Value> convert(format::Value raw) const;
};

using ConnectParameters = std::map<std::string, std::string>;
inline constexpr std::string_view kVariableDecimalName = "io.debezium.data.VariableScaleDecimal";

// Returns the type of a primitive of Kafka Connect, such as "int16".
std::optional<model::DataType> connect_primitive(std::string_view name);
// Returns nothing if the logical type is unknown, or does not apply to `primitive`.
std::optional<Scalar> connect_logical(std::string_view name, const model::DataType& primitive,
                                      const ConnectParameters& parameters);
std::optional<int32_t> integer_parameter(const ConnectParameters& parameters, const std::string& name);

// Reads a scalar from text, with bytes in base64. Fails with kBadRecord if that would lose a digit.
Result<format::Value> parse_exact(std::string_view text, const model::DataType& type);

}  // namespace strom::ingest::topic
