// strom bench latency: rows at a steady rate, each sent at once, and how long they take to readers that wait
// for them. Time counts from when a row is due, also when the writer is late: a server that stops for a while
// makes all rows late that would have come meanwhile.
#include "client/append_writer.h"
#include "client/log_scanner.h"
#include "strom/bench/load.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Instant;
using async::Task;
using client::AppendWriter;
using client::LogScanner;

namespace {

// The first rows find connections and caches cold.
constexpr int64_t kWarmUpSeconds = 2;

struct Latency : TableArguments {
  int64_t rate = 1000;  // rows a second
  int64_t seconds = 10;
  size_t readers = 1;
  int32_t acks = -1;
};

struct Run {
  Session* session;
  const Latency* arguments;
  AppendWriter* writer;
  async::StopSource failed = {};  // ends what readers wait for
  std::vector<int64_t> times = {};
  text::Progress progress{"read"};

  int64_t rows() const { return arguments->rate * (kWarmUpSeconds + arguments->seconds); }
};

// Row i is due i / rate seconds after the first one; its number is that time.
Task<Status> write_all(Run* run) {
  async::EventLoop& loop = run->session->connection().loop();
  const Instant begin = loop.now();
  for (int64_t i = 0; i < run->rows(); ++i) {
    const Instant due = co_await wait_until_due(&loop, begin, i, run->arguments->rate);
    format::RowValue row = make_row(i, run->arguments->row_bytes);
    row.fields[0] = due.ns;
    STROM_CO_TRY(co_await run->writer->append(std::move(row), run->session->deadline()));
  }
  co_return Status();
}

Task<Status> write_rows(Run* run) {
  Status written = co_await write_all(run);
  if (!written.ok()) run->failed.request_stop();
  co_return written;
}

Task<Status> read_rows(Run* run, LogScanner* scanner, bool first) {
  for (int64_t read = 0; read < run->rows();) {
    const async::Deadline deadline{run->session->deadline().at, &run->failed};
    const auto batches = STROM_CO_TRY(co_await scanner->poll(deadline));
    if (batches.empty()) {
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out after reading {} of {} rows", read,
                           run->rows());
    }
    const int64_t now = run->session->connection().loop().now().ns;
    for (const client::LogRows& batch : batches) {
      for (const format::RowValue& row : STROM_CO_TRY(batch.decode())) {
        if (read++ < kWarmUpSeconds * run->arguments->rate) continue;
        run->times.push_back(now - row.fields[0].get<int64_t>());
      }
    }
    if (!first) continue;
    run->progress.show(static_cast<uint64_t>(read),
                       static_cast<double>(read) / static_cast<double>(run->rows()));
  }
  co_return Status();
}

Status latency(const Latency& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  STROM_TRY(create_log_table(session, path, arguments));
  client::WriterOptions options = writer_options({.acks = arguments.acks});
  options.linger = async::Duration(0);
  auto writer = STROM_TRY(Opened<AppendWriter>::open(session, path, options));
  std::vector<Opened<LogScanner>> scanners;
  const client::ScanOptions newest{.from = client::Position::latest(), .follow = true};
  for (size_t i = 0; i < arguments.readers; ++i) {
    scanners.push_back(STROM_TRY(Opened<LogScanner>::open(session, path, newest)));
  }
  Run run{.session = &session, .arguments = &arguments, .writer = writer.get()};
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  const auto task_of = [&](size_t i) {
    return i == 0 ? write_rows(&run) : read_rows(&run, scanners[i - 1].get(), i == 1);
  };
  STROM_TRY(run_all(session, task_of, 1 + scanners.size()));
  STROM_TRY(figures.end());
  run.progress.clear();
  figures.add("rows", run.times.size());
  figures.add_times(std::move(run.times));
  return figures.print(arguments.output);
}

}  // namespace

Subcommand add_latency(CLI::App& bench) {
  auto arguments = std::make_shared<Latency>();
  arguments->table = "bench.rows";
  auto added = add_load(bench, arguments, "latency",
                        "Measure end-to-end latency (append to read) at a fixed append rate.", latency);
  add_table_options(*added.first, *arguments);
  added.first
      ->add_option("--acks", arguments->acks,
                   "Required acknowledgments: -1 for all in-sync replicas, 1 for the leader, 0 for none.")
      ->check(CLI::IsMember({-1, 0, 1}))
      ->capture_default_str();
  added.first->add_option("--rate", arguments->rate, "Target append rate, in rows per second.")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  add_time_option(*added.first, arguments->seconds);
  added.first
      ->add_option("--readers", arguments->readers, "Number of readers, each of which reads every row.")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return added;
}

}  // namespace strom::app::bench
