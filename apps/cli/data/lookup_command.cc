// strom lookup: rows of a table with a primary key, by their keys or the beginning of these.
#include <algorithm>
#include <iterator>
#include <set>

#include <fmt/format.h>

#include "cli/commands.h"
#include "cli/output/row_output.h"
#include "cli/session.h"
#include "client/lookuper.h"
#include "text/key_text.h"

namespace strom::app {

using async::Deadline;
using async::Task;
using client::Lookuper;
using format::RowValue;

namespace {

struct Arguments {
  ServerArguments server;
  std::string table;
  std::vector<std::string> keys;
  std::vector<std::string> columns;
  RowOutput output = RowOutput::kTable;
  bool prefix = false;
  bool insert = false;
};

struct Found {
  std::vector<RowValue> rows;
  std::vector<std::string> missing;  // keys without a row, as they were given
};

Task<Result<Found>> find_rows(Lookuper* lookuper, const Arguments* arguments, Deadline deadline) {
  Found found;
  if (arguments->insert) {
    auto keys = STROM_CO_TRY(text::parse_keys(arguments->keys, lookuper->key_columns()));
    found.rows = STROM_CO_TRY(co_await lookuper->lookup_or_insert_all(std::move(keys), deadline));
    co_return found;
  }
  if (!arguments->prefix) {
    auto keys = STROM_CO_TRY(text::parse_keys(arguments->keys, lookuper->key_columns()));
    auto rows = STROM_CO_TRY(co_await lookuper->lookup_all(std::move(keys), deadline));
    for (size_t i = 0; i < rows.size(); ++i) {
      if (rows[i]) {
        found.rows.push_back(*std::move(rows[i]));
      } else {
        found.missing.push_back(arguments->keys[i]);
      }
    }
    co_return found;
  }
  const auto columns = STROM_CO_TRY(lookuper->prefix_columns());
  const auto prefixes = STROM_CO_TRY(text::parse_keys(arguments->keys, columns));
  for (size_t i = 0; i < prefixes.size(); ++i) {
    auto rows = STROM_CO_TRY(co_await lookuper->prefix_lookup(prefixes[i], deadline));
    if (rows.empty()) found.missing.push_back(arguments->keys[i]);
    std::ranges::move(rows, std::back_inserter(found.rows));
  }
  co_return found;
}

// The partition of each missing key if only the lake can have it, else an empty name.
Result<std::vector<std::string>> lake_only_partitions(const model::TableInfo& table, bool prefix,
                                                      const std::vector<std::string>& missing,
                                                      Session& session) {
  std::vector<std::string> names(missing.size());
  const bool asked_lake = table.options.lake_historical_partition && !prefix;
  if (missing.empty() || !table.options.lake_enabled || !table.is_partitioned() || asked_lake) return names;
  const auto partitions =
      STROM_TRY(session.ask(&client::Admin::list_partitions, table.path, model::PartitionSpec()));
  std::set<std::string> existing;
  for (const client::PartitionInfo& info : partitions) existing.insert(info.partition.name());
  const auto encoder =
      STROM_TRY(prefix ? client::TableKeys::prefixes(table) : client::TableKeys::whole(table));
  const auto keys = STROM_TRY(text::parse_keys(missing, encoder.columns()));
  for (size_t i = 0; i < keys.size(); ++i) {
    std::string name = STROM_TRY(encoder.partition(keys[i]));
    if (!existing.contains(name)) names[i] = std::move(name);
  }
  return names;
}

void print_missing(const model::TableInfo& table, bool prefix, const std::vector<std::string>& missing,
                   Session& session) {
  const auto partitions = lake_only_partitions(table, prefix, missing, session);
  for (size_t i = 0; i < missing.size(); ++i) {
    if (!partitions.ok() || (*partitions)[i].empty()) {
      fmt::print(stderr, "key {} not found\n", missing[i]);
    } else {
      fmt::print(
          stderr,
          "key {} not found: partition {} does not exist on the servers; `strom sql` also reads the lake\n",
          missing[i], (*partitions)[i]);
    }
  }
}

Status lookup(const Arguments& arguments, Session& session) {
  const auto path = STROM_TRY(parse_table(arguments.table));
  auto lookuper = STROM_TRY(session.run([&](Deadline until) {
    return Lookuper::open(session.connection(), path, {.columns = arguments.columns}, until);
  }));
  auto found = session.run([&](Deadline until) { return find_rows(lookuper.get(), &arguments, until); });
  session.run([&](Deadline) { return lookuper->close(); });
  if (!found.ok()) return std::move(found).error();
  const auto sink = open_sink(arguments.output, lookuper->columns());
  STROM_TRY(sink->write(std::move(found->rows)));
  STROM_TRY(sink->finish());
  print_missing(lookuper->table(), arguments.prefix, found->missing, session);
  return {};
}

}  // namespace

Command add_lookup_command(CLI::App& app) {
  auto arguments = std::make_shared<Arguments>();
  CLI::App* command = app.add_subcommand("lookup", "Look up rows by key in a primary-key table.");
  add_table_argument(*command, arguments->table);
  command
      ->add_option("KEY", arguments->keys,
                   "Primary key. The values of a composite key are comma-separated, as in CSV.")
      ->required();
  CLI::Option* prefix =
      command->add_flag("--prefix", arguments->prefix,
                        "Prefix lookup: KEY is a bucket key, and every row with that prefix is printed.");
  command
      ->add_flag("--insert", arguments->insert,
                 "Insert a row for each missing key. The server assigns the auto-increment column; other "
                 "columns are null.")
      ->excludes(prefix);
  add_list(*command, "--columns", arguments->columns, "Comma-separated list of columns to print, in order.");
  add_row_output_option(*command, arguments->output);
  add_server_options(*command, arguments->server);
  return with_session(command, arguments, lookup).second;
}

}  // namespace strom::app
