#include "cli/load/file_check.h"

#include "cli/load/column_parser.h"
#include "cli/output/progress.h"

namespace strom::app {

namespace {

Status check_records(RowSource& source, const FileArguments& arguments, ReadContext context,
                     const client::RowRouter* router) {
  ColumnParser parser(context, router);
  const RowCheck check(context.columns, router);
  std::optional<format::ColumnBlock> block;
  Progress progress("checked");
  for (uint64_t records = 0;; ++records) {
    if (!STROM_TRY(source.advance())) return {};
    if (records % kRecordsPerProgress == 0) progress.show(records, source.progress());
    if (records < arguments.skip_rows || arguments.read.skip_bad_rows) continue;
    if (arguments.format == FileFormat::kCsv) {
      if (!block || block->full()) block = parser.make_block();
      STROM_TRY(parser.add_record(source, *block));
    } else {
      const format::RowValue row = STROM_TRY(source.row());
      STROM_TRY(check.check(row, context.notices));
    }
  }
}

}  // namespace

Status check_file(const InputFile& file, const ColumnMatcher& columns, const model::TableInfo& table,
                  LoadNotices& notices) {
  const client::RowRouter router = STROM_TRY(client::RowRouter::make(table));
  const auto opened = file.read(columns, notices);
  if (!opened.ok()) return make_error(opened.code(), "{}: {}", file.name(), opened.error().message);
  RowSource& source = **opened;
  const Status checked = check_records(source, file.arguments(), {columns, file.arguments().read, notices},
                                       table.is_partitioned() ? &router : nullptr);
  if (checked.ok()) return {};
  return make_error(checked.code(), "{}, {} {}: {}", file.name(), source.unit(), source.position(),
                    checked.error().message);
}

}  // namespace strom::app
