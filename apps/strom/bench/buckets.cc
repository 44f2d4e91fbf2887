// strom bench buckets: many buckets with a row each: how long they take to be made, and what clients wait for
// the metadata of a table then.
#include "client/append_writer.h"
#include "client/log_batch_encoder.h"
#include "format/log_batch.h"
#include "strom/bench/load.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Deadline;
using async::Instant;
using async::Task;
using client::AppendWriter;

namespace {

constexpr int kAsked = 1000;  // how often for metadata

struct Buckets : TableArguments {
  int32_t total = 10'000;
};

// A row of its own for each bucket of the table.
Task<Status> fill(AppendWriter* writer, size_t row_bytes) {
  client::LogBatchEncoder encoder(writer->table());
  STROM_CO_TRY(encoder.add(make_row(0, row_bytes)));
  const Slice batch = Slice::own(encoder.finish());
  const size_t start = STROM_CO_TRY(format::LogBatchHeader::parse(batch.view())).records_start();
  const Slice records = batch.sub(start, batch.size() - start);
  for (int32_t bucket = 0; bucket < writer->table().bucket_count; ++bucket) {
    STROM_CO_TRY(co_await writer->append_encoded(
        {.bucket = model::BucketId(bucket), .records = records, .row_count = 1}, Deadline{}));
  }
  co_return co_await writer->flush(Deadline{});
}

Task<Status> ask_for_metadata(Session* session, model::TablePath path, std::vector<int64_t>* times) {
  client::Connection& connection = session->connection();
  for (int i = 0; i < kAsked; ++i) {
    connection.metadata().forget({path, {}});
    const Instant begin = connection.loop().now();
    STROM_CO_TRY(co_await connection.metadata().placement({path, {}}, session->deadline()));
    times->push_back((connection.loop().now() - begin).count());
  }
  co_return Status();
}

Status buckets(const Buckets& arguments, Session& session) {
  const auto name = STROM_TRY(parse_table(arguments.table));
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  text::Progress progress("made", "buckets");
  model::TablePath path = name;
  for (int32_t made = 0; made < arguments.total; made += arguments.buckets) {
    path.table = fmt::format("{}_{}", name.table, made / arguments.buckets);
    TableArguments table = arguments;
    table.buckets = std::min(arguments.buckets, arguments.total - made);
    STROM_TRY(create_log_table(session, path, table));
    auto writer = STROM_TRY(Opened<AppendWriter>::open(session, path, client::WriterOptions{}));
    STROM_TRY(session.run([&](Deadline) { return fill(writer.get(), arguments.row_bytes); }));
    const int32_t there = made + table.buckets;
    progress.show(static_cast<uint64_t>(there), static_cast<double>(there) / arguments.total);
  }
  STROM_TRY(figures.end());
  progress.clear();
  std::vector<int64_t> times;
  path.table = name.table + "_0";
  STROM_TRY(session.run([&](Deadline) { return ask_for_metadata(&session, path, &times); }));
  figures.add_count("buckets", static_cast<uint64_t>(arguments.total));
  figures.add_times(std::move(times), "metadata_");
  return figures.print(arguments.output);
}

}  // namespace

Subcommand add_buckets(CLI::App& bench) {
  auto arguments = std::make_shared<Buckets>();
  arguments->table = "bench.many";
  arguments->buckets = 1000;
  auto added = add_load(bench, arguments, "buckets",
                        "Create tables TABLE_0, TABLE_1, ... with many buckets, append one row per bucket, "
                        "and fetch the metadata of the first table.",
                        buckets);
  add_table_options(*added.first, *arguments);
  added.first
      ->add_option("--total", arguments->total,
                   "Total number of buckets across all tables; each table has --buckets.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  return added;
}

}  // namespace strom::app::bench
