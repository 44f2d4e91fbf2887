#include "load/input_file.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include <fcntl.h>
#include <unistd.h>

#include "base/display_text.h"
#include "base/strings.h"
#include "load/csv_record.h"
#include "load/infer_schema.h"
#include "load/load_hook.h"
#include "text/workbook.h"

namespace strom::load {

namespace {

const ArrowReaders* arrow_readers = nullptr;
Error (*arrow_fallback)() = nullptr;

// Returns the extension in lower case, without that of the compression.
std::string format_extension(std::string_view name) {
  std::filesystem::path path(to_lower(name));
  if (path.extension() == ".gz" || path.extension() == ".zst" || path.extension() == ".zstd")
    path.replace_extension();
  return path.extension();
}

bool has_workbook_name(const std::string& name) {
  const std::string ending = format_extension(name);
  return ending.starts_with(".xls") || ending == ".ods" || ending == ".fods" || ending == ".numbers";
}

// Returns the first bytes of a redirected file or a pipe without consuming them, because strom-lake may have
// to read them again. Other kinds of input yield nothing.
std::string peek_standard_input() {
  std::array<char, 8> head{};
  const off_t position = ::lseek(STDIN_FILENO, 0, SEEK_CUR);
  ssize_t count = position < 0 ? 0 : ::pread(STDIN_FILENO, head.data(), head.size(), position);
  if (std::array<int, 2> copy{}; position < 0 && ::pipe2(copy.data(), O_CLOEXEC) == 0) {
    if (::tee(STDIN_FILENO, copy[1], head.size(), 0) > 0) count = ::read(copy[0], head.data(), head.size());
    ::close(copy[0]);
    ::close(copy[1]);
  }
  return {head.data(), static_cast<size_t>(std::max<ssize_t>(count, 0))};
}

FileFormat format_by_content(std::string_view head) {
  // A pipe may hold only the writer's first four bytes so far.
  if (head.starts_with("PAR1\x15") || head == "PAR1") return FileFormat::kParquet;
  if (head.starts_with("ARROW1") || head.starts_with("\xff\xff\xff\xff")) return FileFormat::kArrow;
  return FileFormat::kByName;
}

Result<std::optional<char>> parse_delimiter(const std::string& text, FileFormat format) {
  if (text == "\\t" || text == "tab" || (text.empty() && format == FileFormat::kTsv))
    return std::optional('\t');
  if (text.empty()) return std::optional<char>();
  if (text.size() == 1 && text != "\"" && text != "\n" && text != "\r") return std::optional(text[0]);
  return make_error(ErrorCode::kInvalidConfig, "--delimiter: expected one ASCII character or \\t, found '{}'",
                    excerpt(text));
}

// A doubled quote is always one quote, so the quote as an escape character is the default.
Result<char> parse_escape(const std::string& text, std::optional<char> delimiter) {
  if (text.empty() || text == "\"") return '\0';
  if (text.size() == 1 && std::ispunct(static_cast<unsigned char>(text[0])) != 0 && text[0] != delimiter &&
      !std::string_view(",;|").contains(text[0]))
    return text[0];
  return make_error(
      ErrorCode::kInvalidConfig,
      R"(--escape: expected one punctuation character that is no delimiter, such as '\', found '{}')",
      excerpt(text));
}

}  // namespace

FileFormat format_by_name(const std::string& name) {
  const std::string ending = format_extension(name);
  if (ending == ".csv" || ending == ".txt") return FileFormat::kCsv;
  if (ending == ".tsv" || ending == ".tab") return FileFormat::kTsv;
  if (ending == ".json" || ending == ".jsonl" || ending == ".ndjson") return FileFormat::kJson;
  if (ending == ".arrow" || ending == ".arrows" || ending == ".feather" || ending == ".ipc")
    return FileFormat::kArrow;
  return ending == ".parquet" || ending == ".pq" ? FileFormat::kParquet : FileFormat::kByName;
}

void set_arrow_readers(const ArrowReaders& readers) { arrow_readers = &readers; }
void set_arrow_fallback(Error (*hand_over)()) { arrow_fallback = hand_over; }

// A regular file's first bytes count more than its name.
Status InputFile::recognize() {
  std::error_code ignored;
  const std::string& path = arguments_.file;
  regular_ = path != "-" && std::filesystem::is_regular_file(path, ignored);
  std::string head;
  if (regular_ || (path != "-" && !std::filesystem::is_other(path, ignored))) {
    const auto bytes = STROM_TRY(text::open_bytes(path));
    head = STROM_TRY(bytes->next()).substr(0, 8);
  }
  if (head.starts_with("\x1f\x8b")) compression_ = FileCompression::kGzip;
  if (head.starts_with("\x28\xb5\x2f\xfd")) compression_ = FileCompression::kZstd;
  FileFormat& format = arguments_.format;
  if (format == FileFormat::kByName && path == "-") head = peek_standard_input();
  if (text::is_workbook(head) || (format == FileFormat::kByName && has_workbook_name(name())))
    return make_error(ErrorCode::kInvalidConfig, "{} {}", name(), text::kWorkbookProblem);
  if (format != FileFormat::kByName) return {};
  format = format_by_content(head);
  if (format == FileFormat::kByName) format = format_by_name(name());
  if (format != FileFormat::kByName) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "cannot infer the format of {}: specify --format csv, tsv, json, parquet or arrow",
                    name());
}

