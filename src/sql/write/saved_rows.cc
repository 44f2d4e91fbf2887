#include "sql/write/saved_rows.h"

#include <cstdlib>
#include <system_error>

#include <unistd.h>

#include "sql/query_errors.h"
#include "text/typed_json.h"

namespace strom::sql {

namespace {

Error saving_error(const std::string& path) {
  return make_error(
      kQueryFailed,
      "failed to save the statement's rows in {}: {}; set TMPDIR to a directory with enough disk space", path,
      std::generic_category().message(errno));
}

Status write_json_lines(StagedRows& rows, const WritePlan& plan, FILE* file, const std::string& path) {
  const std::vector<model::Column>& columns = plan.table.schema.columns();
  text::TypedJson json;
  STROM_TRY(rows.rewind());
  for (TableRows chunk; !(chunk = STROM_TRY(rows.next())).empty();) {
    std::string lines;
    for (const format::RowValue& row : chunk) {
      for (const size_t position : plan.given) {
        lines += position == plan.given.front() ? '{' : ',';
        json.append_string(lines, columns[position].name);
        lines += ':';
        json.append(lines, row.fields[position], columns[position].type);
      }
      lines += "}\n";
    }
    if (std::fwrite(lines.data(), lines.size(), 1, file) != 1) return saving_error(path);
  }
  return std::fflush(file) == 0 && fsync(fileno(file)) == 0 ? Status() : saving_error(path);
}

}  // namespace

Result<std::string> save_staged_rows(StagedRows& rows, const WritePlan& plan) {
  constexpr std::string_view kSuffix = ".jsonl";
  const char* directory = std::getenv("TMPDIR");
  std::string path = fmt::format("{}/strom-overwrite-XXXXXX{}",
                                 directory != nullptr && *directory != '\0' ? directory : "/tmp", kSuffix);
  const int descriptor = mkstemps(path.data(), static_cast<int>(kSuffix.size()));
  if (descriptor < 0) return saving_error(path);
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fdopen(descriptor, "w"), std::fclose);
  const Status written =
      file != nullptr ? write_json_lines(rows, plan, file.get(), path) : saving_error(path);
  if (file == nullptr) close(descriptor);
  if (written.ok()) return path;
  unlink(path.c_str());
  return written.error();
}

}  // namespace strom::sql
