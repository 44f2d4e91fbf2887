// strom demo: creates the tables of a small shop, prints commands to try, and writes rows until it is
// stopped.
#include <algorithm>
#include <limits>
#include <random>

#include "admin/lake_worker.h"
#include "base/quantity.h"
#include "cli/output/row_sink.h"
#include "process/executable.h"
#include "strom/commands.h"
#include "strom/demo/guide.h"
#include "strom/demo/shop_writer.h"
#include "text/byte_stream.h"

namespace strom::app::demo {
namespace {

constexpr int64_t kMaxRate = 100'000;
constexpr int64_t kMaxHistory = 1'000'000;
constexpr int64_t kMaxRows = 1'000'000'000'000;
constexpr Millis kMaxDuration = std::chrono::days(365);
constexpr int64_t kRowsPerWrite = 20'000;
constexpr Millis kTick{200};
// Rows that are further behind their schedule are skipped, so that no burst follows an outage.
constexpr int64_t kMaxBacklogMs = 2000;
// The closing hints must not delay the exit for long if the server has gone away.
constexpr auto kHintTimeout = std::chrono::seconds(2);

struct DemoArguments {
  ServerArguments server;
  std::string database = "demo";
  int64_t rate = 50;
  int64_t history = 40'000;
  int64_t rows = std::numeric_limits<int64_t>::max();
  std::optional<std::string> duration;
  std::optional<int64_t> seed;
};

Result<Millis> parse_demo_duration(const std::optional<std::string>& text) {
  if (!text) return Millis::max();
  const auto duration = parse_duration(*text);
  if (!duration.ok()) return in_context(duration.error(), "--duration");
  if (*duration <= kMaxDuration) return *duration;
  return make_error(ErrorCode::kInvalidConfig, "--duration: expected at most {}, found '{}'",
                    format_duration(kMaxDuration), *text);
}

Status check_database_name(const std::string& name) {
  std::optional<std::string> reason = model::invalid_new_name_reason(name);
  if (name.starts_with('-')) reason = "commands would take a name that starts with '-' for an option";
  if (!reason) return {};
  return make_error(ErrorCode::kInvalidDatabase, "--database: invalid name '{}': {}", name, *reason);
}

class Demo {
 public:
  Demo(const DemoArguments& arguments, Session& session)
      : arguments_(arguments),
        session_(session),
        guide_(arguments.server, arguments.database),
        shop_(arguments.seed ? static_cast<uint64_t>(*arguments.seed) : std::random_device()()),
        writer_(session) {}

  Status run(Millis duration);

 private:
  Status write_history();
  Status write_live(Millis duration);
  void inspect_lake(const model::TableInfo& table);
  Status print_guide(bool resumed);
  Status print_summary(bool with_removal);

