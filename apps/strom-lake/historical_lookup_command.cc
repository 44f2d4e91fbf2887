// strom-lake historical-lookup: finds keys in lake tables for a tablet server, one request per line, until
// its input ends or is idle. docs/formats/lake-children.md has the protocol.
#include <iostream>
#include <map>

#include <poll.h>
#include <unistd.h>

#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/lake_lookup.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

constexpr int kLookupIdleMs = 5 * 60 * 1000;
constexpr size_t kMaxOpenLookupTables = 16;

class LookupServer {
 public:
  Result<process::Message> answer(const process::Message& request) {
    tier::KeyLookup lookup{
        .partition = request.at("partition"),
        .bucket = request.at("bucket"),
        .registered = STROM_TRY(model::LakeTableNode::parse_json(request.at("node").get<std::string>()))};
    for (const auto& key : request.at("keys"))
      lookup.keys.push_back(from_hex(key.get_ref<const std::string&>()));
    const std::string identity = fmt::format("{} {} {}", request.at("registration").dump(),
                                             request.at("schema_id").dump(), request.at("options").dump());
    if (!tables_.contains(identity)) {
      if (tables_.size() >= kMaxOpenLookupTables) tables_.clear();
      tables_.emplace(identity, STROM_TRY(open(request)));
    }
    const OpenTable& table = tables_.at(identity);
    auto rows = tier::look_up_in_lake(*table.lake, table.info, lookup);
    if (!rows.ok()) tables_.erase(identity);
    process::Message values = process::Message::array();
    for (const auto& row : STROM_TRY(std::move(rows)))
      values.push_back(row ? process::Message(to_hex(*row)) : process::Message());
    return process::Message{{"values", std::move(values)}};
  }

 private:
  struct OpenTable {
    model::TableInfo info;
    tier::Warehouse warehouse;
    std::unique_ptr<columnar::LakeTable> lake;
  };

  Result<OpenTable> open(const process::Message& request) {
    OpenTable table{STROM_TRY(piped_table(request))};
    const model::Properties options = STROM_TRY(parse_piped_options(request));
    table.warehouse = STROM_TRY(tier::open_warehouse(runtime_, table.info, options));
    table.lake = STROM_TRY(table.warehouse.catalog->open_table(table.info));
    return table;
  }

  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 1, .remote_threads = 1}};
  std::map<std::string, OpenTable> tables_;
};

process::Message lookup_result(LookupServer& server, const std::string& line) {
  auto response = process::respond(line, std::bind_front(&LookupServer::answer, &server));
  if (const Status status = process::response_status(response); !status.ok()) {
    // A file that is reported as corrupt stays so, whatever clients make of that code.
    response["retry"] = status.code() == ErrorCode::kLakeSnapshotNotExist ||
                        (is_retriable(status.code()) && status.code() != ErrorCode::kCorruptRecord);
  }
  return response;
}

// The server sends a request only after the previous response, so the stream buffers nothing in between.
int serve_lake_lookups() {
  std::ios::sync_with_stdio(false);
  LookupServer server;
  pollfd input{STDIN_FILENO, POLLIN, 0};
  for (std::string line; ::poll(&input, 1, kLookupIdleMs) != 0 && std::getline(std::cin, line);) {
    if (!process::send_response(lookup_result(server, line))) return 1;
  }
  return 0;
}

}  // namespace

Command add_lake_lookup_command(CLI::App& app) {
  app.add_subcommand("historical-lookup",
                     "Look up keys of historical partitions in the lake. Tablet servers run this.");
  return serve_lake_lookups;
}

}  // namespace strom::app
