// The messages of the PostgreSQL protocol, version 3.0: decoders for what a client sends, and writers for
// what a server sends. Decoded messages point into the input. Decoders fail with kCorruptMessage. Pure; any
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"

namespace strom::pgwire {

// A type byte, then a length that counts itself and the body.
inline constexpr size_t kHeaderBytes = 5;

// Returns the size of the whole message that `bytes` starts with, or nothing if its header is incomplete.
Result<std::optional<size_t>> message_size(std::string_view bytes);

// --- from the client

// The first packet of a connection, which has a length but no type byte.
struct Startup {
  enum class Kind : uint8_t { kSession, kTlsRequest, kGssRequest, kCancel };
  Kind kind = Kind::kSession;
  uint16_t major = 0;
  uint16_t minor = 0;
  // Empty unless `major` is 3.
  std::vector<std::pair<std::string_view, std::string_view>> parameters = {};
  int32_t process_id = 0;  // of a cancel request
  std::string_view secret = {};
};

struct Parse {
  std::string_view name;
  std::string_view sql;
  std::vector<uint32_t> types;  // 0 leaves a parameter's type to the server
};

// Format codes: none means text for all values, and one applies to all values.
struct Bind {
  std::string_view portal;
  std::string_view statement;
  std::vector<int16_t> value_formats;
  std::vector<std::optional<std::string_view>> values;
  std::vector<int16_t> result_formats;
};
inline bool is_binary(std::span<const int16_t> formats, size_t index) {
  return !formats.empty() && formats[formats.size() == 1 ? 0 : index] == 1;
}

// The object of a Describe or Close message.
struct Target {
  bool is_portal = false;
  std::string_view name;
};

struct Execute {
  std::string_view portal;
  int32_t max_rows = 0;  // 0 for all
};

struct SaslInitial {
  std::string_view mechanism;
  std::string_view token;
};

// `body` is what follows the length.
Result<Startup> decode_startup(std::string_view body);
Result<std::string_view> decode_query(std::string_view body);
Result<Parse> decode_parse(std::string_view body);
// Reuses the memory of `bind`.
Status decode_bind(std::string_view body, Bind& bind);
Result<Target> decode_target(std::string_view body);
Result<Execute> decode_execute(std::string_view body);
Result<SaslInitial> decode_sasl_initial(std::string_view body);

// --- from the server

// The content of an ErrorResponse or NoticeResponse.
struct Diagnostic {
  std::string sqlstate;
  std::string message;
  std::string detail = {};
  std::string hint = {};
  int32_t position = 0;      // in characters of the statement, from 1; 0 if unknown
  std::string routine = {};  // Drivers recognize some errors by the PostgreSQL function that reports them.
};
enum class Severity : uint8_t { kNotice, kWarning, kError, kFatal };

// A column of a RowDescription.
struct Field {
  std::string name;
  uint32_t type = 0;
  int16_t size = -1;
  int32_t modifier = -1;
  uint32_t table = 0;  // the OID and the column number, if it is a table's column
  int16_t column = 0;

  friend bool operator==(const Field&, const Field&) = default;
};

// Appends one message to `out`, and sets its length when it is destroyed.
class MessageWriter {
 public:
  MessageWriter(std::string& out, char type);
  MessageWriter(const MessageWriter&) = delete;
  MessageWriter& operator=(const MessageWriter&) = delete;
  ~MessageWriter();

  MessageWriter& int16(int16_t value);
  MessageWriter& int32(int32_t value);
  MessageWriter& bytes(std::string_view value);
  // Adds the terminating NUL. A NUL within `value` is written as a question mark.
  MessageWriter& string(std::string_view value);
  // For a DataRow: a length, or -1 for NULL, and the bytes.
  MessageWriter& value(std::optional<std::string_view> value);

 private:
  std::string& out_;
  const size_t length_at_;
};

// The messages without a body.
enum class Signal : char {
  kParseComplete = '1',
  kBindComplete = '2',
  kCloseComplete = '3',
  kEmptyQuery = 'I',
  kNoData = 'n',
  kPortalSuspended = 's',
};
enum class AuthenticationStep : int32_t { kOk = 0, kSasl = 10, kSaslContinue = 11, kSaslFinal = 12 };
enum class TransactionStatus : char { kIdle = 'I', kOpen = 'T', kFailed = 'E' };

// Each appends one message to `out`.
void write_signal(std::string& out, Signal signal);
void write_authentication(std::string& out, AuthenticationStep step, std::string_view data = {});
void write_negotiation(std::string& out, std::span<const std::string_view> unknown_options);
void write_parameter_status(std::string& out, std::string_view name, std::string_view value);
void write_backend_key(std::string& out, int32_t process_id, std::string_view secret);
void write_ready(std::string& out, TransactionStatus status);
void write_parameter_description(std::string& out, std::span<const uint32_t> types);
// `formats` are as in Bind.
void write_row_description(std::string& out, std::span<const Field> fields,
                           std::span<const int16_t> formats = {});
void write_command_complete(std::string& out, std::string_view tag);
// Writes a NoticeResponse or an ErrorResponse, by the severity. Bytes that are not UTF-8 are replaced.
void write_diagnostic(std::string& out, Severity severity, const Diagnostic& diagnostic);

// For the listener, which reads these messages from a worker.
Result<std::vector<uint32_t>> decode_parameter_description(std::string_view body);
Result<std::vector<Field>> decode_row_description(std::string_view body);
Result<Diagnostic> decode_diagnostic(std::string_view body);

}  // namespace strom::pgwire
