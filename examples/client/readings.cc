// Creates a log table, appends two rows and prints all rows of the table.
//     readings HOST PORT
#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "base/parse_integer.h"
#include "client/admin.h"
#include "client/append_writer.h"
#include "client/log_scanner.h"

using namespace strom;
using async::Deadline;
using async::Task;

namespace {

model::TablePath readings() { return {"fluss", "readings"}; }

Task<Status> create_table(client::Connection& connection, Deadline deadline) {
  model::SchemaBuilder schema;
  schema.column("sensor", model::DataType::string()).column("celsius", model::DataType::float64());
  const model::TableDescriptor table{.schema = STROM_CO_TRY(schema.build())};
  client::Admin admin(connection);
  co_return co_await admin.create_table(readings(), table, client::IfExists::kIgnore, deadline);
}

Task<Status> append_rows(client::AppendWriter& writer, Deadline deadline) {
  STROM_CO_TRY(co_await writer.append({{"roof", 21.5}}, deadline));
  STROM_CO_TRY(co_await writer.append({{"cellar", 12.0}}, deadline));
  co_return co_await writer.flush(deadline);  // returns when the rows are acknowledged
}

Task<Status> print_rows(client::LogScanner& scanner, async::EventLoop& loop, Deadline deadline) {
  while (!scanner.finished()) {
    if (deadline.passed(loop)) co_return make_error(ErrorCode::kRequestTimeOut, "the scan timed out");
    const auto batches = STROM_CO_TRY(co_await scanner.poll(deadline));
    for (const client::LogRows& batch : batches) {
      const auto rows = STROM_CO_TRY(batch.decode());
      for (const format::RowValue& row : rows) fmt::print("{}\n", format::debug_text(row));
    }
  }
  co_return Status();
}

// Writers, scanners and connections must be closed, also after an error.
Task<Status> write_and_read(client::Connection& connection, Deadline deadline) {
  STROM_CO_TRY(co_await create_table(connection, deadline));

  const auto writer = STROM_CO_TRY(co_await client::AppendWriter::open(connection, readings(), {}, deadline));
  const Status appended = co_await append_rows(*writer, deadline);
  co_await writer->close();
  STROM_CO_TRY(appended);

  const auto scanner = STROM_CO_TRY(co_await client::LogScanner::open(connection, readings(), {}, deadline));
  const Status printed = co_await print_rows(*scanner, connection.loop(), deadline);
  co_await scanner->close();
  co_return printed;
}

Task<Status> run(async::Runtime& runtime, async::Address server) {
  async::EventLoop& loop = runtime.loop(0);
  const Deadline deadline = Deadline::after(loop, std::chrono::seconds(60));
  const auto connection =
      STROM_CO_TRY(co_await client::Connection::open(runtime, loop, {.servers = {server}}, deadline));
  const Status done = co_await write_and_read(*connection, deadline);
  co_await connection->close();
  co_return done;
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  const auto port = argc == 3 ? parse_integer<uint16_t>(argv[2]) : std::nullopt;
  if (!port) {
    fmt::print(stderr, "usage: readings HOST PORT\n");
    return 2;
  }
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1});
  const Status done = async::run_blocking(runtime.loop(0), [&] { return run(runtime, {argv[1], *port}); });
  if (!done.ok()) fmt::print(stderr, "readings: {}\n", done.error().message);
  return done.ok() ? 0 : 1;
}
