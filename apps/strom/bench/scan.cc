// strom bench scan: reads a log table to its end, or the rows of one with a primary key; by one reader, or by
// many of which each gets all. They are checked, not decoded.
#include "client/kv_scanner.h"
#include "client/log_scanner.h"
#include "strom/bench/load.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Task;
using client::KvScanner;
using client::LogScanner;

namespace {

struct Scan : Arguments {
  std::string table = "bench.rows";
  std::vector<std::string> columns;  // empty: all
  size_t readers = 1;
  int32_t limit = 0;  // rows of a bucket in one answer; 0: all in many
};

// `bytes`: of the batches. A server may send more: Fluss's cuts an answer in the middle of one.
template <class Scanner>
Task<Status> read_all(Scanner* scanner, Session* session, text::Progress* progress, uint64_t* bytes) {
  while (!scanner->finished()) {
    const auto batches = STROM_CO_TRY(co_await scanner->poll(session->deadline()));
    if (batches.empty() && !scanner->finished()) {
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the servers; raise --timeout");
    }
    for (const auto& batch : batches) *bytes += batch.batch().size();
    if (progress != nullptr) progress->show(scanner->totals().rows, scanner->done());
  }
  co_return Status();
}

template <class Scanner, class Options>
Status measure(const Scan& arguments, const model::TablePath& path, const Options& options,
               Session& session) {
  // From here on: a scanner fetches as soon as it is open, while others are opened.
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  std::vector<Opened<Scanner>> scanners;
  for (size_t i = 0; i < arguments.readers; ++i) {
    scanners.push_back(STROM_TRY(Opened<Scanner>::open(session, path, options)));
  }
  text::Progress progress("read");
  uint64_t bytes = 0;
  const auto read = [&](size_t number) {
    return read_all(scanners[number].get(), &session, number == 0 ? &progress : nullptr, &bytes);
  };
  STROM_TRY(run_all(session, read, scanners.size()));
  STROM_TRY(figures.end());
  progress.clear();
  uint64_t rows = 0;
  for (const auto& scanner : scanners) rows += scanner->totals().rows;
  figures.add_volume(rows, bytes);
  return figures.print(arguments.output);
}

Status scan(const Scan& arguments, Session& session) {
  const auto table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  if (!table.has_primary_key()) {
    return measure<LogScanner>(arguments, table.path, client::ScanOptions{.columns = arguments.columns},
                               session);
  }
  client::KvScanOptions options{.columns = arguments.columns};
  if (arguments.limit != 0) options.limit = arguments.limit;
  return measure<KvScanner>(arguments, table.path, options, session);
}

}  // namespace

Subcommand add_scan(CLI::App& bench) {
  auto arguments = std::make_shared<Scan>();
  auto added = add_load(bench, arguments, "scan", "Measure the throughput of a full table scan.", scan);
  add_table_name(*added.first, arguments->table);
  added.first
      ->add_option("--columns", arguments->columns,
                   "Comma-separated list of columns to read. Log tables use server-side column projection.")
      ->allow_extra_args(false)
      ->delimiter(',');
  added.first
      ->add_option("--readers", arguments->readers,
                   "Number of concurrent readers, each of which reads the whole table.")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  added.first
      ->add_option("--limit", arguments->limit,
                   "Number of rows per bucket to read with a limit scan (primary-key tables only; also works "
                   "with Fluss 0.9).")
      ->check(CLI::PositiveNumber);
  return added;
}

}  // namespace strom::app::bench
