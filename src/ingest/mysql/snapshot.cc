#include "ingest/mysql/snapshot.h"

#include "ingest/mysql/row_builder.h"
#include "ingest/mysql/selection.h"

namespace strom::ingest::mysql {

Result<Snapshot> Snapshot::open(Connection connection, CatalogTable table) {
  STROM_TRY(connection.execute("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ"));
  STROM_TRY(connection.execute(
      fmt::format("SET SESSION lock_wait_timeout = 1, wait_timeout = 600, net_write_timeout = 600, {} = 0",
                  connection.is_mariadb() ? "max_statement_time" : "max_execution_time")));
  STROM_TRY(connection.execute("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY"));
  STROM_TRY(connection.execute(fmt::format("SELECT * FROM {} LIMIT 0", quote_table(table.name))));
  return Snapshot(std::move(connection), std::move(table));
}

Result<CopyPage> Snapshot::next_page(const SourceTable& wanted, size_t max_bytes) {
  const auto selection = Selection::match(table_, wanted);
  if (selection && selected_.empty()) {
    selected_ = selection->sql();
    STROM_TRY(connection_.start_query(fmt::format("SELECT {} FROM {}", selected_, quote_table(name()))));
  }
  if (!selection || selection->sql() != selected_)
    return make_error(ErrorCode::kNetwork, "the columns of {} changed during its copy", name().to_string());
  CopyPage page;
  for (size_t bytes = 0; bytes <= max_bytes; bytes += decoded_bytes(page.rows.back())) {
    const Connection::Cells row = STROM_TRY(connection_.next_row());
    page.last = row.empty();
    if (page.last) break;
    std::vector<OwnedCell> cells(row.begin(), row.end());
    page.rows.push_back(STROM_TRY(selection->convert(cells)));
  }
  return page;
}

}  // namespace strom::ingest::mysql
