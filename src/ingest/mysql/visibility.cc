#include "ingest/mysql/visibility.h"

#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

constexpr int kPollsPerSecond = 200;
constexpr int kCommitWaitSeconds = 30;

Result<std::map<std::string, std::string>> read_status(Connection& connection, std::string_view filter) {
  const auto rows = STROM_TRY(connection.query(fmt::format("SHOW GLOBAL STATUS {}", filter), 2));
  std::map<std::string, std::string> values;
  for (const auto& row : rows) values[row[0]] = row[1];
  return values;
}

// MySQL counts a transaction without a GTID as ongoing from its logging until its commit, and commits in the
// order of the binlog. So the earlier ones are done once as many have been logged as are ongoing.
Result<bool> are_anonymous_committed(Connection& connection, std::optional<uint64_t>& logged_at_first) {
  auto status = STROM_TRY(read_status(
      connection, "WHERE Variable_name IN ('Binlog_cache_use', 'Ongoing_anonymous_transaction_count')"));
  const uint64_t logged = parse_number<uint64_t>(status["Binlog_cache_use"]).value_or(0);
  if (!logged_at_first) logged_at_first = logged;
  return parse_number<uint64_t>(status["Ongoing_anonymous_transaction_count"]) <= logged - *logged_at_first;
}

}  // namespace

Status await_commits(Connection& connection, LogPosition position, const GtidSet& gtids) {
  std::optional<uint64_t> logged_at_first;
  for (int poll = 0; poll < kCommitWaitSeconds * kPollsPerSecond; ++poll) {
    if (connection.is_mariadb()) {
      auto status = STROM_TRY(read_status(connection, "LIKE 'Binlog_snapshot%'"));
      if (STROM_TRY(parse_position(status["Binlog_snapshot_file"], status["Binlog_snapshot_position"])) >=
          position)
        return {};
    } else if (gtids.empty()) {
      if (STROM_TRY(are_anonymous_committed(connection, logged_at_first))) return {};
    } else {
      const auto executed = STROM_TRY(connection.query_one("SELECT @@global.gtid_executed", 1));
      if (STROM_TRY(GtidSet::parse(executed[0])).contains(gtids)) return {};
    }
    STROM_TRY(pause_briefly(connection));
  }
  return make_error(ErrorCode::kRequestTimeOut,
                    "timed out after {} s waiting for the source to commit a transaction that it has logged; "
                    "check its semisynchronous replicas",
                    kCommitWaitSeconds);
}

Status await_xa_commits(Connection& connection, std::set<std::string> xids) {
  for (int poll = 0; poll < kPollsPerSecond && !xids.empty(); ++poll) {
    if (poll > 0) STROM_TRY(pause_briefly(connection));
    const auto rows = STROM_TRY(connection.query("XA RECOVER", 4));
    std::set<std::string> prepared;
    for (const auto& row : rows) {
      const ByteView data = as_bytes(row[3]);
      const size_t global = std::min(parse_number<size_t>(row[1]).value_or(0), data.size());
      prepared.insert(xids.extract(
          fmt::format("{},{},{}", to_hex(data.first(global)), to_hex(data.subspan(global)), row[0])));
    }
    xids = std::move(prepared);
  }
  return {};
}

Status pause_briefly(Connection& connection) {
  return connection.execute(fmt::format("DO SLEEP(1 / {})", kPollsPerSecond));
}

}  // namespace strom::ingest::mysql
