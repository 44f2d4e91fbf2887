// The decoders of messages.h.
#include "pgwire/messages.h"

#include "base/bytes.h"
#include "base/endian.h"
#include "base/parse_integer.h"

namespace strom::pgwire {

namespace {

constexpr uint16_t kSpecialRequestMajor = 1234;

// A read past the end returns zero or nothing, and makes finish() fail.
class BodyReader {
 public:
  explicit BodyReader(std::string_view body) : rest_(body) {}

  std::string_view bytes(size_t count) {
    if (count > rest_.size()) return fail();
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  std::string_view rest() { return bytes(rest_.size()); }
  std::string_view string() {
    const size_t end = rest_.find('\0');
    return end == std::string_view::npos ? fail() : bytes(end + 1).substr(0, end);
  }
  char byte() {
    const std::string_view taken = bytes(1);
    return taken.empty() ? '\0' : taken.front();
  }
  template <class T>
  T integer() {
    const std::string_view taken = bytes(sizeof(T));
    return taken.empty() ? T{0} : load_be<T>(as_bytes(taken).data());
  }
  std::optional<std::string_view> value() {
    const auto size = integer<int32_t>();
    if (size == -1) return std::nullopt;
    return size < 0 ? fail() : bytes(static_cast<size_t>(size));
  }
  // The number of items that follow, each of which has at least `item_bytes`.
  size_t count(size_t item_bytes) {
    const size_t count = integer<uint16_t>();
    return count * item_bytes <= rest_.size() ? count : fail().size();
  }
  template <class T>
  void integers(std::vector<T>& list) {
    list.resize(count(sizeof(T)));
    for (T& item : list) item = integer<T>();
  }

  Status finish(std::string_view message) const {
    if (!failed_ && rest_.empty()) return {};
    return make_error(ErrorCode::kCorruptMessage, "invalid {} message: {}", message,
                      failed_ ? "a field does not fit its length" : "bytes follow its last field");
  }

 private:
  std::string_view fail() {
    failed_ = true;
    return rest_ = {};
  }

  std::string_view rest_;
  bool failed_ = false;
};

Status check_format_codes(const std::vector<int16_t>& formats) {
  for (const int16_t format : formats) {
    if (format != 0 && format != 1)
      return make_error(ErrorCode::kCorruptMessage, "unsupported format code: {}; expected 0 or 1", format);
  }
  return {};
}

}  // namespace

Result<std::optional<size_t>> message_size(std::string_view bytes) {
  if (bytes.size() < kHeaderBytes) return std::optional<size_t>();
  const auto length = load_be<int32_t>(as_bytes(bytes).data() + 1);
  if (length < 4) return make_error(ErrorCode::kCorruptMessage, "invalid message length {}", length);
  return std::optional(static_cast<size_t>(length) + 1);
}

Result<Startup> decode_startup(std::string_view body) {
  BodyReader reader(body);
  Startup startup{.major = reader.integer<uint16_t>(), .minor = reader.integer<uint16_t>()};
  if (startup.major == kSpecialRequestMajor && startup.minor == 5678) {
    startup.kind = Startup::Kind::kCancel;
    startup.process_id = reader.integer<int32_t>();
    startup.secret = reader.rest();
  } else if (startup.major == kSpecialRequestMajor && (startup.minor == 5679 || startup.minor == 5680)) {
    startup.kind = startup.minor == 5679 ? Startup::Kind::kTlsRequest : Startup::Kind::kGssRequest;
  } else if (startup.major == 3) {
    for (std::string_view name = reader.string(); !name.empty(); name = reader.string())
      startup.parameters.emplace_back(name, reader.string());
  } else {
    reader.rest();
  }
  STROM_TRY(reader.finish("startup"));
  return startup;
}

Result<std::string_view> decode_query(std::string_view body) {
  BodyReader reader(body);
  const std::string_view sql = reader.string();
  STROM_TRY(reader.finish("Query"));
  return sql;
}

Result<Parse> decode_parse(std::string_view body) {
  BodyReader reader(body);
  Parse parse{.name = reader.string(), .sql = reader.string(), .types = {}};
  reader.integers(parse.types);
  STROM_TRY(reader.finish("Parse"));
  return parse;
}

Status decode_bind(std::string_view body, Bind& bind) {
  BodyReader reader(body);
  bind.portal = reader.string();
  bind.statement = reader.string();
  reader.integers(bind.value_formats);
  bind.values.resize(reader.count(sizeof(int32_t)));
  for (auto& value : bind.values) value = reader.value();
  reader.integers(bind.result_formats);
  STROM_TRY(reader.finish("Bind"));
  if (bind.value_formats.size() > 1 && bind.value_formats.size() != bind.values.size()) {
    return make_error(ErrorCode::kCorruptMessage, "bind message has {} parameter formats but {} parameters",
                      bind.value_formats.size(), bind.values.size());
  }
  STROM_TRY(check_format_codes(bind.value_formats));
  return check_format_codes(bind.result_formats);
}

Result<Target> decode_target(std::string_view body) {
  BodyReader reader(body);
  const char kind = reader.byte();
  const Target target{.is_portal = kind == 'P', .name = reader.string()};
  STROM_TRY(reader.finish("Describe or Close"));
  if (kind == 'P' || kind == 'S') return target;
  return make_error(ErrorCode::kCorruptMessage,
                    "invalid Describe or Close message: object type {}; expected S or P",
                    static_cast<uint8_t>(kind));
}

Result<Execute> decode_execute(std::string_view body) {
  BodyReader reader(body);
  const Execute execute{.portal = reader.string(), .max_rows = std::max(reader.integer<int32_t>(), 0)};
  STROM_TRY(reader.finish("Execute"));
  return execute;
}

Result<SaslInitial> decode_sasl_initial(std::string_view body) {
  BodyReader reader(body);
  const SaslInitial initial{.mechanism = reader.string(), .token = reader.value().value_or("")};
  STROM_TRY(reader.finish("SASLInitialResponse"));
  return initial;
}

Result<std::vector<uint32_t>> decode_parameter_description(std::string_view body) {
  BodyReader reader(body);
  std::vector<uint32_t> types;
  reader.integers(types);
  STROM_TRY(reader.finish("ParameterDescription"));
  return types;
}

Result<std::vector<Field>> decode_row_description(std::string_view body) {
  constexpr size_t kMinFieldBytes = 19;
  BodyReader reader(body);
  std::vector<Field> fields(reader.count(kMinFieldBytes));
  for (Field& field : fields) {
    field.name = reader.string();
    field.table = reader.integer<uint32_t>();
    field.column = reader.integer<int16_t>();
    field.type = reader.integer<uint32_t>();
    field.size = reader.integer<int16_t>();
    field.modifier = reader.integer<int32_t>();
    reader.integer<int16_t>();  // the format
  }
  STROM_TRY(reader.finish("RowDescription"));
  return fields;
}

Result<Diagnostic> decode_diagnostic(std::string_view body) {
  BodyReader reader(body);
  Diagnostic diagnostic;
  for (char code = reader.byte(); code != '\0'; code = reader.byte()) {
    const std::string_view text = reader.string();
    if (code == 'C') diagnostic.sqlstate = text;
    if (code == 'M') diagnostic.message = text;
    if (code == 'D') diagnostic.detail = text;
    if (code == 'H') diagnostic.hint = text;
    if (code == 'P') diagnostic.position = parse_integer<int32_t>(text, 0).value_or(0);
    if (code == 'R') diagnostic.routine = text;
  }
  STROM_TRY(reader.finish("ErrorResponse"));
  return diagnostic;
}

}  // namespace strom::pgwire
