// ServerLogs: where the logs of one stopped tablet server start and end. `strom migrate check --save` writes
// it as JSON, so that replicas on different machines can be compared. Values, any thread. Format:
// docs/operations/migration.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/table_bucket.h"

namespace strom::app::migrate {

struct LogExtent {
  model::Offset start;
  model::Offset end;
  std::optional<uint32_t> last_crc;  // of the last batch, if the log has one
  friend bool operator==(const LogExtent&, const LogExtent&) = default;
};

struct ServerLogs {
  model::ServerId server;
  std::map<model::TableBucket, LogExtent> logs;

  std::string to_json() const;
  static Result<ServerLogs> parse_json(std::string_view text);  // kInvalidConfig
  friend bool operator==(const ServerLogs&, const ServerLogs&) = default;
};

}  // namespace strom::app::migrate
