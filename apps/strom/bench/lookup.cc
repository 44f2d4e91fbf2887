// strom bench lookup: random rows of the table that `strom bench put` fills, by many callers of which each
// waits for its row before it asks for the next; by whole keys, or by the beginning that 100 rows have in
// common.
#include "client/lookuper.h"
#include "strom/bench/keyed.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Deadline;
using async::Instant;
using async::Task;
using client::Lookuper;

namespace {

struct Lookup : Arguments {
  std::string table = "bench.keyed";
  int64_t keys = 0;  // of all rows
  int64_t lookups = 1'000'000;
  size_t callers = 1000;
  size_t request_keys = 128;  // at most, as Fluss's Java client
  bool prefix = false;
  Popularity popularity = Popularity::kUniform;
};

struct Run {
  Session* session;
  Lookuper* lookuper;
  const Lookup* arguments;
  Rows chosen;
  int64_t begun = 0;
  uint64_t rows = 0;
  std::vector<int64_t> times = {};
  text::Progress progress{"found", "lookups"};
};

Task<Result<size_t>> ask_once(Run* run, int64_t number) {
  const Deadline until = run->session->deadline();
  if (run->arguments->prefix) {
    const auto rows = STROM_CO_TRY(co_await run->lookuper->prefix_lookup({{number / kGroup}}, until));
    co_return rows.size();
  }
  const auto row = STROM_CO_TRY(co_await run->lookuper->lookup(key_of_row(number), until));
  co_return row ? 1 : 0;
}

Task<Status> call(Run* run) {
  while (run->begun < run->arguments->lookups) {
    ++run->begun;
    const int64_t number = run->chosen.next();
    const Instant begin = run->session->connection().loop().now();
    const size_t found = STROM_CO_TRY(co_await ask_once(run, number));
    if (found == 0) co_return row_is_missing(number);
    run->rows += found;
    run->times.push_back((run->session->connection().loop().now() - begin).count());
    if (run->times.size() % 1000 != 0) continue;
    run->progress.show(run->times.size(),
                       static_cast<double>(run->times.size()) / static_cast<double>(run->arguments->lookups));
  }
  co_return Status();
}

Status lookup(const Lookup& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  const client::LookupOptions options{.request_keys = arguments.request_keys};
  auto lookuper = STROM_TRY(Opened<Lookuper>::open(session, path, options));
  Run run{&session, lookuper.get(), &arguments, Rows(arguments.keys, arguments.popularity)};
  auto figures = STROM_TRY(Figures::begin(arguments.processes));
  STROM_TRY(run_all(session, [&](size_t) { return call(&run); }, arguments.callers));
  STROM_TRY(figures.end());
  run.progress.clear();
  figures.add_count("lookups", run.times.size());
  figures.add("rows", run.rows);
  figures.add_times(std::move(run.times));
  return figures.print(arguments.output);
}

}  // namespace

Subcommand add_lookup(CLI::App& bench) {
  auto arguments = std::make_shared<Lookup>();
  auto added = add_load(bench, arguments, "lookup",
                        "Look up random rows of a table that `strom bench put` has filled.", lookup);
  add_table_name(*added.first, arguments->table);
  add_keys_option(*added.first, arguments->keys);
  add_popularity_option(*added.first, arguments->popularity);
  added.first->add_option("--lookups", arguments->lookups, "Total number of lookups.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  added.first
      ->add_option(
          "--callers", arguments->callers,
          "Number of concurrent callers, each with one lookup in flight. Concurrent lookups are batched.")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  added.first->add_option("--request-keys", arguments->request_keys, "Maximum number of keys per request.")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  added.first->add_flag("--prefix", arguments->prefix, "Use prefix lookups; each prefix matches 100 rows.");
  return added;
}

}  // namespace strom::app::bench
