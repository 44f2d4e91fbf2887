// strom bench connections: many clients at once. Some append rows, each the next one when the last is
// acknowledged; the others are only there.
#include "async/join.h"
#include "cli/file_handles.h"
#include "client/append_writer.h"
#include "strom/bench/load.h"
#include "text/progress.h"

namespace strom::app::bench {

using async::Deadline;
using async::Instant;
using async::Task;
using client::AppendWriter;
using client::Connection;

namespace {

constexpr size_t kOpenedAtOnce = 64;

struct Connections : TableArguments {
  size_t connections = 1000;
  size_t active = 100;  // of them
  int64_t seconds = 10;
  std::optional<int64_t> rows_each;  // instead of the time
};

struct Client {
  std::unique_ptr<Connection> connection;
  std::unique_ptr<AppendWriter> writer;  // of an active one
};

struct Run {
  Session* session;
  const Connections* arguments;
  model::TablePath path;
  std::vector<Client> clients = {};
  std::vector<int64_t> connect_times = {};
  std::vector<int64_t> times = {};
  std::optional<text::Progress> progress = {};  // of the appended rows
};

Task<Status> connect(Run* run, Client* client, bool active) {
  const async::EventLoop& loop = run->session->connection().loop();
  const Instant begin = loop.now();
  client->connection = STROM_CO_TRY(co_await run->session->connect(run->session->deadline()));
  run->connect_times.push_back((loop.now() - begin).count());
  if (!active) co_return Status();
  client->writer = STROM_CO_TRY(co_await AppendWriter::open(
      *client->connection, run->path, {.linger = async::Duration(0)}, run->session->deadline()));
  co_return Status();
}

Task<Status> connect_all(Run* run) {
  text::Progress progress("opened", "connections");
  run->clients.resize(run->arguments->connections);
  for (size_t next = 0; next < run->clients.size();) {
    std::vector<Task<Status>> tasks;
    for (; next < run->clients.size() && tasks.size() < kOpenedAtOnce; ++next) {
      tasks.push_back(connect(run, &run->clients[next], next < run->arguments->active));
    }
    auto opened = co_await async::when_all(run->session->connection().loop(), std::move(tasks));
    for (const Status& status : opened) STROM_CO_TRY(status);
    progress.show(next, {});
  }
  co_return Status();
}

Task<void> close_all(Run* run) {
  for (const Client& client : run->clients) {
    if (client.writer != nullptr) co_await client.writer->close();
    if (client.connection != nullptr) co_await client.connection->close();
  }
}

// The part of its load that a client has done with so many rows: 1 or more when it is over.
double part_done(const Run& run, int64_t rows, Instant end) {
  if (const auto all = run.arguments->rows_each) return static_cast<double>(rows) / static_cast<double>(*all);
  const std::chrono::duration<double> left = end - run.session->connection().loop().now();
  return 1 - left / std::chrono::seconds(run.arguments->seconds);
}

Task<Status> append_rows(Run* run, AppendWriter* writer, Instant end) {
  const async::EventLoop& loop = run->session->connection().loop();
  for (int64_t number = 0; part_done(*run, number, end) < 1; ++number) {
    const Instant begin = loop.now();
    STROM_CO_TRY(
        co_await writer->append(make_row(number, run->arguments->row_bytes), run->session->deadline()));
    STROM_CO_TRY(co_await writer->flush(run->session->deadline()));
    run->times.push_back((loop.now() - begin).count());
    run->progress->show(run->times.size(), part_done(*run, number + 1, end));
  }
  co_return Status();
}

// An idle client waits until the time is over, if there is one. All stay connected until the last is done.
Task<Status> stay(Run* run, AppendWriter* writer, Instant end) {
  if (writer != nullptr) co_return co_await append_rows(run, writer, end);
  if (!run->arguments->rows_each) (void)co_await async::sleep_until(run->session->connection().loop(), {end});
  co_return Status();
}

Status measure(Run* run) {
  STROM_TRY(run->session->run([&](Deadline) { return connect_all(run); }));
  auto figures = STROM_TRY(Figures::begin(run->arguments->processes));
  const Instant end = run->session->connection().loop().now() + std::chrono::seconds(run->arguments->seconds);
  run->progress.emplace("appended");
  STROM_TRY(run_all(
      *run->session, [&](size_t number) { return stay(run, run->clients[number].writer.get(), end); },
      run->clients.size()));
  STROM_TRY(figures.end());
  run->progress.reset();
  figures.add("connections", run->clients.size());
  figures.add_times(std::move(run->connect_times), "connect_");
  figures.add_count("rows", run->times.size());
  figures.add_times(std::move(run->times));
  return figures.print(run->arguments->output);
}

Status connections(const Connections& arguments, Session& session) {
  take_all_file_handles();
  Run run{.session = &session, .arguments = &arguments, .path = STROM_TRY(parse_table(arguments.table))};
  STROM_TRY(create_log_table(session, run.path, arguments));
  Status measured = measure(&run);
  session.run([&](Deadline) { return close_all(&run); });
  return measured;
}

}  // namespace

Subcommand add_connections(CLI::App& bench) {
  auto arguments = std::make_shared<Connections>();
  arguments->table = "bench.rows";
  auto added = add_load(bench, arguments, "connections",
                        "Open many concurrent connections, some of which append rows.", connections);
  add_table_options(*added.first, *arguments);
  added.first->add_option("--connections", arguments->connections, "Number of client connections.")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  added.first
      ->add_option(
          "--active", arguments->active,
          "Number of connections that append rows, each waiting for an acknowledgment before the next row.")
      ->check(CLI::Range(0, 1'000'000))
      ->capture_default_str();
  add_time_option(*added.first, arguments->seconds);
  added.first
      ->add_option("--rows-each", arguments->rows_each,
                   "Number of rows per active connection. Takes precedence over --seconds.")
      ->check(CLI::Range(1, 1'000'000))
      ->excludes("--seconds");
  return added;
}

}  // namespace strom::app::bench
