// The key, value and headers of a Kafka record as people read them: text, JSON, or hexadecimal for other
// bytes. Pure; any thread. Written down in docs/reference/kafka.md.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "format/row/value.h"
#include "json/json.h"

namespace strom::text {

// The positions of model::topic_schema().
inline constexpr size_t kRecordKey = 0;
inline constexpr size_t kRecordValue = 1;
inline constexpr size_t kRecordTimestamp = 2;
inline constexpr size_t kRecordHeaders = 3;
inline constexpr size_t kRecordColumns = 4;
using RecordFields = std::span<const format::Value>;

enum class PartFormat : uint8_t { kText, kJson, kBinary, kAvro, kProtobuf, kJsonSchema };
std::string_view format_name(PartFormat format);

// A key, a value or a header's value.
struct PartText {
  PartFormat format = PartFormat::kText;
  std::string text = {};     // UTF-8, which may have control characters. Binary data is 0x and hexadecimal.
  bool is_json = false;      // A decoded string is not: it has no quotes.
  int32_t schema_id = 0;     // if the bytes start as a registry's formats do
  std::string problem = {};  // why such bytes were not decoded
};

// Confluent's framing is a zero byte and a big-endian schema ID.
inline constexpr size_t kFramingBytes = 5;
std::optional<int32_t> framed_schema_id(ByteView bytes);

// Takes what follows the framing.
using DecodeFramed = std::function<Result<PartText>(int32_t schema_id, ByteView payload)>;

// `bytes` is a Buffer or null. Without `decode`, framed bytes are binary data.
std::optional<PartText> part_text(const format::Value& bytes, const DecodeFramed& decode = nullptr);
// Returns a JSON object of strings and nulls, in which a name may repeat.
std::string headers_text(const format::Value& headers);

// RecordText: one record, whose parts are converted when they are first needed. It borrows its arguments.
class RecordText {
 public:
  RecordText(RecordFields fields, const DecodeFramed& decode) : fields_(fields), decode_(decode) {}

  RecordFields fields() const { return fields_; }
  // `column` is kRecordKey or kRecordValue.
  const std::optional<PartText>& part(size_t column);
  // The problem of a part that was converted, or an empty string.
  std::string problem() const;

  // Returns `key`, `value`, `timestamp` and `headers` as the HTTP API has them. Longer texts are cut.
  json::Ordered to_json(size_t max_bytes);

 private:
  RecordFields fields_;
  const DecodeFramed& decode_;
  std::array<std::optional<std::optional<PartText>>, 2> parts_;
};

// Returns the bytes of a text in the format "text", "json" or "hex". Fails with kInvalidConfig.
Result<Buffer> part_bytes(std::string_view text, std::string_view format);

}  // namespace strom::text
