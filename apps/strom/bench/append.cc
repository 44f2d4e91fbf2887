// strom bench append: as many rows as the servers take. Few batches are encoded, and sent again and again, so
// that the program takes little of the processors from a server beside it.
#include <numeric>

#include "base/crc32c.h"
#include "client/append_writer.h"
#include "client/log_batch_encoder.h"
#include "format/log_batch.h"
#include "strom/bench/load.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Deadline;
using async::Task;
using client::AppendWriter;

namespace {

// More than a server could keep in the caches of a processor.
constexpr size_t kBatches = 32;

struct Append : TableArguments {
  WriterArguments writer;
  std::string bytes = "1gb";  // of the values of all rows
  std::string batch = "1mb";  // of the values of a batch
};

struct Run {
  std::vector<client::EncodedRecords> batches;
  uint64_t rows = 0;  // of each writer, at least
  std::vector<Opened<AppendWriter>> writers;
  text::Progress progress{"appended"};

  uint64_t rows_written() const {
    return std::transform_reduce(writers.begin(), writers.end(), uint64_t{0}, std::plus(),
                                 [](const auto& writer) { return writer->totals().rows_written; });
  }
  uint64_t bytes_written() const {
    return std::transform_reduce(writers.begin(), writers.end(), uint64_t{0}, std::plus(),
                                 [](const auto& writer) { return writer->totals().bytes_written; });
  }
};

Status encode_batches(const Append& arguments, const model::TableInfo& table, Run* run) {
  const size_t bytes = STROM_TRY(parse_size_option("--bytes", arguments.bytes));
  const size_t batch_bytes = STROM_TRY(parse_size_option("--batch", arguments.batch));
  run->rows = std::max<uint64_t>(bytes / arguments.row_bytes / arguments.writer.writers, 1);
  const size_t columns = table.schema.columns().size();
  uint64_t number = 0;
  while (run->batches.size() < kBatches && number < run->rows) {
    client::LogBatchEncoder encoder(table);
    do {
      STROM_TRY(encoder.add(make_row(static_cast<int64_t>(number++), arguments.row_bytes, columns)));
    } while (encoder.value_bytes() < batch_bytes && number < run->rows);
    const int32_t rows = encoder.rows();
    const Slice batch = Slice::own(encoder.finish());
    const size_t start = STROM_TRY(format::LogBatchHeader::parse(batch.view())).records_start();
    const Slice records = batch.sub(start, batch.size() - start);
    run->batches.push_back({.records = records, .row_count = rows, .crc = crc32c(records.view())});
  }
  return {};
}

// Buckets in turn. The writer gives up by itself when a batch is not taken.
Task<Status> send(Run* run, size_t number) {
  AppendWriter& writer = *run->writers[number].get();
  const auto buckets = static_cast<size_t>(writer.table().bucket_count);
  const auto wanted = static_cast<double>(run->rows * run->writers.size());
  for (size_t i = number; writer.totals().rows_taken < run->rows; ++i) {
    client::EncodedRecords batch = run->batches[i % run->batches.size()];
    batch.bucket = model::BucketId(static_cast<int32_t>(i % buckets));
    STROM_CO_TRY(co_await writer.append_encoded(std::move(batch), Deadline{}));
    const uint64_t written = run->rows_written();
    run->progress.show(written, static_cast<double>(written) / wanted);
  }
  co_return co_await writer.flush(Deadline{});
}

Status append(const Append& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  STROM_TRY(create_log_table(session, path, arguments));
  std::vector<int64_t> times;  // from the last sending of a batch to its acknowledgement
  client::WriterOptions options = writer_options(arguments.writer);
  options.on_batch = [&times](const client::WrittenBatch& batch) {
    times.push_back((batch.acknowledged - batch.sent).count());
  };
  Run run;
  for (size_t i = 0; i < arguments.writer.writers; ++i) {
    run.writers.push_back(STROM_TRY(Opened<AppendWriter>::open(session, path, options)));
  }
  STROM_TRY(encode_batches(arguments, run.writers.front()->table(), &run));
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  STROM_TRY(run_all(session, [&](size_t number) { return send(&run, number); }, run.writers.size()));
  STROM_TRY(figures.end());
  figures.add_volume(run.rows_written(), run.bytes_written());
  figures.add_times(std::move(times));
  return figures.print(arguments.output);
}

}  // namespace

Subcommand add_append(CLI::App& bench) {
  auto arguments = std::make_shared<Append>();
  arguments->table = "bench.rows";
  auto added = add_load(bench, arguments, "append", "Measure append throughput on a log table.", append);
  add_table_options(*added.first, *arguments);
  add_writer_options(*added.first, arguments->writer);
  added.first->add_option("--bytes", arguments->bytes, "Total size of the values to append.")
      ->capture_default_str();
  added.first->add_option("--batch", arguments->batch, "Size of the values in one batch.")
      ->capture_default_str();
  added.first
      ->add_option("--columns", arguments->columns,
                   "Number of columns if the table is created: one integer, the rest strings.")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return added;
}

}  // namespace strom::app::bench
