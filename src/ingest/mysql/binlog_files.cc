#include "ingest/mysql/binlog_files.h"

#include "base/strings.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {

Result<BinlogStatus> BinlogStatus::read(Connection& connection) {
  const bool new_name = !connection.is_mariadb() && connection.version() >= 8'02'00;
  const auto rows =
      STROM_TRY(connection.query(new_name ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS", 4));
  if (rows.empty())
    return make_error(kHistoryLost, "the source's binlog is off; restart it with the option log_bin");
  const LogPosition end = STROM_TRY(parse_position(rows[0][0], rows[0][1]));
  return BinlogStatus{rows[0][0], end, rows[0][2], rows[0][3]};
}

Result<ServerGtids> ServerGtids::read(Connection& connection) {
  // A replica logs a transaction before it counts that as applied, so the order of the variables matters.
  const auto row = STROM_TRY(connection.query_one(
      connection.is_mariadb() ? "SELECT @@global.gtid_slave_pos, @@global.gtid_binlog_state, 'ON'"
                              : "SELECT @@global.gtid_purged, @@global.gtid_executed, @@global.gtid_mode",
      3));
  ServerGtids gtids;
  if (row[2] != "ON") return gtids;
  gtids.unlogged = STROM_TRY(GtidSet::parse(row[0]));
  gtids.executed = STROM_TRY(GtidSet::parse(row[1]));
  if (!connection.is_mariadb()) return gtids;
  for (const Gtid& applied : std::exchange(gtids.unlogged, {}).last_gtids()) {
    if (!gtids.executed.contains(applied)) gtids.unlogged.add(applied);
  }
  gtids.executed.add(gtids.unlogged);
  return gtids;
}

Result<std::string> server_identity(Connection& connection) {
  const auto row = STROM_TRY(connection.query_one(
      connection.is_mariadb() ? "SELECT @@global.server_id" : "SELECT @@global.server_uuid", 1));
  return row[0];
}

Result<bool> is_replica(Connection& connection) {
  const std::string_view mysql_status =
      connection.version() >= 8'00'22 ? "SHOW REPLICA STATUS" : "SHOW SLAVE STATUS";
  return !STROM_TRY(connection.query(connection.is_mariadb() ? "SHOW ALL SLAVES STATUS" : mysql_status, 0))
              .empty();
}

std::string BinlogFiles::name(LogPosition position) const {
  return fmt::format("{}.{:06}", base_name, file_of(position));
}

Result<std::map<LogPosition, uint64_t>> BinlogFiles::sizes() const {
  std::map<LogPosition, uint64_t> found;
  const auto rows = STROM_TRY(connection.query("SHOW BINARY LOGS", 2));
  for (const auto& row : rows) {
    const LogPosition start = log_position(STROM_TRY(file_number(row[0])), kFirstEventOffset);
    if (row[0] == name(start)) found[start] = parse_number<uint64_t>(row[1]).value_or(0);
  }
  return found;
}

Result<uint32_t> BinlogFiles::creation_time(LogPosition position) const {
  Connection stream = STROM_TRY(request(log_position(file_of(position), kFirstEventOffset), AtEnd::kStop));
  STROM_TRY(stream.read_event());  // The server first repeats the position that was requested.
  const ByteView event = STROM_TRY(stream.read_event());
  const EventHeader header = STROM_TRY(EventHeader::parse(event));
  if (header.type != EventType::kFormatDescription) return corrupt("first event");
  return header.seconds;
}

Result<GtidSet> BinlogFiles::gtids_before(LogPosition position) const {
  // This statement takes no hexadecimal literal.
  std::string quoted;
  for (const char c : name(position)) quoted.append(c == '\'' || c == '\\' ? 2 : 1, c);
  const auto events =
      STROM_TRY(connection.query(fmt::format("SHOW BINLOG EVENTS IN '{}' LIMIT 3", quoted), 6));
  for (const auto& event : events) {
    if (event[2] == "Previous_gtids" || event[2] == "Gtid_list") return GtidSet::parse(trim(event[5], "[]"));
  }
  return GtidSet();
}

Result<Connection> BinlogFiles::request(LogPosition from, AtEnd at_end) const {
  Connection stream = STROM_TRY(connect());
  STROM_TRY(stream.request_binlog(name(from), offset_of(from), at_end));
  return stream;
}

Result<Connection> BinlogFiles::connect() const {
  Connection opened = STROM_TRY(Connection::open(settings));
  const std::string found = STROM_TRY(server_identity(opened));
  if (found == server) return opened;
  return make_error(ErrorCode::kNetwork, "the source's address has moved from server {} to server {}", server,
                    found);
}

}  // namespace strom::ingest::mysql
