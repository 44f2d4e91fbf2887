#include "strom/bench/load.h"

#include <algorithm>

#include "async/join.h"
#include "model/table_options.h"

namespace strom::app::bench {

using async::Deadline;
using client::Admin;
using client::IfExists;
using model::DataType;

void add_options(CLI::App& command, Arguments& arguments) {
  add_output_option(command, arguments.output);
  add_list(command, "--pid", arguments.processes,
           "Comma-separated list of local server process IDs whose CPU time and memory usage are reported.");
  add_server_options(command, arguments.server);
}

void add_table_name(CLI::App& command, std::string& table) {
  command.add_option("TABLE", table, "database.table.")->capture_default_str();
}

void add_table_options(CLI::App& command, TableArguments& arguments) {
  add_table_name(command, arguments.table);
  command.add_option("--row-bytes", arguments.row_bytes, "Size of the values in one row, in bytes.")
      ->check(CLI::Range(8, 1'000'000))
      ->capture_default_str();
  command.add_option("--buckets", arguments.buckets, "Number of buckets if the table is created.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command
      .add_option("--replication-factor", arguments.replicas,
                  "Replication factor if the table is created. Default: the cluster's default.")
      ->check(CLI::PositiveNumber);
  add_repeated(command, "--set", arguments.settings,
               "Table property (key=value) if the table is created, such as "
               "table.log.arrow.compression.type=none.");
}

void add_writer_options(CLI::App& command, WriterArguments& arguments) {
  command
      .add_option("--acks", arguments.acks,
                  "Required acknowledgments: -1 for all in-sync replicas, 1 for the leader, 0 for none.")
      ->check(CLI::IsMember({-1, 0, 1}))
      ->capture_default_str();
  command.add_option("--writers", arguments.writers, "Number of concurrent writers.")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
}

void add_time_option(CLI::App& command, int64_t& seconds) {
  command.add_option("--seconds", seconds, "Duration of the run, in seconds.")
      ->check(CLI::Range(1, 86'400))
      ->capture_default_str();
}

client::WriterOptions writer_options(const WriterArguments& arguments) {
  return {.acks = arguments.acks, .idempotent = arguments.acks == -1};
}

namespace {

async::Task<std::vector<Status>> start_all(async::EventLoop* loop,
                                           const std::function<async::Task<Status>(size_t)>* task_of,
                                           size_t count) {
  std::vector<async::Task<Status>> tasks;
  for (size_t i = 0; i < count; ++i) tasks.push_back((*task_of)(i));
  co_return co_await async::when_all(*loop, std::move(tasks));
}

}  // namespace

Status run_all(Session& session, const std::function<async::Task<Status>(size_t)>& task_of, size_t count) {
  const auto ended =
      session.run([&](Deadline) { return start_all(&session.connection().loop(), &task_of, count); });
  const auto failed = std::ranges::find_if(ended, [](const Status& status) { return !status.ok(); });
  return failed == ended.end() ? Status() : *failed;
}

async::Task<async::Instant> wait_until_due(async::EventLoop* loop, async::Instant begin, int64_t i,
                                           int64_t rate) {
  const async::Instant due = begin + std::chrono::nanoseconds(i * 1'000'000'000 / rate);
  if (due > loop->now()) (void)co_await async::sleep_until(*loop, {due});
  co_return due;
}

Status create_table(Session& session, const model::TablePath& path, model::TableDescriptor table,
                    const TableArguments& arguments) {
  if (!table.distribution) table.distribution.emplace();
  table.distribution->bucket_count = arguments.buckets;
  if (arguments.replicas != 0)
    table.properties.set(model::kReplicationFactorKey, std::to_string(arguments.replicas));
  for (const std::string& text : arguments.settings) {
    const auto [key, value] = STROM_TRY(parse_setting(text));
    table.properties.set(key, value);
  }
  STROM_TRY(session.ask([&](Admin& admin, Deadline until) {
    return admin.create_database(path.database, {}, IfExists::kIgnore, until);
  }));
  return session.ask(&Admin::create_table, path, table, IfExists::kIgnore);
}

Status create_log_table(Session& session, const model::TablePath& path, const TableArguments& arguments) {
  model::SchemaBuilder schema;
  schema.column("number", DataType::big_int());
  for (size_t i = 1; i < arguments.columns; ++i) {
    schema.column(i == 1 ? "text" : fmt::format("text_{}", i), DataType::string());
  }
  return create_table(session, path, {.schema = STROM_TRY(schema.build())}, arguments);
}

format::RowValue make_row(int64_t number, size_t bytes, size_t columns) {
  constexpr std::string_view kLetters = "0123456789abcdef";
  format::RowValue row{{number}};
  uint64_t state = static_cast<uint64_t>(number);
  size_t left = std::max(bytes, sizeof(number)) - sizeof(number);
  for (size_t texts = columns - 1; texts > 0; --texts) {
    std::string text(left / texts, ' ');
    left -= text.size();
    for (char& letter : text) {
      state = state * 6364136223846793005 +
              1442695040888963407;  // Knuth's MMIX generator; its high bits are good
      letter = kLetters[state >> 60];
    }
    row.fields.emplace_back(std::move(text));
  }
  return row;
}

}  // namespace strom::app::bench
