// strom lake snapshots: lists the snapshots of a table's lake table.
#include <algorithm>

#include "cli/admin/lake_commands.h"
#include "cli/output/listing.h"
#include "cli/output/row_sink.h"
#include "cli/output/text_table.h"
#include "query_source.h"
#include "scan/history/lake_alone.h"
#include "subcommands.h"

namespace strom::app {

namespace {

struct SnapshotsArguments {
  ServerArguments server;
  LakeArguments lake;
  Output output = Output::kTable;
  std::string table;
};

Status run_lake_snapshots(const SnapshotsArguments& arguments, Session& session) {
  const model::TableInfo table = STROM_TRY(table_of(session, STROM_TRY(parse_table(arguments.table))));
  const scan::Source source = STROM_TRY(query_source(session, arguments.server, arguments.lake));
  const scan::LakeSnapshotList list = STROM_TRY(scan::list_lake_snapshots(source, table));
  Json json = Json::array();
  const bool has_positions = std::ranges::any_of(list.snapshots, [](const lake::SnapshotSummary& snapshot) {
    return !snapshot.source_position.empty();
  });
  std::vector<std::string> heading{"snapshot", "committed", "operation", "writer", "records", "registered"};
  if (has_positions) heading.emplace_back("source position");
  TextTable text(std::move(heading));
  for (const lake::SnapshotSummary& snapshot : list.snapshots) {
    const model::Timestamp time(snapshot.time_ms);
    const char* writer = snapshot.tiering ? "tiering" : "other";
    const bool registered = list.registered == snapshot.id;
    json.push_back({{"snapshot", snapshot.id},
                    {"committed", json_of(time)},
                    {"operation", snapshot.operation},
                    {"writer", writer},
                    {"records", snapshot.records ? Json(*snapshot.records) : Json()},
                    {"registered", registered}});
    if (!snapshot.source_position.empty()) json.back()["source_position"] = snapshot.source_position;
    std::vector<std::string> row{std::to_string(snapshot.id),
                                 time_text(time),
                                 snapshot.operation,
                                 writer,
                                 snapshot.records ? std::to_string(*snapshot.records) : "",
                                 registered ? "yes" : ""};
    if (has_positions) row.push_back(snapshot.source_position);
    text.add(std::move(row));
  }
  if (arguments.output == Output::kJson) return print_json(json);
  return write_out(stdout, text.take({true, false, false, false, true, false, false}));
}

}  // namespace

std::pair<CLI::App*, Command> add_lake_snapshots_command(CLI::App& group) {
  auto arguments = std::make_shared<SnapshotsArguments>();
  CLI::App* command = group.add_subcommand("snapshots", kLakeSnapshotsDescription);
  add_table_argument(*command, arguments->table);
  add_server_options(*command, arguments->server);
  add_lake_options(*command, arguments->lake);
  add_output_option(*command, arguments->output);
  return with_session(command, arguments, run_lake_snapshots);
}

}  // namespace strom::app
