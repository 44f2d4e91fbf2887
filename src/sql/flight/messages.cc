#include "sql/flight/messages.h"

#include <algorithm>
#include <array>

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "base/display_text.h"

namespace strom::sql {

namespace {

using CommandType = FlightCommand::Type;

constexpr std::string_view kFlightSqlPackage = "arrow.flight.protocol.sql.";
constexpr std::array<std::pair<std::string_view, CommandType>, 18> kFlightCommands{{
    {"CommandStatementQuery", CommandType::kQuery},
    {"CommandStatementUpdate", CommandType::kUpdate},
    {"ActionCreatePreparedStatementRequest", CommandType::kPrepare},
    {"CommandPreparedStatementQuery", CommandType::kPreparedQuery},
    {"CommandPreparedStatementUpdate", CommandType::kPreparedUpdate},
    {"ActionClosePreparedStatementRequest", CommandType::kClosePrepared},
    {"TicketStatementQuery", CommandType::kTicket},
    {"CommandStatementIngest", CommandType::kIngest},
    {"CommandGetSqlInfo", CommandType::kSqlInfo},
    {"CommandGetXdbcTypeInfo", CommandType::kTypeInfo},
    {"CommandGetCatalogs", CommandType::kCatalogs},
    {"CommandGetDbSchemas", CommandType::kDatabases},
    {"CommandGetTables", CommandType::kTables},
    {"CommandGetTableTypes", CommandType::kTableTypes},
    {"CommandGetPrimaryKeys", CommandType::kPrimaryKeys},
    {"CommandGetImportedKeys", CommandType::kForeignKeys},
    {"CommandGetExportedKeys", CommandType::kForeignKeys},
    {"CommandGetCrossReference", CommandType::kForeignKeys},
}};

// The fields of one protobuf message. Where a field occurs several times, the last value counts. The methods
// throw protozero::exception.
class ProtoFields {
 public:
  explicit ProtoFields(std::string_view message) : message_(message) {}

  std::string_view bytes(uint32_t tag) const {
    std::string_view last;
    for (auto reader = open(); reader.next(tag, kBytes);) last = next_view(reader);
    return last;
  }
  std::optional<int64_t> integer(uint32_t tag) const {
    std::optional<int64_t> last;
    for (auto reader = open(); reader.next(tag, protozero::pbf_wire_type::varint);) last = reader.get_int64();
    return last;
  }
  // These two return one entry too many if the list exceeds its limit.
  std::vector<std::string> strings(uint32_t tag) const {
    std::vector<std::string> all;
    for (auto reader = open(); all.size() <= kMaxFlightListEntries && reader.next(tag, kBytes);)
      all.emplace_back(next_view(reader));
    return all;
  }
  std::vector<uint32_t> integers(uint32_t tag) const {
    std::vector<uint32_t> all;
    for (auto reader = open(); all.size() <= kMaxFlightListEntries && reader.next(tag);) {
      if (reader.wire_type() == protozero::pbf_wire_type::varint) {
        all.push_back(reader.get_uint32());
      } else if (reader.wire_type() == kBytes) {
        for (const uint32_t value : reader.get_packed_uint32()) {
          if (all.size() <= kMaxFlightListEntries) all.push_back(value);
        }
      } else {
        reader.skip();
      }
    }
    return all;
  }

 private:
  static constexpr auto kBytes = protozero::pbf_wire_type::length_delimited;

  protozero::pbf_reader open() const { return {message_.data(), message_.size()}; }
  static std::string_view next_view(protozero::pbf_reader& reader) {
    const protozero::data_view view = reader.get_view();
    return {view.data(), view.size()};
  }

