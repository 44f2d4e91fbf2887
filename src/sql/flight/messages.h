// The protobuf messages of Arrow Flight SQL (format/FlightSql.proto in Apache Arrow), and Strom's statement
// handles. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/properties.h"

namespace strom::sql {

// The limit for each repeated field of a command.
inline constexpr size_t kMaxFlightListEntries = 1000;
// The limit for a name or a pattern.
inline constexpr size_t kMaxFlightNameBytes = 1000;

// A command, ticket or action body. Only the members that its type has are set.
struct FlightCommand {
  enum class Type : uint8_t {
    kQuery,
    kUpdate,
    kPrepare,
    kPreparedQuery,
    kPreparedUpdate,
    kClosePrepared,
    kTicket,
    kIngest,
    kSqlInfo,
    kTypeInfo,
    kCatalogs,
    kDatabases,
    kTables,
    kTableTypes,
    kPrimaryKeys,
    kForeignKeys,
  };
  enum class IfExists : uint8_t { kFail, kAppend, kReplace };

  Type type = Type::kQuery;
  std::string sql = {};
  std::string handle = {};
  // An empty name was not given. In kDatabases and kTables, `database` and `table` are LIKE patterns.
  std::string catalog = {};
  std::string database = {};
  std::string table = {};
  std::vector<std::string> table_types = {};
  bool include_schema = false;
  std::vector<uint32_t> info = {};
  std::optional<int32_t> data_type = std::nullopt;
  bool create_if_missing = false;
  IfExists if_exists = IfExists::kFail;
  model::Properties options = {};
};

// Decodes a google.protobuf.Any. kUnsupportedVersion for an unknown command, a transaction or a temporary
// table, and kCorruptMessage for malformed bytes.
Result<FlightCommand> parse_flight_command(std::string_view bytes);

// A prepared statement or a ticket. The client keeps it, so the server has no state to limit or to lose. A
// client can forge one, which gives it nothing that it could not have by sending the SQL text.
struct StatementHandle {
  std::string user = {};
  std::string database = {};
  std::string sql = {};
  bool writes = false;
  std::string parameters = {};                         // An Arrow IPC stream, or empty.
  std::optional<int64_t> changed_rows = std::nullopt;  // It is set in the ticket of a finished write.
  std::vector<std::string> warnings = {};              // Those of the finished write.
  std::string time_zone = "UTC";

  std::string encode() const;
  // kCorruptMessage for malformed bytes.
  static Result<StatementHandle> parse(std::string_view bytes);

  friend bool operator==(const StatementHandle&, const StatementHandle&) = default;
};

struct PreparedSchemas {
  std::string result;  // Both are Arrow IPC messages.
  std::string parameters;
};

std::string encode_ticket(const StatementHandle& handle);
std::string encode_prepare_result(const StatementHandle& handle, const PreparedSchemas& schemas);
std::string encode_bind_result(const StatementHandle& handle);
std::string encode_update_result(int64_t rows);

// Matches a whole name against a pattern with `%`, `_` and the escape character `\`. An empty pattern matches
// every name.
bool matches_like_pattern(std::string_view name, std::string_view pattern);

}  // namespace strom::sql
