// Parses COPY … FROM after the table's name, and translates its options to those of DuckDB's read_csv.
#include <algorithm>
#include <array>

#include "base/text_cursor.h"
#include "sql/query_errors.h"
#include "sql/write/statement_parts.h"

namespace strom::sql {

namespace {

struct CopyOption {
  std::string_view name;
  std::string_view parameter;
};

constexpr auto kCopyOptions = std::to_array<CopyOption>({
    {"DELIMITER", "delim"},
    {"DELIM", "delim"},
    {"SEP", "delim"},
    {"QUOTE", "quote"},
    {"ESCAPE", "escape"},
    {"NULL", "nullstr"},
    {"NULLSTR", "nullstr"},
    {"SKIP", "skip"},
    {"COMMENT", "comment"},
    {"ENCODING", "encoding"},
    {"COMPRESSION", "compression"},
    {"MAX_LINE_SIZE", "max_line_size"},
});

Status set_copy_format(std::string_view format, CopyStatement& copy) {
  copy.parquet = same_word(format, "parquet");
  if (copy.parquet || same_word(format, "csv")) return {};
  return make_error(kQueryInvalid,
                    "COPY reads CSV and Parquet; for other formats use INSERT INTO … BY NAME FROM 'file'");
}

// The format that the file's extension names; CSV if it names none.
std::string_view format_of_file(std::string_view file) {
  for (const std::string_view compressed : {".gz", ".zst"}) {
    if (file.ends_with(compressed)) file.remove_suffix(compressed.size());
  }
  const std::string_view extension = file.substr(file.rfind('.') + 1);
  for (const std::string_view known : {"parquet", "json", "jsonl", "ndjson", "arrow"}) {
    if (same_word(extension, known)) return known;
  }
  return "csv";
}

Status take_copy_option(text::SqlCursor& in, CopyStatement& copy, std::string& format) {
  if (in.take("FORMAT")) {
    format = STROM_TRY(in.name());
  } else if (in.take("CSV")) {
    format = "csv";
  } else if (in.take("HEADER")) {
    copy.header = !in.next_is_any({"FALSE", "0"});
    if (in.next_is_any({"FALSE", "0", "TRUE", "1"})) in.skip();
  } else {
    const auto* option = std::ranges::find_if(kCopyOptions, [&](const auto& o) { return in.take(o.name); });
    if (option == kCopyOptions.end()) {
      return in.unexpected(
          "FORMAT, HEADER, DELIMITER, QUOTE, ESCAPE, NULL, SKIP, COMMENT, ENCODING, COMPRESSION or "
          "MAX_LINE_SIZE (INSERT INTO … FROM read_csv(…) takes other options)");
    }
    in.take("AS");
    const text::Lexeme value = in.peek();
    if (value.kind != text::Lexeme::Kind::kString && value.kind != text::Lexeme::Kind::kNumber)
      return in.unexpected("a string in single quotes or a number");
    copy.options.set(option->parameter, value.text);
    in.skip();
  }
  return {};
}

}  // namespace

Result<CopyStatement> parse_copy(text::SqlCursor& in) {
  CopyStatement copy;
  if (in.next_is("(")) copy.columns = STROM_TRY(in.name_list());
  STROM_TRY(in.expect("FROM"));
  copy.file = STROM_TRY(in.string());
  std::string format(format_of_file(copy.file));
  in.take("WITH");
  const bool enclosed = in.take("(");
  while (!in.at_end() && !in.next_is(")")) {
    STROM_TRY(take_copy_option(in, copy, format));
    in.take(",");
  }
  if (enclosed) STROM_TRY(in.expect(")"));
  STROM_TRY(set_copy_format(format, copy));
  if (copy.parquet && (copy.header || !copy.options.empty()))
    return make_error(kQueryInvalid, "COPY takes no option but FORMAT for a Parquet file");
  if (!copy.parquet && !copy.header && copy.file.find_first_of("*?[") != std::string::npos) {
    return make_error(
        kQueryInvalid,
        "a header cannot be detected in each file of a pattern; add (HEADER) or (HEADER false)");
  }
  return copy;
}

}  // namespace strom::sql