Result<InputFile> InputFile::open(FileArguments arguments) {
  InputFile file(std::move(arguments));
  STROM_TRY(file.recognize());
  FileArguments& chosen = file.arguments_;
  chosen.read.delimiter = STROM_TRY(parse_delimiter(chosen.delimiter, chosen.format));
  chosen.read.escape = STROM_TRY(parse_escape(chosen.escape, chosen.read.delimiter));
  if (chosen.format == FileFormat::kTsv) chosen.format = FileFormat::kCsv;
  const bool columnar = chosen.format == FileFormat::kArrow || chosen.format == FileFormat::kParquet;
  if (arrow_readers == nullptr && (columnar || file.compression_ != FileCompression::kNone)) {
    if (chosen.hook != nullptr && chosen.hook->is_embedded()) {
      chosen.hook->needs_process = true;
      return make_error(ErrorCode::kInvalidConfig, "cannot read {}: it needs strom-lake", file.name());
    }
    return make_error(ErrorCode::kInvalidConfig, "cannot read {}: {}", file.name(),
                      arrow_fallback != nullptr ? arrow_fallback().message : "it needs strom-lake");
  }
  return file;
}

Result<std::unique_ptr<text::ByteStream>> InputFile::bytes() const {
  auto raw = STROM_TRY(text::open_bytes(arguments_.file));
  if (compression_ == FileCompression::kNone) return raw;
  return arrow_readers->decompress(std::move(raw), compression_);
}

Result<std::unique_ptr<text::ByteStream>> InputFile::text() const {
  return text::decode_text(STROM_TRY(bytes()), arguments_.encoding);
}

Result<std::unique_ptr<RowSource>> InputFile::read(const ColumnMatcher& columns, LoadNotices& notices) const {
  const ReadContext context{columns, arguments_.read, notices};
  if (arguments_.format == FileFormat::kCsv) return read_csv(STROM_TRY(text()), context);
  if (arguments_.format == FileFormat::kJson) return read_json(STROM_TRY(text()), context);
  return arrow_readers->read(*this, context);
}

Result<std::vector<model::Column>> InputFile::infer_columns(LoadNotices& notices) {
  SchemaGuess schema;
  STROM_TRY(inspect(schema, notices));
  return schema.columns(notices);
}

Status InputFile::inspect(SchemaGuess& schema, LoadNotices& notices) {
  if (!regular_)
    return make_error(ErrorCode::kInvalidConfig,
                      "--from and --evolve read their input more than once, so save it to a file first");
  ReadOptions& options = arguments_.read;
  options.json_as_text = true;
  if (arguments_.format == FileFormat::kJson) return infer_json_columns(*STROM_TRY(text()), options, schema);
  if (arguments_.format != FileFormat::kCsv) return arrow_readers->inspect(*this, schema);
  const CsvLayout layout = STROM_TRY(infer_csv_layout(*STROM_TRY(text()), options));
  if (!layout.titles.empty()) {
    const std::string& title = layout.titles[0];
    const bool may_be_header =
        layout.titles.size() == 1 && !title.starts_with('#') && !title.contains(layout.delimiter);
    notices.warnings.push_back(
        title_warning(layout.titles, layout.skip_lines + 1) +
        (may_be_header
             ? "; if it is the header of a single column, give a --delimiter that the file does not contain"
             : ""));
  }
  options.delimiter = layout.delimiter;
  options.skip_lines = layout.skip_lines;
  return infer_csv_columns(*STROM_TRY(text()), options, schema, notices);
}

}  // namespace strom::load