  std::string_view message_;
};

Error malformed_flight_message(std::string_view reason) {
  return make_error(ErrorCode::kCorruptMessage, "malformed Flight SQL command: {}", reason);
}

Status refuse_transaction(std::string_view id) {
  if (id.empty()) return {};
  return make_error(ErrorCode::kUnsupportedVersion, "transactions are not supported; turn on autocommit");
}

Status read_ingest_command(const ProtoFields& fields, FlightCommand& command) {
  const ProtoFields definition(fields.bytes(1));
  const int64_t if_missing = definition.integer(1).value_or(0);
  const int64_t if_exists = definition.integer(2).value_or(0);
  if (if_missing < 0 || if_missing > 2 || if_exists < 0 || if_exists > 3)
    return malformed_flight_message("unknown ingest mode");
  command.create_if_missing = if_missing == 1;
  if (if_exists == 2) command.if_exists = FlightCommand::IfExists::kAppend;
  if (if_exists == 3) command.if_exists = FlightCommand::IfExists::kReplace;
  command.table = fields.bytes(2);
  command.database = fields.bytes(3);
  command.catalog = fields.bytes(4);
  if (fields.integer(5).value_or(0) != 0)
    return make_error(ErrorCode::kUnsupportedVersion, "temporary tables are not supported");
  const std::vector<std::string> options = fields.strings(1000);
  if (options.size() > kMaxFlightListEntries) return malformed_flight_message("too many options");
  for (const std::string& option : options) {
    const ProtoFields entry(option);
    if (!is_utf8(entry.bytes(1)) || !is_utf8(entry.bytes(2)))
      return malformed_flight_message("an option is not UTF-8");
    command.options.set(std::string(entry.bytes(1)), std::string(entry.bytes(2)));
  }
  return refuse_transaction(fields.bytes(6));
}

Status read_command_fields(const ProtoFields& fields, FlightCommand& command) {
  switch (command.type) {
    case CommandType::kQuery:
    case CommandType::kUpdate:
    case CommandType::kPrepare:
      command.sql = fields.bytes(1);
      return refuse_transaction(fields.bytes(2));
    case CommandType::kPreparedQuery:
    case CommandType::kPreparedUpdate:
    case CommandType::kClosePrepared:
    case CommandType::kTicket:
      command.handle = fields.bytes(1);
      return {};
    case CommandType::kIngest:
      return read_ingest_command(fields, command);
    case CommandType::kSqlInfo:
      command.info = fields.integers(1);
      return {};
    case CommandType::kTypeInfo:
      if (const auto type = fields.integer(1)) command.data_type = static_cast<int32_t>(*type);
      return {};
    case CommandType::kTables:
      command.table_types = fields.strings(4);
      command.include_schema = fields.integer(5).value_or(0) != 0;
      [[fallthrough]];
    case CommandType::kDatabases:
    case CommandType::kPrimaryKeys:
      command.catalog = fields.bytes(1);
      command.database = fields.bytes(2);
      command.table = fields.bytes(3);
      return {};
    case CommandType::kCatalogs:
    case CommandType::kTableTypes:
    case CommandType::kForeignKeys:
      break;
  }
  return {};
}

std::string pack_flight_any(std::string_view name, const std::string& value) {
  std::string bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_string(1, fmt::format("type.googleapis.com/{}{}", kFlightSqlPackage, name));
  writer.add_bytes(2, value);
  return bytes;
}

}  // namespace

Result<FlightCommand> parse_flight_command(std::string_view bytes) try {
  const ProtoFields any(bytes);
  const std::string_view url = any.bytes(1);
  const std::string_view name = url.substr(url.rfind('/') + 1);
  const auto* known = std::ranges::find_if(kFlightCommands, [&](const auto& entry) {
    return name.starts_with(kFlightSqlPackage) && name.substr(kFlightSqlPackage.size()) == entry.first;
  });
  if (known == kFlightCommands.end()) {
    return make_error(ErrorCode::kUnsupportedVersion, "the Flight SQL command '{}' is not supported",
                      excerpt(name, 100));
  }
  FlightCommand command{.type = known->second};
  STROM_TRY(read_command_fields(ProtoFields(any.bytes(2)), command));
  if (std::max(command.info.size(), command.table_types.size()) > kMaxFlightListEntries)
    return malformed_flight_message(fmt::format("a list has more than {} entries", kMaxFlightListEntries));
  if (std::max({command.catalog.size(), command.database.size(), command.table.size()}) > kMaxFlightNameBytes)
    return malformed_flight_message(fmt::format("a name has more than {} bytes", kMaxFlightNameBytes));
  if (!is_utf8(command.sql)) return malformed_flight_message("the SQL text is not UTF-8");
  return command;
} catch (const protozero::exception& error) {
  return malformed_flight_message(error.what());
}

std::string StatementHandle::encode() const {
  std::string bytes;
  protozero::pbf_writer writer(bytes);
  writer.add_string(1, user);
  writer.add_string(2, database);
  writer.add_string(3, sql);
  writer.add_bool(4, writes);
  writer.add_bytes(5, parameters);
  if (changed_rows) writer.add_int64(6, *changed_rows);
  for (const std::string& warning : warnings) writer.add_string(7, warning);
  writer.add_string(8, time_zone);
  return bytes;
}

Result<StatementHandle> StatementHandle::parse(std::string_view bytes) try {
  const ProtoFields fields(bytes);
  const std::optional<int64_t> writes = fields.integer(4);
  if (!writes || !is_utf8(fields.bytes(3))) return malformed_flight_message("invalid statement handle");
  return StatementHandle{.user = std::string(fields.bytes(1)),
                         .database = std::string(fields.bytes(2)),
                         .sql = std::string(fields.bytes(3)),
                         .writes = *writes != 0,
                         .parameters = std::string(fields.bytes(5)),
                         .changed_rows = fields.integer(6),
                         .warnings = fields.strings(7),
                         .time_zone = std::string(fields.bytes(8).empty() ? "UTC" : fields.bytes(8))};
} catch (const protozero::exception&) {
  return malformed_flight_message("invalid statement handle");
}

std::string encode_bind_result(const StatementHandle& handle) {
  std::string bytes;
  protozero::pbf_writer(bytes).add_bytes(1, handle.encode());
  return bytes;
}

// The handle is the first field of all three messages.
std::string encode_ticket(const StatementHandle& handle) {
  return pack_flight_any("TicketStatementQuery", encode_bind_result(handle));
}

std::string encode_prepare_result(const StatementHandle& handle, const PreparedSchemas& schemas) {
  std::string bytes = encode_bind_result(handle);
  protozero::pbf_writer writer(bytes);
  writer.add_bytes(2, schemas.result);
  writer.add_bytes(3, schemas.parameters);
  return pack_flight_any("ActionCreatePreparedStatementResult", bytes);
}

std::string encode_update_result(int64_t rows) {
  std::string bytes;
  protozero::pbf_writer(bytes).add_int64(1, rows);
  return bytes;
}

bool matches_like_pattern(std::string_view name, std::string_view pattern) {
  if (pattern.empty()) return true;
  // Element i says whether the pattern so far matches the first i characters of the name, which is ASCII.
  std::vector<bool> matched(name.size() + 1);
  matched[0] = true;
  for (size_t at = 0; at < pattern.size(); ++at) {
    const bool escaped = pattern[at] == '\\' && at + 1 < pattern.size();
    if (escaped) ++at;
    if (!escaped && pattern[at] == '%') {
      for (size_t i = 1; i <= name.size(); ++i) matched[i] = matched[i] || matched[i - 1];
      continue;
    }
    for (size_t i = name.size(); i > 0; --i)
      matched[i] = matched[i - 1] && (name[i - 1] == pattern[at] || (!escaped && pattern[at] == '_'));
    matched[0] = false;
  }
  return matched.back();
}

}  // namespace strom::sql
