// strom bench put: rows into a table with a primary key, as fast as the servers take them: new ones, new
// versions of rows in random order, single columns of them, or sums.
#include "client/upsert_writer.h"
#include "strom/bench/keyed.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Deadline;
using async::Task;
using client::UpsertWriter;

namespace {

struct Put : TableArguments {
  WriterArguments writer;
  std::string batch = "2mb";  // of the values of a batch
  int64_t rows = 1'000'000;
  int64_t keys = 0;  // of the rows that are written in random order; 0: each is new
  Popularity popularity = Popularity::kUniform;
  bool partial = false;  // one column
  bool sums = false;     // a table that adds up
};

struct Run {
  const Put* arguments;
  std::vector<Opened<UpsertWriter>> writers = {};
  Rows chosen;
  int64_t begun = 0;
  int64_t acknowledged = 0;
  std::vector<int64_t> times = {};  // from the last sending of a batch to its acknowledgement
  text::Progress progress{"put"};
};

Task<Status> write_rows(Run* run, UpsertWriter* writer) {
  const Put& arguments = *run->arguments;
  while (run->begun < arguments.rows) {
    const int64_t number = arguments.keys == 0 ? run->begun : run->chosen.next();
    ++run->begun;
    STROM_CO_TRY(co_await writer->upsert(make_keyed_row(number, arguments.row_bytes), Deadline{}));
  }
  co_return co_await writer->flush(Deadline{});
}

void count_batch(Run* run, const client::WrittenBatch& batch) {
  run->times.push_back((batch.acknowledged - batch.sent).count());
  run->acknowledged += batch.rows;
  run->progress.show(static_cast<uint64_t>(run->acknowledged),
                     static_cast<double>(run->acknowledged) / static_cast<double>(run->arguments->rows));
}

Status put(const Put& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  STROM_TRY(create_keyed_table(session, path, arguments, arguments.sums));
  Run run{.arguments = &arguments, .chosen = Rows(arguments.keys, arguments.popularity)};
  client::UpsertOptions options{.writer = writer_options(arguments.writer)};
  options.writer.batch_bytes = STROM_TRY(parse_size_option("--batch", arguments.batch));
  options.writer.on_batch = [&run](const client::WrittenBatch& batch) { count_batch(&run, batch); };
  if (arguments.partial) options.columns = {"part", "number", "hits"};
  for (size_t i = 0; i < arguments.writer.writers; ++i) {
    run.writers.push_back(STROM_TRY(Opened<UpsertWriter>::open(session, path, options)));
  }
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  STROM_TRY(run_all(
      session, [&](size_t number) { return write_rows(&run, run.writers[number].get()); },
      run.writers.size()));
  STROM_TRY(figures.end());
  run.progress.clear();
  uint64_t rows = 0;
  uint64_t bytes = 0;
  for (const auto& writer : run.writers) {
    rows += writer->totals().rows_written;
    bytes += writer->totals().bytes_written;
  }
  figures.add_volume(rows, bytes);
  figures.add_times(std::move(run.times));
  return figures.print(arguments.output);
}

}  // namespace

Subcommand add_put(CLI::App& bench) {
  auto arguments = std::make_shared<Put>();
  arguments->table = "bench.keyed";
  auto added = add_load(bench, arguments, "put", "Measure upsert throughput on a primary-key table.", put);
  add_table_options(*added.first, *arguments);
  add_writer_options(*added.first, arguments->writer);
  added.first->add_option("--batch", arguments->batch, "Size of the values in one batch.")
      ->capture_default_str();
  added.first->add_option("--rows", arguments->rows, "Total number of rows to upsert.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  added.first
      ->add_option(
          "--keys", arguments->keys,
          "Number of distinct keys, updated repeatedly in random order. Default: every row has a new key.")
      ->check(CLI::PositiveNumber);
  add_popularity_option(*added.first, arguments->popularity);
  added.first->get_option("--popularity")->needs("--keys");
  added.first->add_flag("--partial", arguments->partial,
                        "Use partial updates that write one column per row.");
  added.first->add_flag("--sums", arguments->sums,
                        "If the table is created, use the aggregation merge engine to sum a column.");
  return added;
}

}  // namespace strom::app::bench
