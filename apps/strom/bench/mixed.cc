// strom bench mixed: puts and lookups of random rows at steady rates, at the same time, in a table that
// `strom bench put` has filled. Each counts from when it is due, however late the servers are with others.
#include "async/scope.h"
#include "client/lookuper.h"
#include "client/upsert_writer.h"
#include "strom/bench/keyed.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Instant;
using async::Task;
using client::Lookuper;
using client::UpsertWriter;

namespace {

// The servers can't do what is asked of them when so many lookups wait.
constexpr size_t kMostWaiting = 100'000;

struct Mixed : TableArguments {
  int64_t keys = 0;
  Popularity popularity = Popularity::kUniform;
  int64_t puts = 10'000;     // a second
  int64_t lookups = 10'000;  // a second
  int64_t seconds = 10;
};

struct Begun {
  Instant at;
  Instant due;
};

struct Run {
  Run(Session& session_used, const Mixed& asked)
      : session(session_used),
        arguments(asked),
        loop(session.connection().loop()),
        put_rows(asked.keys, asked.popularity),
        found_rows(asked.keys, asked.popularity),
        lookups(loop) {}

  Session& session;
  const Mixed& arguments;
  async::EventLoop& loop;
  UpsertWriter* writer = nullptr;
  Lookuper* lookuper = nullptr;
  Rows put_rows;
  Rows found_rows;
  async::TaskScope lookups;
  std::vector<Begun> puts;  // all, in their order
  std::vector<int64_t> put_times;
  std::vector<int64_t> lookup_times;
  Status failed;
  text::Progress progress{"upserted and looked up"};
};

Task<void> look_up(Run* run, int64_t number, Instant due) {
  const auto row = co_await run->lookuper->lookup(key_of_row(number), run->session.deadline());
  if (!row.ok())
    run->failed = row.error();
  else if (!*row)
    run->failed = row_is_missing(number);
  run->lookup_times.push_back((run->loop.now() - due).count());
}

Task<Status> look_up_all(Run* run) {
  const Instant begin = run->loop.now();
  const int64_t count = run->arguments.lookups * run->arguments.seconds;
  for (int64_t i = 0; i < count && run->failed.ok(); ++i) {
    const Instant due = co_await wait_until_due(&run->loop, begin, i, run->arguments.lookups);
    if (run->lookups.running() >= kMostWaiting) {
      run->failed =
          make_error(ErrorCode::kRequestTimeOut,
                     "{} lookups are pending: the servers cannot sustain {} per second; lower --lookups",
                     kMostWaiting, run->arguments.lookups);
      break;
    }
    run->lookups.spawn(look_up(run, run->found_rows.next(), due));
    run->progress.show(run->put_times.size() + run->lookup_times.size(),
                       static_cast<double>(i) / static_cast<double>(count));
  }
  co_await run->lookups.stop();
  co_return run->failed;
}

Task<Status> put_all(Run* run) {
  const Instant begin = run->loop.now();
  const int64_t count = run->arguments.puts * run->arguments.seconds;
  for (int64_t i = 0; i < count && run->failed.ok(); ++i) {
    const Instant due = co_await wait_until_due(&run->loop, begin, i, run->arguments.puts);
    run->puts.push_back({.at = run->loop.now(), .due = due});
    const Status taken = co_await run->writer->upsert(
        make_keyed_row(run->put_rows.next(), run->arguments.row_bytes), run->session.deadline());
    if (!taken.ok()) run->failed = taken;
  }
  if (run->failed.ok()) run->failed = co_await run->writer->flush(run->session.deadline());
  co_return run->failed;
}

// Of each batch, its first row waits longest: the last one that was begun before the writer had it.
void count_put(Run* run, const client::WrittenBatch& batch) {
  const auto next = std::ranges::upper_bound(run->puts, batch.first_row, {}, &Begun::at);
  run->put_times.push_back((batch.acknowledged - std::prev(next)->due).count());
}

Status mixed(const Mixed& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  Run run(session, arguments);
  const client::UpsertOptions options{
      .writer = {.linger = async::Duration(0),
                 .on_batch = [&run](const client::WrittenBatch& batch) { count_put(&run, batch); }}};
  auto writer = STROM_TRY(Opened<UpsertWriter>::open(session, path, options));
  auto lookuper = STROM_TRY(Opened<Lookuper>::open(session, path, client::LookupOptions{}));
  run.writer = writer.get();
  run.lookuper = lookuper.get();
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  STROM_TRY(run_all(session, [&](size_t i) { return i == 0 ? look_up_all(&run) : put_all(&run); }, 2));
  STROM_TRY(figures.end());
  run.progress.clear();
  figures.add_count("puts", writer->totals().rows_written);
  figures.add_count("lookups", run.lookup_times.size());
  figures.add_times(std::move(run.put_times), "put_");
  figures.add_times(std::move(run.lookup_times), "lookup_");
  return figures.print(arguments.output);
}

}  // namespace

Subcommand add_mixed(CLI::App& bench) {
  auto arguments = std::make_shared<Mixed>();
  arguments->table = "bench.keyed";
  auto added =
      add_load(bench, arguments, "mixed",
               "Upsert and look up rows at fixed rates in a table that `strom bench put` has filled.", mixed);
  add_table_name(*added.first, arguments->table);
  add_keys_option(*added.first, arguments->keys);
  add_popularity_option(*added.first, arguments->popularity);
  added.first->add_option("--puts", arguments->puts, "Target rate of upserts, in rows per second.")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  added.first->add_option("--lookups", arguments->lookups, "Target rate of lookups, in keys per second.")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  add_time_option(*added.first, arguments->seconds);
  added.first
      ->add_option("--row-bytes", arguments->row_bytes, "Size of the values in one upserted row, in bytes.")
      ->check(CLI::Range(8, 1'000'000))
      ->capture_default_str();
  return added;
}

}  // namespace strom::app::bench
