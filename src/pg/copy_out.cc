#include "pg/copy_out.h"

#include <algorithm>
#include <map>

#include "base/bytes.h"
#include "base/display_text.h"
#include "base/endian.h"
#include "base/strings.h"
#include "pg/command_parts.h"
#include "pg/setting_rules.h"
#include "pgwire/sqlstate.h"

namespace strom::pg {

using text::SqlCursor;

namespace {

using CopyFormat = CopyOptions::Format;
using CopySettings = std::map<std::string, std::string>;

// It multiplies the size of the rows after they were charged to the session.
constexpr size_t kMaxNullBytes = 64;
// The signature, no flags, and no extension.
constexpr std::string_view kBinaryCopyHeader("PGCOPY\n\xFF\r\n\0\0\0\0\0\0\0\0\0", 19);

Status take_quoted_columns(SqlCursor& cursor, CopyOptions& options) {
  options.quotes_all = cursor.take("*");
  if (options.quotes_all) return {};
  const bool is_enclosed = cursor.take("(");
  for (bool first = true; first || cursor.take(","); first = false)
    options.quoted_columns.push_back(STROM_TRY(take_identifier(cursor)));
  return is_enclosed ? cursor.expect(")") : Status();
}

Status take_copy_option(SqlCursor& cursor, bool is_listed, CopyOptions& options, CopySettings& given) {
  std::string name = cursor.take("FORCE QUOTE") ? "force_quote" : STROM_TRY(take_identifier(cursor));
  std::string value = "true";
  if (name == "force_quote") {
    STROM_TRY(take_quoted_columns(cursor, options));
  } else if (!is_listed && (name == "binary" || name == "csv")) {
    value = std::exchange(name, "format");
  } else if (is_listed ? !cursor.next_is_any({",", ")"}) : name != "header") {
    cursor.take("AS");
    value = cursor.peek().is_name() ? STROM_TRY(take_identifier(cursor))
                                    : STROM_TRY(take_operand(cursor)).literal.value_or("");
  }
  if (given.emplace(name, std::move(value)).second) return {};
  return make_error(ErrorCode::kInvalidConfig, "option {} is given twice", excerpt(name));
}

Status apply_copy_option(const std::string& name, const std::string& value, CopyOptions& options) {
  const bool is_csv_only = name == "quote" || name == "escape" || name == "force_quote";
  if (name == "format") return {};
  if (name == "encoding") {
    if (equal_ignoring_case(value, "utf8") || equal_ignoring_case(value, "utf-8")) return {};
    return make_error(pgwire::kNotSupported, "COPY writes only UTF8, not {}", excerpt(value));
  }
  if (!is_csv_only && name != "delimiter" && name != "null" && name != "header") {
    return make_error(ErrorCode::kInvalidConfig,
                      "unknown option {}; valid options: FORMAT, HEADER, DELIMITER, NULL, QUOTE, ESCAPE, "
                      "FORCE_QUOTE, ENCODING",
                      excerpt(name));
  }
  if (name == "header") {
    const std::optional<bool> flag = parse_setting_boolean(value);
    if (!flag) return make_error(ErrorCode::kInvalidConfig, "HEADER must be true or false");
    options.has_header = *flag;
    if (!*flag) return {};
  }
  if (options.format == CopyFormat::kBinary || (is_csv_only && options.format != CopyFormat::kCsv))
    return make_error(pgwire::kNotSupported, "this format of COPY has no option {}", to_upper(name));
  if (name == "null" && value.size() > kMaxNullBytes)
    return make_error(pgwire::kNotSupported, "the NULL string of COPY may have at most {} bytes",
                      kMaxNullBytes);
  if (name == "null") options.null = value;
  if (name != "delimiter" && name != "quote" && name != "escape") return {};
  if (value.size() != 1)
    return make_error(pgwire::kNotSupported, "the {} of COPY must be one character of one byte", name);
  (name == "delimiter" ? options.delimiter
   : name == "quote"   ? options.quote
                       : options.escape) = value.front();
  return {};
}

// These characters would make the output ambiguous.
Status check_copy_characters(const CopyOptions& options) {
  const bool is_csv = options.format == CopyFormat::kCsv;
  const std::string reserved =
      is_csv ? std::string{'\r', '\n', options.quote} : "\r\n\\.0123456789abcdefghijklmnopqrstuvwxyz";
  if (reserved.contains(options.delimiter))
    return make_error(pgwire::kNotSupported, "this format of COPY cannot have that delimiter");
  if (options.null.find_first_of(std::string{'\r', '\n', options.delimiter, is_csv ? options.quote : '\n'}) ==
      std::string::npos)
    return {};
  return make_error(pgwire::kNotSupported,
                    "the NULL string of COPY cannot have a line break, delimiter or quote");
}

void append_copy_text(std::string& out, std::string_view value, char delimiter) {
  constexpr std::string_view kLetters = "btnvfr";  // of the characters 8 to 13
  size_t plain = 0;
  for (size_t i = 0; i < value.size(); ++i) {
    const char c = value[i];
    const bool is_control = c >= '\b' && c <= '\r';
    if (!is_control && c != '\\' && c != delimiter) continue;
    out.append(value, plain, i - plain) += '\\';
    out += is_control ? kLetters[static_cast<size_t>(c - '\b')] : c;
    plain = i + 1;
  }
  out.append(value, plain);
}

}  // namespace

Result<CopyOptions> take_copy_options(SqlCursor& cursor) {
  CopyOptions options;
  CopySettings given;
  cursor.take("WITH");
  if (cursor.take("(")) {
    for (bool first = true; first || cursor.take(","); first = false)
      STROM_TRY(take_copy_option(cursor, true, options, given));
    STROM_TRY(cursor.expect(")"));
  } else {
    while (!cursor.at_end()) STROM_TRY(take_copy_option(cursor, false, options, given));
  }
  const std::string format = to_lower(given.try_emplace("format", "text").first->second);
  if (format == "binary") {
    options.format = CopyFormat::kBinary;
  } else if (format == "csv") {
    options.format = CopyFormat::kCsv;
    options.delimiter = ',';
    options.null.clear();
  } else if (format != "text") {
    return make_error(pgwire::kNotSupported, "unknown COPY format {}; valid values: text, csv, binary",
                      excerpt(format));
  }
  for (const auto& [name, value] : given) STROM_TRY(apply_copy_option(name, value, options));
  if (!given.contains("escape")) options.escape = options.quote;
  STROM_TRY(check_copy_characters(options));
  return options;
}

std::optional<std::string_view> take_row_value(std::string_view& values) {
  if (values.size() < 4) return std::nullopt;
  const auto length = static_cast<int32_t>(load_be<uint32_t>(as_bytes(values).data()));
  values.remove_prefix(4);
  if (length < 0) return std::nullopt;
  const std::string_view value = values.substr(0, static_cast<size_t>(length));
  values.remove_prefix(value.size());
  return value;
}

Failure CopyWriter::begin(std::string& out, std::span<const pgwire::Field> fields) {
  quoted_.assign(fields.size(), options_.quotes_all);
  for (const std::string& name : options_.quoted_columns) {
    const auto field = std::ranges::find(fields, name, &pgwire::Field::name);
    if (field == fields.end())
      return diagnostic("42703", R"(FORCE_QUOTE names "{}", which is not a copied column)", excerpt(name));
    quoted_[static_cast<size_t>(field - fields.begin())] = true;
  }
  const bool is_binary = options_.format == CopyFormat::kBinary;
  if (is_binary) pending_ = kBinaryCopyHeader;
  {
    pgwire::MessageWriter response(out, 'H');
    response.bytes(std::string(1, is_binary ? '\1' : '\0')).int16(static_cast<int16_t>(fields.size()));
    for (size_t i = 0; i < fields.size(); ++i) response.int16(is_binary ? 1 : 0);
  }
  if (!options_.has_header) return std::nullopt;
  const pgwire::MessageWriter line(out, 'd');
  for (size_t i = 0; i < fields.size(); ++i) add_value(out, i, fields[i].name, false);
  out += '\n';
  return std::nullopt;
}

std::string_view take_row(std::string_view& rows) {
  const std::string_view message = rows.substr(0, load_be<uint32_t>(as_bytes(rows).data() + 1) + size_t{1});
  rows.remove_prefix(message.size());
  return message.substr(pgwire::kHeaderBytes);
}

void CopyWriter::add(std::string& out, std::string_view rows) {
  const bool is_binary = options_.format == CopyFormat::kBinary;
  while (!rows.empty() && (!is_binary || !pending_.empty())) add_row(out, take_row(rows));
  // A binary row differs from its DataRow only in the type of the message.
  out += rows;
  for (; !rows.empty(); take_row(rows)) out[out.size() - rows.size()] = 'd';
}

void CopyWriter::add_row(std::string& out, std::string_view row) {
  pgwire::MessageWriter message(out, 'd');
  if (options_.format == CopyFormat::kBinary) {
    message.bytes(std::exchange(pending_, {})).bytes(row);
    return;
  }
  row.remove_prefix(2);
  for (size_t i = 0; i < quoted_.size(); ++i) add_value(out, i, take_row_value(row), quoted_[i]);
  out += '\n';
}

void CopyWriter::end(std::string& out) {
  if (options_.format == CopyFormat::kBinary) pgwire::MessageWriter(out, 'd').bytes(pending_).int16(-1);
  const pgwire::MessageWriter done(out, 'c');
}

void CopyWriter::add_value(std::string& out, size_t column, std::optional<std::string_view> value,
                           bool is_quoted) const {
  if (column > 0) out += options_.delimiter;
  const auto is_special = [&](char c) {
    return c == options_.delimiter || c == options_.quote || c == '\n' || c == '\r';
  };
  // A line that has only a backslash and a period would end the data.
  if (!value) {
    out += options_.null;
  } else if (options_.format == CopyFormat::kText) {
    append_copy_text(out, *value, options_.delimiter);
  } else if (!is_quoted && *value != options_.null && (quoted_.size() > 1 || *value != "\\.") &&
             std::ranges::none_of(*value, is_special)) {
    out += *value;
  } else {
    out += options_.quote;
    for (const char c : *value) {
      if (c == options_.quote || c == options_.escape) out += options_.escape;
      out += c;
    }
    out += options_.quote;
  }
}

}  // namespace strom::pg
