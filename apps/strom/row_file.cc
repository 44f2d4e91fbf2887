#include "row_file.h"

#include <filesystem>
#include <iostream>

#include <fmt/format.h>

#include "model/names.h"
#include "progress.h"

namespace strom::app {

using async::Deadline;

namespace {

Result<FileFormat> format_of(const FileArguments& arguments) {
  if (arguments.format != FileFormat::kByName) return arguments.format;
  const std::string ending = std::filesystem::path(arguments.file).extension();
  if (ending == ".csv") return FileFormat::kCsv;
  if (ending == ".json" || ending == ".jsonl" || ending == ".ndjson") return FileFormat::kJson;
  if (ending == ".arrow" || ending == ".arrows" || ending == ".feather" || ending == ".ipc") {
    return FileFormat::kArrow;
  }
  return make_error(ErrorCode::kInvalidConfig,
                    "cannot infer the format of {}: specify --format csv, json or arrow",
                    arguments.file == "-" ? "standard input" : arguments.file);
}

}  // namespace

void add_file_options(CLI::App& command, FileArguments& arguments, const std::string& columns) {
  command
      .add_option("--format", arguments.format,
                  "Input format: csv, json (one object per line) or arrow (IPC file or stream). Default: "
                  "inferred from the file extension.")
      ->transform(CLI::CheckedTransformer(std::vector<std::pair<std::string, FileFormat>>{
          {"csv", FileFormat::kCsv}, {"json", FileFormat::kJson}, {"arrow", FileFormat::kArrow}}))
      ->option_text("csv|json|arrow");
  command.add_option("--delimiter", arguments.delimiter, "CSV field delimiter.")->capture_default_str();
  command.add_flag("--no-header", arguments.no_header,
                   "The CSV file has no header row; its fields are " + columns + ", in order.");
}

Result<std::unique_ptr<RowFile>> RowFile::open(const FileArguments& arguments) {
  std::ios::sync_with_stdio(false);
  std::unique_ptr<RowFile> rows(new RowFile(arguments));
  rows->arguments_.format = STROM_TRY(format_of(arguments));
  rows->in_ = &std::cin;
  if (arguments.file == "-") return rows;
  rows->file_.open(arguments.file, std::ios::binary);
  if (!rows->file_ || std::filesystem::is_directory(arguments.file)) {
    return make_error(ErrorCode::kInvalidConfig, "failed to read {}", arguments.file);
  }
  rows->in_ = &rows->file_;
  std::error_code error;
  const auto size = std::filesystem::file_size(arguments.file, error);
  if (!error) rows->size_ = static_cast<double>(size);
  return rows;
}

std::unique_ptr<RowSource> RowFile::source(const model::Schema& schema,
                                           const std::vector<std::string>& names) {
  if (arguments_.format == FileFormat::kArrow) return read_arrow(*in_, schema);
  if (arguments_.format == FileFormat::kJson) return read_json(*in_, schema);
  return read_csv(*in_, schema,
                  {.delimiter = arguments_.delimiter, .header = !arguments_.no_header, .columns = names});
}

std::optional<double> RowFile::part_read() {
  const auto at = size_ > 0 ? static_cast<double>(in_->tellg()) : -1;
  return at < 0 ? std::nullopt : std::optional(at / size_);
}

Status RowFile::copy_rows(RowSource& source, const RowWriter& writer, Session& session) {
  Progress progress("read");
  while (true) {
    auto rows = STROM_TRY(source.next());
    if (rows.empty()) return {};
    STROM_TRY(session.run([&](Deadline until) { return writer.write(std::move(rows), until); }));
    progress.show(source.rows(), part_read());
  }
}

Status RowFile::copy(const model::Schema& schema, const std::vector<std::string>& names,
                     const RowWriter& writer, Session& session) {
  const auto from = source(schema, names);
  Status copied = copy_rows(*from, writer, session);
  // Also after a line that can't be read: what was taken before it is in the table then, and the message says
  // so.
  const Status flushed = session.run([&](Deadline until) { return writer.flush(until); });
  session.run([&](Deadline) { return writer.close(); });
  if (!flushed.ok()) return flushed;
  if (!copied.ok()) {
    return make_error(copied.code(), "{}, {}. The {} rows before it were {}", arguments_.file,
                      copied.error().message, from->rows(), writer.done);
  }
  fmt::print(stderr, "{} rows {} {}\n", from->rows(), writer.done, writer.where);
  return {};
}

Result<model::Schema> with_optional_columns(const model::Schema& schema,
                                            const std::vector<std::string>& needed) {
  model::Schema::Parts parts{.columns = schema.columns()};
  for (model::Column& column : parts.columns) {
    if (!model::contains(needed, column.name)) column.type.nullable = true;
  }
  return model::Schema::make(std::move(parts));
}

}  // namespace strom::app
