// The --config and --set options of commands that read or write a warehouse. The server reports a table's
// catalog but not its secrets, so these options supply them.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/result.h"
#include "model/properties.h"
#include "model/table_info.h"
#include "process/cache_directory.h"
#include "process/envelope.h"

namespace strom::app {

struct LakeArguments {
  std::string config;                 // a file in the format of server.yaml
  std::vector<std::string> settings;  // key=value
};

void add_lake_options(CLI::App& command, LakeArguments& arguments);
// The keys of the file, overridden by the settings.
Result<model::Properties> load_lake_options(const LakeArguments& arguments);
// The strom.lake.cache.* keys among them. kInvalidConfig names the key.
Result<process::CacheSettings> lake_cache_settings(const model::Properties& options);
// The member "options" of a JSON document that the server wrote to this process's standard input.
Result<model::Properties> parse_piped_options(const process::Message& document);
// The table that such a document describes. Throws nlohmann::json::exception if a member is missing.
Result<model::TableInfo> piped_table(const process::Message& request);

}  // namespace strom::app
