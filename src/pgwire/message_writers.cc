// The writers of messages.h.
#include <algorithm>
#include <array>

#include "base/endian.h"
#include "base/strings.h"
#include "pgwire/messages.h"

namespace strom::pgwire {

namespace {

template <class T>
void append_message_integer(std::string& out, T value) {
  std::array<uint8_t, sizeof(T)> bytes{};
  store_be(bytes.data(), value);
  out.append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
}

// A driver that cannot decode an error message reports that instead of the error.
std::string with_valid_utf8(std::string_view text) {
  std::string valid;
  while (!text.empty()) {
    const size_t size = first_character(text).size;
    valid += size == 0 ? "?" : text.substr(0, size);
    text.remove_prefix(std::max<size_t>(size, 1));
  }
  return valid;
}

}  // namespace

MessageWriter::MessageWriter(std::string& out, char type) : out_(out), length_at_(out.size() + 1) {
  const std::array<char, kHeaderBytes> header{type};
  out_.append(header.data(), header.size());
}

MessageWriter::~MessageWriter() {
  store_be(reinterpret_cast<uint8_t*>(out_.data() + length_at_),
           static_cast<int32_t>(out_.size() - length_at_));
}

MessageWriter& MessageWriter::int16(int16_t value) {
  append_message_integer(out_, value);
  return *this;
}

MessageWriter& MessageWriter::int32(int32_t value) {
  append_message_integer(out_, value);
  return *this;
}

MessageWriter& MessageWriter::bytes(std::string_view value) {
  out_ += value;
  return *this;
}

MessageWriter& MessageWriter::string(std::string_view value) {
  out_ += value;
  std::replace(out_.end() - std::ssize(value), out_.end(), '\0', '?');
  out_ += '\0';
  return *this;
}

MessageWriter& MessageWriter::value(std::optional<std::string_view> value) {
  return value ? int32(static_cast<int32_t>(value->size())).bytes(*value) : int32(-1);
}

void write_signal(std::string& out, Signal signal) {
  const MessageWriter message(out, static_cast<char>(signal));
}

void write_authentication(std::string& out, AuthenticationStep step, std::string_view data) {
  MessageWriter(out, 'R').int32(static_cast<int32_t>(step)).bytes(data);
}

void write_negotiation(std::string& out, std::span<const std::string_view> unknown_options) {
  constexpr int32_t kVersion = 3 << 16;
  MessageWriter message(out, 'v');
  message.int32(kVersion).int32(static_cast<int32_t>(unknown_options.size()));
  for (const std::string_view name : unknown_options) message.string(name);
}

void write_parameter_status(std::string& out, std::string_view name, std::string_view value) {
  MessageWriter(out, 'S').string(name).string(value);
}

void write_backend_key(std::string& out, int32_t process_id, std::string_view secret) {
  MessageWriter(out, 'K').int32(process_id).bytes(secret);
}

void write_ready(std::string& out, TransactionStatus status) {
  const std::array<char, kHeaderBytes + 1> message{'Z', 0, 0, 0, 5, static_cast<char>(status)};
  out.append(message.data(), message.size());
}

void write_parameter_description(std::string& out, std::span<const uint32_t> types) {
  MessageWriter message(out, 't');
  message.int16(static_cast<int16_t>(types.size()));
  for (const uint32_t type : types) message.int32(static_cast<int32_t>(type));
}

void write_row_description(std::string& out, std::span<const Field> fields,
                           std::span<const int16_t> formats) {
  MessageWriter message(out, 'T');
  message.int16(static_cast<int16_t>(fields.size()));
  for (size_t i = 0; i < fields.size(); ++i) {
    const Field& field = fields[i];
    message.string(field.name).int32(static_cast<int32_t>(field.table)).int16(field.column);
    message.int32(static_cast<int32_t>(field.type)).int16(field.size).int32(field.modifier);
    message.int16(is_binary(formats, i) ? int16_t{1} : int16_t{0});
  }
}

void write_command_complete(std::string& out, std::string_view tag) { MessageWriter(out, 'C').string(tag); }

void write_diagnostic(std::string& out, Severity severity, const Diagnostic& diagnostic) {
  constexpr std::array<std::string_view, 4> kNames{"NOTICE", "WARNING", "ERROR", "FATAL"};
  MessageWriter message(out, severity >= Severity::kError ? 'E' : 'N');
  const auto field = [&message](std::string_view code, std::string_view text) {
    if (!text.empty() || code == "M") message.bytes(code).string(with_valid_utf8(text));
  };
  field("S", kNames[static_cast<size_t>(severity)]);
  field("V", kNames[static_cast<size_t>(severity)]);
  field("C", diagnostic.sqlstate);
  field("M", diagnostic.message);
  field("D", diagnostic.detail);
  field("H", diagnostic.hint);
  field("P", diagnostic.position > 0 ? std::to_string(diagnostic.position) : "");
  field("R", diagnostic.routine);
  message.string("");
}

}  // namespace strom::pgwire
