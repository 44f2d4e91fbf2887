#include "ingest/mysql/history.h"

#include <iomanip>
#include <sstream>

#include "ingest/mysql/event.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

constexpr std::string_view kStateFormat = "binlog-1";

Result<std::string> server_identity(Connection& connection) {
  const auto row = STROM_TRY(connection.query_one(
      connection.is_mariadb() ? "SELECT @@global.server_id" : "SELECT @@global.server_uuid", 1));
  return row[0];
}

Result<LogPosition> end_position(const BinlogStatus& status) {
  return log_position(STROM_TRY(file_number(status.file)), std::min<uint64_t>(status.offset, UINT32_MAX));
}

Error rolled_back(std::string_view finding) {
  return make_error(kHistoryLost, "{}, so the source was replaced or rolled back, or its binlog was reset",
                    finding);
}

Error purged(std::string_view file) {
  return make_error(kHistoryLost,
                    "the source has purged {}, which the pipeline needs; raise binlog_expire_logs_seconds",
                    file);
}

}  // namespace

Result<BinlogStatus> BinlogStatus::read(Connection& connection) {
  const bool new_name = !connection.is_mariadb() && connection.version() >= 8'02'00;
  const auto rows =
      STROM_TRY(connection.query(new_name ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS", 4));
  if (rows.empty())
    return make_error(kHistoryLost, "the source's binlog is off; restart it with the option log_bin");
  return BinlogStatus{rows[0][0], parse_number<uint64_t>(rows[0][1]).value_or(0), rows[0][2], rows[0][3]};
}

Status History::create() {
  server_ = STROM_TRY(server_identity(connection_));
  const BinlogStatus status = STROM_TRY(BinlogStatus::read(connection_));
  base_name_ = status.file.substr(0, status.file.rfind('.'));
  seen_ = STROM_TRY(end_position(status));
  created_ = STROM_TRY(creation_time(seen_));
  return {};
}

Status History::resume(const std::string& state) {
  std::istringstream fields(state);
  std::string format;
  fields >> format >> server_ >> seen_ >> created_ >> std::quoted(base_name_);
  if (!fields || format != kStateFormat)
    return make_error(kHistoryLost, "the checkpoint is not one of a MySQL or MariaDB source");
  STROM_TRY(expect_same_server(connection_));
  STROM_TRY(BinlogStatus::read(connection_));
  STROM_TRY(verify_seen());
  if (!STROM_TRY(is_retained(seen_))) return purged(file_name(seen_));
  return {};
}

std::string History::state() const {
  std::ostringstream fields;
  fields << kStateFormat << ' ' << server_ << ' ' << seen_ << ' ' << created_ << ' '
         << std::quoted(base_name_);
  return fields.str();
}

Result<LogPosition> History::read_end() {
  const BinlogStatus status = STROM_TRY(BinlogStatus::read(connection_));
  const LogPosition end = STROM_TRY(end_position(status));
  if (end < seen_) {
    return rolled_back(fmt::format("the binlog ends at {}:{}, but had reached {}:{}", status.file,
                                   status.offset, file_name(seen_), offset_of(seen_)));
  }
  if (file_of(end) != file_of(seen_)) {
    STROM_TRY(verify_seen());
    created_ = STROM_TRY(creation_time(end));
  }
  seen_ = end;
  return end;
}

Status History::advance(LogPosition position) {
  if (file_of(position) > file_of(seen_)) STROM_TRY(read_end());
  if (file_of(position) == file_of(seen_)) seen_ = std::max(seen_, position);
  return {};
}

Result<LogPosition> History::first_retained(LogPosition from) {
  if (STROM_TRY(is_retained(from))) return from;
  const auto oldest = STROM_TRY(connection_.query_one("SHOW BINARY LOGS", 1));
  return log_position(STROM_TRY(file_number(oldest[0])), kFirstEventOffset);
}

Result<Connection> History::open_stream(LogPosition from, uint32_t replica_id) {
  STROM_TRY(verify_seen());
  return request(from, replica_id);
}

std::string History::file_name(LogPosition position) const {
  return fmt::format("{}.{:06}", base_name_, file_of(position));
}

Status History::expect_same_server(Connection& connection) const {
  const std::string found = STROM_TRY(server_identity(connection));
  if (found == server_) return {};
  return make_error(kHistoryLost,
                    "the source was replaced: it is server {}, but the pipeline follows server {}", found,
                    server_);
}

Result<Connection> History::request(LogPosition from, uint32_t replica_id) const {
  Connection stream = STROM_TRY(Connection::open(settings_));
  STROM_TRY(expect_same_server(stream));
  STROM_TRY(stream.request_binlog(file_name(from), offset_of(from), replica_id));
  return stream;
}

Result<uint32_t> History::creation_time(LogPosition position) const {
  Connection stream = STROM_TRY(request(log_position(file_of(position), kFirstEventOffset), 0));
  STROM_TRY(stream.read_event());  // The server first repeats the position that was requested.
  const ByteView event = STROM_TRY(stream.read_event());
  const EventHeader header = STROM_TRY(EventHeader::parse(event));
  if (header.type != EventType::kFormatDescription) return corrupt("first event");
  return header.seconds;
}

Result<bool> History::is_retained(LogPosition position) {
  const auto files = STROM_TRY(connection_.query("SHOW BINARY LOGS", 2));
  const std::string name = file_name(position);
  for (const auto& file : files) {
    if (file[0] != name) continue;
    if (parse_number<uint64_t>(file[1]) >= offset_of(position)) return true;
    return rolled_back(fmt::format("{} has {} bytes, but had {}", name, file[1], offset_of(position)));
  }
  if (!files.empty() && STROM_TRY(file_number(files[0][0])) > file_of(position)) return false;
  return rolled_back(name + " does not exist");
}

Status History::verify_seen() {
  // A running stream may have finished a file that was purged since.
  if (!STROM_TRY(is_retained(seen_))) return {};
  const Result<uint32_t> created = creation_time(seen_);
  // The purge can also come between the two requests.
  if (!created.ok()) return STROM_TRY(is_retained(seen_)) ? Status(created.error()) : Status();
  if (*created == created_) return {};
  return rolled_back(file_name(seen_) + " is not the file that the pipeline read");
}

}  // namespace strom::ingest::mysql
