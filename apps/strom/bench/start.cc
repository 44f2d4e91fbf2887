// strom bench start, strom bench recover: how long servers that were just started take until they can be
// used, and until what was in a table before is there again. Both wait for them.
#include <thread>

#include "client/kv_scanner.h"
#include "strom/bench/load.h"

namespace strom::app::bench {

using async::Deadline;
using client::Admin;
using client::KvScanner;

namespace {

constexpr auto kPause = std::chrono::milliseconds(1);

struct Start : Arguments {
  std::string table;
};

// Until it succeeds, the login is rejected, or --timeout is over.
template <class F>
auto repeat(std::chrono::steady_clock::time_point end, F attempt) {
  while (true) {
    auto result = attempt();
    if (result.code() == ErrorCode::kAuthenticate) return result;
    if (result.ok() || std::chrono::steady_clock::now() > end) return result;
    std::this_thread::sleep_for(kPause);
  }
}

// There is a coordinator, and a tablet server.
Status is_whole(Session& session) {
  const auto servers = STROM_TRY(session.ask(&Admin::servers));
  if (servers.coordinator && !servers.tablet_servers.empty()) return {};
  return make_error(ErrorCode::kLeaderNotAvailable,
                    "the cluster has no active coordinator or no live tablet server");
}

// Rows, and all buckets.
Status is_there(Session& session, const model::TablePath& path) {
  const auto table = STROM_TRY(table_of(session, path));
  const auto ends = STROM_TRY(session.ask([&](Admin& admin, Deadline until) {
    return admin.offsets({path, {}}, client::Position::latest(), until);
  }));
  const Error empty = make_error(ErrorCode::kInvalidTable, "table {} has no rows", path);
  if (std::ranges::all_of(ends, [](model::Offset end) { return end == model::Offset(0); })) return empty;
  if (!table.has_primary_key()) return {};
  auto scanner = STROM_TRY(Opened<KvScanner>::open(session, path, client::KvScanOptions{.limit = 1}));
  while (!scanner->finished()) {
    const auto rows = STROM_TRY(session.run([&](Deadline until) { return scanner->poll(until); }));
    if (rows.empty() && !scanner->finished())
      return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the servers");
  }
  if (scanner->totals().rows > 0) return {};
  return empty;
}

Status measure(const Start& arguments) {
  const auto end = std::chrono::steady_clock::now() + STROM_TRY(parse_timeout(arguments.server));
  const ServerArguments server = STROM_TRY(resolve_login(arguments.server));
  auto session = STROM_TRY(repeat(end, [&] { return open_session(server); }));
  STROM_TRY(repeat(end, [&] { return is_whole(*session); }));
  if (!arguments.table.empty()) {
    const auto path = STROM_TRY(parse_table(arguments.table));
    STROM_TRY(repeat(end, [&] { return is_there(*session, path); }));
  }
  const double seconds = STROM_TRY(age_of(arguments.processes));
  const Usage used = STROM_TRY(usage_of(arguments.processes));
  auto figures = STROM_TRY(Figures::begin({}));
  figures.add("seconds", seconds);
  figures.add("server_cpu_s", used.cpu_s);
  figures.add("server_mb", used.memory_mb);
  return figures.print(arguments.output);
}

std::pair<CLI::App*, std::shared_ptr<Start>> add_wait(CLI::App& bench, const std::string& name,
                                                      const std::string& description) {
  CLI::App* command = bench.add_subcommand(name, description);
  auto arguments = std::make_shared<Start>();
  add_options(*command, *arguments);
  command->get_option("--pid")->required();
  return {command, arguments};
}

Subcommand measured(CLI::App* command, std::shared_ptr<Start> arguments) {
  return {command, [=] { return run_command(*command, [&] { return measure(*arguments); }); }};
}

}  // namespace

Subcommand add_start(CLI::App& bench) {
  auto [command, arguments] =
      add_wait(bench, "start", "Measure the time from the start of process --pid until the servers respond.");
  return measured(command, std::move(arguments));
}

Subcommand add_recover(CLI::App& bench) {
  auto [command, arguments] = add_wait(
      bench, "recover", "Measure the time from the start of process --pid until a table is readable again.");
  add_table_name(*command, arguments->table);
  command->get_option("TABLE")->required();
  return measured(command, std::move(arguments));
}

}  // namespace strom::app::bench
