// The command that accepts a bucket's loss, for error messages and health. Pure; any thread.
#pragma once

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "model/table_info.h"

namespace strom::replica {

inline std::string elect_command(const model::PhysicalTablePath& path, model::BucketId bucket,
                                 const model::TableInfo& table) {
  std::string command = fmt::format("strom cluster elect {} {}", path.path, bucket);
  std::string values = path.partition.value_or("");
  for (const std::string& key : table.partition_keys) {
    const size_t end = std::min(values.find('$'), values.size());
    command += fmt::format(" --partition {}={}", key, values.substr(0, end));
    values.erase(0, end + 1);
  }
  return command + " --accept-loss";
}

}  // namespace strom::replica
