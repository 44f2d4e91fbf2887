// preview_upload() of upload_job.h.
#include <fstream>

#include "base/display_text.h"
#include "cli/upload/upload_job.h"
#include "load/file_check.h"
#include "load/json_reader.h"
#include "load/load_file.h"
#include "load/load_hook.h"
#include "load/row_check.h"
#include "model/type_text.h"
#include "text/value_text.h"

namespace strom::app {

namespace {

constexpr size_t kMaxPartialBytes = 16 << 20;
constexpr size_t kMaxPreviewCellBytes = 16 << 10;
constexpr size_t kMaxPreviewRowsBytes = 2 << 20;

// Returns the records before the last, as an array.
std::string whole_json_records(std::string part) {
  const auto bytes = text::bytes_of(std::move(part));
  load::JsonReader reader(*bytes);
  std::string array = "[";
  size_t whole = array.size();
  for (auto record = reader.next(); record.ok() && !record->empty(); record = reader.next()) {
    whole = array.size();
    array += whole == 1 ? "" : ",\n";
    array += *record;
  }
  return array.substr(0, whole) + "]";
}

// Returns the text up to its last line end outside of quotes.
std::string whole_csv_records(const std::string& part, const load::ReadOptions& options) {
  size_t whole = 0;
  bool quoted = false;
  for (size_t i = 0; i < part.size(); ++i) {
    if (options.escape != 0 && part[i] == options.escape) {
      ++i;
      continue;
    }
    if (part[i] == '"' && !options.no_quotes) quoted = !quoted;
    if ((part[i] == '\n' || part[i] == '\r') && !quoted) whole = i + 1;
  }
  return part.substr(0, whole);
}

// Rewrites the first part of a file without the record that the cut may have damaged.
Status drop_cut_record(const load::InputFile& file) {
  const load::FileArguments& arguments = file.arguments();
  const auto bytes = STROM_TRY(text::open_bytes(arguments.file));
  std::string part;
  while (part.size() < kMaxPartialBytes) {
    const std::string_view chunk = STROM_TRY(bytes->next());
    if (chunk.empty()) break;
    part += chunk;
  }
  if (!file.is_text() || !file.is_seekable() || part.contains('\0')) {
    return Error{ErrorCode::kInvalidConfig,
                 "partial=true needs uncompressed CSV, TSV or JSON that is not UTF-16; send the whole file"};
  }
  const bool json = arguments.format == load::FileFormat::kJson;
  if (json && part.starts_with("\xef\xbb\xbf")) part.erase(0, 3);
  std::ofstream out(arguments.file, std::ios::binary);
  // NOLINTNEXTLINE(performance-move-const-arg): The function takes its string by value.
  out << (json ? whole_json_records(std::move(part)) : whole_csv_records(part, arguments.read));
  if (out.flush()) return {};
  return Error{ErrorCode::kStorage, "failed to rewrite the buffered upload"};
}

struct PreviewRows {
  UploadJson first = UploadJson::array();
  UploadJson cut_values = UploadJson::array();
  size_t bytes = 0;
  uint64_t count = 0;

