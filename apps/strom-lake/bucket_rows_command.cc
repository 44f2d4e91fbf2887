// strom-lake bucket-rows: streams one bucket of a registered lake snapshot to a tablet server, one page for
// each line of input. docs/formats/lake-children.md has the protocol.
#include <cstdio>
#include <iostream>

#include <nlohmann/json.hpp>

#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/bucket_rows.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

bool print_bucket_response(const nlohmann::json& response) {
  fmt::print("{}\n", response.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  return std::fflush(stdout) == 0;
}

Status print_bucket_pages(tier::BucketRows& rows) {
  for (std::string next;;) {
    nlohmann::json page = nlohmann::json::array();
    for (const tier::EncodedLakeRow& row : STROM_TRY(rows.next_page()))
      page.push_back(nlohmann::json::array({to_hex(row.key), to_hex(row.value), row.timestamp}));
    if (!print_bucket_response({{"rows", std::move(page)}}) || !std::getline(std::cin, next)) return {};
  }
}

Status stream_bucket_rows(const std::string& line) {
  const auto request = nlohmann::json::parse(line);
  model::TableInfo table = STROM_TRY(piped_table(line));
  table.options.lake_enabled = true;  // a disabled lake still has the rows of its registered snapshot
  tier::RegisteredBucket bucket{.partition = std::nullopt,
                                .bucket = request.at("bucket"),
                                .bucket_count = request.at("bucket_count"),
                                .snapshot = request.at("snapshot"),
                                .offsets_file = request.at("offsets_file")};
  if (request.contains("partition")) bucket.partition = request.at("partition").get<std::string>();
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 1});
  const tier::Warehouse warehouse =
      STROM_TRY(tier::open_warehouse(runtime, table, STROM_TRY(parse_piped_options(line))));
  const auto lake = STROM_TRY(warehouse.catalog->open_table(table));
  tier::BucketRows rows = STROM_TRY(tier::BucketRows::open(*lake, table, bucket));
  return print_bucket_pages(rows);
}

int serve_bucket_rows() {
  std::string line;
  std::getline(std::cin, line);
  Status done;
  try {
    done = stream_bucket_rows(line);
  } catch (const nlohmann::json::exception& malformed) {
    done = make_error(ErrorCode::kInvalidConfig, "malformed request: {}", malformed.what());
  }
  if (done.ok()) return 0;
  print_bucket_response({{"message", done.error().message}});
  std::getline(std::cin, line);  // the server reads the reason before it sees the exit
  return 1;
}

}  // namespace

Command add_bucket_rows_command(CLI::App& app) {
  app.add_subcommand(
      "bucket-rows",
      "Stream a bucket's rows from the lake to rebuild its KV store. Tablet servers run this.");
  return serve_bucket_rows;
}

}  // namespace strom::app
