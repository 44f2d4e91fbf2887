#include "ingest/database/page_reader.h"

#include "async/join.h"

namespace strom::ingest::database {

namespace {

TableState state_of_page(TableState state, std::vector<std::string> after) {
  state.last_key = std::move(after);
  state.copied_rows = 0;
  state.buckets.reset();
  return state;
}

async::Task<Result<CopyPage>> read_source_page(Worker& worker, Source& source, SourceTable table,
                                               std::vector<std::string> after) {
  co_return co_await worker.blocking([&] { return source.copy_page(table, after, kPageBytes); });
}

}  // namespace

async::Task<Result<CopyPage>> PageReader::read(Worker& worker, Source& source, const SourceTable& table,
                                               const TableState& state) {
  std::optional<Ahead> ahead = std::exchange(ahead_, std::nullopt);
  if (ahead && ahead->table.columns == table.columns && ahead->table.marker == table.marker &&
      ahead->state == state_of_page(state, state.last_key))
    co_return std::move(ahead->page);
  co_return co_await read_source_page(worker, source, table, state.last_key);
}

async::Task<Status> PageReader::write(Worker& worker, Source& source, Mirror& mirror,
                                      const SourceTable& table, TableState& state, CopyPage& page) {
  const int64_t rows = std::ssize(page.rows);
  std::optional<async::Started<Result<CopyPage>>> next;
  // The snapshot of an append-only table cannot repeat a page, so none may be discarded.
  if (rows > 0 && !page.last && !mirror.is_log())
    next.emplace(worker.loop(), read_source_page(worker, source, table, page.last_key));
  const Status written = co_await mirror.copy(state.count, table, std::move(page.rows));
  Status connected;
  if (next) {
    Result<CopyPage> read = co_await next->join();
    // The connection may be unusable, so nothing else must try it first.
    if (read.code() == ErrorCode::kNetwork || read.code() == ErrorCode::kRequestTimeOut)
      connected = read.error();
    if (written.ok() && connected.ok())
      ahead_.emplace(Ahead{table, state_of_page(state, page.last_key), std::move(read)});
  }
  STROM_CO_TRY(Status(written));
  if (rows > 0) state.last_key = std::move(page.last_key);
  state.copied_rows += rows;
  if (mirror.is_log()) state.count = state.count + rows;
  co_return connected;
}

}  // namespace strom::ingest::database
