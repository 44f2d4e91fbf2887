// strom-lake bucket-rows: streams one bucket of a registered lake snapshot to a tablet server, one page for
// each line of input. docs/formats/lake-children.md has the protocol.
#include <iostream>

#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/bucket_rows.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

Status print_bucket_pages(const std::function<Result<std::vector<tier::EncodedLakeRow>>()>& next_page) {
  for (std::string next;;) {
    process::Message page = process::Message::array();
    for (const tier::EncodedLakeRow& row : STROM_TRY(next_page()))
      page.push_back(process::Message::array({to_hex(row.key), to_hex(row.value), row.timestamp}));
    if (!process::send_response({{"rows", std::move(page)}}) || !std::getline(std::cin, next)) return {};
  }
}

Result<process::Message> stream_bucket_rows(const process::Message& request) {
  model::TableInfo table = STROM_TRY(piped_table(request));
  table.options.lake_enabled = true;  // a disabled lake still has the rows of its registered snapshot
  tier::RegisteredBucket bucket{.partition = std::nullopt,
                                .bucket = request.at("bucket"),
                                .bucket_count = request.at("bucket_count"),
                                .snapshot = request.at("snapshot"),
                                .offsets_file = request.at("offsets_file")};
  if (request.contains("partition")) bucket.partition = request.at("partition").get<std::string>();
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 1});
  const tier::Warehouse warehouse =
      STROM_TRY(tier::open_warehouse(runtime, table, STROM_TRY(parse_piped_options(request))));
  const auto lake = STROM_TRY(warehouse.catalog->open_table(table));
  if (request.contains("records")) {
    const auto wanted = request.at("records").get<std::map<int64_t, int64_t>>();
    auto found = STROM_TRY(tier::find_bucket_records(*lake, bucket, wanted));
    STROM_TRY(print_bucket_pages([&found] { return std::exchange(found, {}); }));
    return process::Message();
  }
  tier::BucketRows rows = STROM_TRY(tier::BucketRows::open(*lake, table, bucket));
  STROM_TRY(print_bucket_pages([&rows] { return rows.next_page(); }));
  return process::Message();
}

int serve_bucket_rows() {
  const process::Message last = process::respond(process::receive_line(), stream_bucket_rows);
  if (process::response_status(last).ok()) return 0;
  process::send_response(last);
  process::receive_line();  // the server reads the reason before it sees the exit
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