  const DemoArguments& arguments_;
  Session& session_;
  const Guide guide_;
  Shop shop_;
  ShopWriter writer_;
  SystemClock clock_;
  bool with_lake_ = false;
};

Status Demo::run(Millis duration) {
  const Tables tables = STROM_TRY(prepare_tables(session_, arguments_.database));
  STROM_TRY(restore_shop(session_, tables, shop_));
  STROM_TRY(writer_.open(tables, STROM_TRY(parse_timeout(arguments_.server))));
  const bool resumed = shop_.has_activity();
  Status written = writer_.write(shop_.complete_catalog());
  if (written.ok() && !resumed) written = write_history();
  if (written.ok()) {
    inspect_lake(tables[kOrders]);
    STROM_TRY(print_guide(resumed));
    written = write_live(duration);
  }
  writer_.clear_progress();
  const Status printed = print_summary(written.ok());
  return written.ok() ? printed : written;
}

Status Demo::write_history() {
  std::vector<Change> changes;
  for (const int64_t time_ms : history_times(static_cast<size_t>(arguments_.history), clock_.wall_ms())) {
    changes.push_back(shop_.next(time_ms));
    if (std::ssize(changes) < kRowsPerWrite) continue;
    STROM_TRY(writer_.write(std::exchange(changes, {})));
    if (text::interrupted()) break;
  }
  return writer_.write(std::move(changes));
}

Status Demo::write_live(Millis duration) {
  const int64_t start_ns = clock_.monotonic_ns();
  int64_t scheduled = 0;  // rows that were written or skipped; row N is due after N / rate seconds
  bool views_ended = false;
  writer_.start_progress();
  for (int64_t left = arguments_.rows; left > 0 && !text::interrupted();) {
    const int64_t elapsed_ms = std::min((clock_.monotonic_ns() - start_ns) / 1'000'000, duration.count());
    const int64_t start_ms = clock_.wall_ms() - elapsed_ms;
    scheduled = std::max(scheduled, (elapsed_ms - kMaxBacklogMs) * arguments_.rate / 1000);
    const int64_t due = std::min({elapsed_ms * arguments_.rate / 1000 - scheduled, left, kRowsPerWrite});
    std::vector<Change> changes;
    changes.reserve(static_cast<size_t>(due));
    for (int64_t i = 0; i < due; ++i)
      changes.push_back(shop_.next(start_ms + ++scheduled * 1000 / arguments_.rate));
    STROM_TRY(writer_.write(std::move(changes)));
    left -= due;
    if (shop_.page_views_ended() && !std::exchange(views_ended, true)) {
      writer_.clear_progress();
      fmt::print(stderr, "note: page_views has reached its limit of {} rows; only the other tables go on\n",
                 ShopLimits().page_views);
    }
    if (elapsed_ms == duration.count()) break;
    if (left > 0 && due < kRowsPerWrite)
      session_.run([&](async::Deadline) { return session_.connection().pause(kTick, async::Deadline()); });
  }
  return {};
}

void Demo::inspect_lake(const model::TableInfo& table) {
  with_lake_ = table.options.lake_enabled;
  if (!with_lake_) return;
  client::LakeClient lake(session_.connection());
  const auto status = session_.run([&](async::Deadline until) { return lake.status(table.path, until); });
  if (!status.ok() || status->tables.empty()) return;
  const std::string missing = admin::missing_lake_worker(*status, status->tables.front());
  if (!missing.empty()) fmt::print(stderr, "warning: no rows reach the lake yet: {}\n", missing);
}

Status Demo::print_guide(bool resumed) {
  const auto strom_lake = process::find_strom_lake();
  if (!strom_lake.ok())
    fmt::print(stderr, "warning: the SQL examples are left out: {}\n", strom_lake.error().message);
  std::string text = fmt::format(
      "{} a small shop in the database {}, {} the lake:\n"
      "  customers   primary-key table of {} customers\n"
      "  products    primary-key table of {} products, whose prices change\n"
      "  orders      primary-key table; orders are placed, paid, shipped and delivered, or cancelled\n"
      "  page_views  log table of product page visits\n",
      resumed ? "Continuing" : "Created", arguments_.database, with_lake_ ? "tiered into" : "without",
      kCustomerCount, kProductCount);
  text += guide_.things_to_try({.with_sql = strom_lake.ok(), .with_lake = with_lake_});
  if (arguments_.rows > 0) {
    text += fmt::format("\nWriting {} rows/s. Try the commands in another terminal; Ctrl-C stops the demo.\n",
                        arguments_.rate);
  }
  return write_out(stdout, text);
}

Status Demo::print_summary(bool with_removal) {
  std::string text = "\nAcknowledged writes:";
  for (const Table table : kTables) {
    text += fmt::format(" {} {}{}", kTableNames[table], writer_.acknowledged()[table],
                        table == kTables.back() ? "\n" : ",");
  }
  if (with_removal) {
    text += "Run the demo again to continue, or remove its tables:\n";
    text += guide_.removal(owns_database(session_, arguments_.database, kHintTimeout));
  }
  return write_out(stdout, text);
}

// Adds the remedy to the errors that the client reports without one.
Error explained(Error error, const DemoArguments& arguments, Session& session) {
  if (error.code == ErrorCode::kAuthorization) {
    const std::string& user = session.connection().options().security.user;
    error.message += fmt::format(
        "\nThe demo needs a database in which it may create, read, write and drop tables. Choose one with "
        "--database, or have an administrator run:\n"
        "    strom database create {0} --if-not-exists\n"
        "    strom acl grant --principal {1} --operation create,read,write,drop --database {0}",
        arguments.database, user.empty() ? "NAME" : user);
  } else if (client::may_pass(error.code)) {
    error.message += ". Check that the server is running, and run the demo again to continue";
  }
  return error;
}

Status run_demo(const DemoArguments& arguments) {
  STROM_TRY(check_database_name(arguments.database));
  const Millis duration = STROM_TRY(parse_demo_duration(arguments.duration));
  const auto session = STROM_TRY(open_session(arguments.server));
  text::catch_interrupts();
  const Status status = Demo(arguments, *session).run(duration);
  return status.ok() ? status : explained(status.error(), arguments, *session);
}

}  // namespace
}  // namespace strom::app::demo

namespace strom::app {

Command add_demo_command(CLI::App& app) {
  auto arguments = std::make_shared<demo::DemoArguments>();
  CLI::App* command =
      app.add_subcommand("demo", "Create the tables of a sample shop, and keep writing generated rows.");
  const auto up_to = [](int64_t most) { return CLI::Range(int64_t{0}, most); };
  command->add_option("--database", arguments->database, "Database for the tables; created if missing.")
      ->capture_default_str();
  command->add_option("--rate", arguments->rate, "Rows written per second, over all tables.")
      ->check(CLI::Range(int64_t{1}, demo::kMaxRate))
      ->capture_default_str();
  command
      ->add_option("--history", arguments->history,
                   "Rows that the first run writes at once, with times in the past 24 hours.")
      ->check(up_to(demo::kMaxHistory))
      ->capture_default_str();
  command->add_option("--rows", arguments->rows, "Stop after this many rows, not counting the history.")
      ->check(up_to(demo::kMaxRows));
  command->add_option("--duration", arguments->duration,
                      "Stop after this time, such as 10min; at most 365d.");
  command->add_option("--seed", arguments->seed, "Seed of the generator. Default: random.")
      ->check(up_to(std::numeric_limits<uint32_t>::max()));
  add_server_options(*command, arguments->server);
  const demo::ShopLimits limits;
  command->footer(
      fmt::format("Runs until Ctrl-C or SIGTERM; a later run continues on the same tables. To bound their "
                  "size, the demo\n"
                  "keeps the latest {} orders and writes at most {} page views.",
                  limits.orders, limits.page_views));
  return [command, arguments] { return run_command(*command, [&] { return demo::run_demo(*arguments); }); };
}

}  // namespace strom::app