  void show(const format::RowValue& row, const model::Schema& schema) {
    UploadJson& cells = first.emplace_back(UploadJson::array());
    for (size_t i = 0; i < row.fields.size(); ++i) {
      UploadJson& cell = cells.emplace_back();
      bytes += sizeof("null");
      if (row.fields[i].is_null()) continue;
      std::string value = text::value_text(row.fields[i], schema.columns()[i].type);
      if (value.size() > kMaxPreviewCellBytes) {
        cut_values.push_back({{"row", first.size() - 1}, {"column", i}});
        value = excerpt(value, kMaxPreviewCellBytes, "\n\t");
      }
      bytes += value.size();
      cell = std::move(value);
    }
  }
};

// Converts the first rows, and counts all.
Result<PreviewRows> read_preview(load::RowSource& source, const UploadJob& job,
                                 const load::ColumnMatcher& columns, load::LoadNotices& notices) {
  const load::RowCheck check(columns, nullptr);
  PreviewRows rows;
  for (uint64_t records = 0;; ++records) {
    if (!STROM_TRY(source.advance())) return rows;
    if (records < job.file.skip_rows) continue;
    if (++rows.count > job.limit || rows.bytes >= kMaxPreviewRowsBytes) continue;
    const auto row = source.row();
    const auto fits = row.ok() ? check.check(*row, notices) : Result<size_t>(row.error());
    if (!fits.ok() && job.file.read.skip_bad_rows) continue;
    if (!fits.ok()) return fits.error();
    rows.show(*row, columns.schema());
  }
}

// Returns the parameters with which a load reads the file as the preview did.
UploadJson inferred_parameters(const load::FileArguments& file) {
  if (file.format == load::FileFormat::kJson) return {{"format", "json"}, {"json-as-text", "true"}};
  if (file.format != load::FileFormat::kCsv)
    return {{"format", file.format == load::FileFormat::kArrow ? "arrow" : "parquet"},
            {"json-as-text", "true"}};
  UploadJson parameters = {{"format", "csv"}, {"skip-lines", std::to_string(file.read.skip_lines)}};
  if (file.read.delimiter) parameters["delimiter"] = std::string(1, *file.read.delimiter);
  return parameters;
}

Result<UploadJson> make_preview(const UploadJob& job, const load::LoadHook& hook) {
  load::InputFile file = STROM_TRY(load::InputFile::open(job.file));
  if (job.partial) STROM_TRY(drop_cut_record(file));
  std::vector<model::Column> given;
  given.reserve(job.column_types.size());
  for (const std::string& text : job.column_types) given.push_back(STROM_TRY(model::parse_column(text)));
  const auto inferred = STROM_TRY(load::columns_for_file(file, given, job.primary_key));
  model::SchemaBuilder builder;
  std::vector<std::string> names;
  UploadJson columns = UploadJson::array();
  for (const model::Column& column : inferred) {
    builder.column(column.name, column.type);
    names.push_back(column.name);
    columns.push_back({{"name", column.name}, {"type", column.type.to_string()}});
  }
  if (!job.primary_key.empty()) builder.primary_key(job.primary_key);
  const load::ColumnMatcher matcher(STROM_TRY(builder.build()), names, load::ColumnMatcher::Use::kAppend);
  load::LoadNotices notices;
  notices.warnings = hook.warnings;
  if (job.check) {
    const auto table =
        STROM_TRY(model::normalize({.schema = matcher.schema(), .partition_keys = job.partition_keys}));
    std::optional<size_t> max_partitions;
    if (!table.partition_keys.empty()) {
      const auto session = STROM_TRY(open_session(job.server));
      max_partitions = load::server_partition_limit(*session);
    }
    load::LoadNotices checked;
    STROM_TRY(load::check_file(file, matcher,
                               {.schema = table.schema, .partition_keys = table.partition_keys}, checked,
                               max_partitions));
    notices.rounded_time = checked.rounded_time;
    notices.leading_zeros = checked.leading_zeros;
  }
  const auto source = STROM_TRY(file.read(matcher, notices));
  const auto rows = read_preview(*source, job, matcher, notices);
  if (!rows.ok()) {
    return in_context(rows.error(), "{}", load::InputSet(file).place_text(0, source->position()));
  }
  notices.warn_of_changed_values();
  const UploadJson parameters = inferred_parameters(file.arguments());
  UploadJson preview{
      {"format", parameters["format"]}, {"columns", columns},           {"rows", rows->first},
      {"row_count", rows->count},       {"warnings", notices.warnings}, {"parameters", parameters}};
  if (!rows->cut_values.empty()) preview["cut_values"] = rows->cut_values;
  return preview;
}

}  // namespace

UploadJson preview_upload(UploadJob job) {
  load::LoadHook hook;
  job.file.hook = &hook;
  const auto preview = make_preview(job, hook);
  return preview.ok() ? *preview : upload_error(400, preview.error().message);
}

}  // namespace strom::app
