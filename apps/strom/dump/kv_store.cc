// The directory of a KV store that no server has open: its rows, including those whose TTL has passed.
#include "kv/rocks_verify.h"
#include "kv/store_directory.h"
#include "strom/dump/dump.h"
#include "strom/dump/row_reader.h"

namespace strom::app::dump {

Result<bool> kv_store(const Source& source, const RowOptions& rows, Report& report) {
  std::optional<RowReader> reader;
  if (rows.wanted) reader = STROM_TRY(RowReader::make(source, rows));
  report.fact("kind", "KV store");
  int64_t count = 0;
  Status decoded;
  report.begin_list("rows", {"row"});
  const Status read =
      kv::read_stored_values(kv::StoreDirectory(source.disk, source.path).files(), [&](ByteView value) {
        ++count;
        if (!reader) return;
        auto row = reader->stored_row(value);
        if (row.ok()) {
          report.entry(std::vector<Json>(1, *row));
        } else {
          decoded = row.error();
        }
      });
  report.end_list();
  report.fact("records", count);
  const Status& outcome = read.ok() ? decoded : read;
  if (!outcome.ok()) report.fact("damage", outcome.error().message);
  return outcome.ok();
}

}  // namespace strom::app::dump
