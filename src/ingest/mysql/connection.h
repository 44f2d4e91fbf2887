// Connection: a blocking connection to MySQL or MariaDB, and the only user of libmariadb. Results come in
// each column's own character set. Lives on: the driver's thread.
#pragma once

#include <map>

#include "ingest/mysql/settings.h"

struct st_mysql;
struct st_mysql_res;

namespace strom::ingest::mysql {

inline constexpr std::chrono::seconds kReadTimeout{60};

// What a stream does at the end of the binlog.
enum class AtEnd : uint8_t { kStop, kWait };

// Errors are kAuthorization for a missing privilege, kRequestTimeOut for a table that is locked or being
// replaced, kTableBroken for a missing table or column, kAuthenticate for a refused login, and otherwise
// kNetwork.
class Connection {
 public:
  using Cells = std::span<const std::optional<std::string_view>>;
  using Rows = std::vector<std::vector<std::string>>;

  static Result<Connection> open(const Settings& settings);

  bool is_mariadb() const;
  // Returns 80402 for version 8.4.2.
  uint64_t version() const;

  // No other query may follow until next_row() has returned no cells. Each row is valid until the next.
  Status start_query(std::string_view sql);
  Result<Cells> next_row();
  // Calls `each` as the rows arrive. It must not use this connection.
  Status for_each_row(std::string_view sql, const std::function<void(Cells)>& each);
  Status execute(std::string_view sql);
  // NULL becomes an empty string. Fails if a row has fewer than `columns` cells.
  Result<Rows> query(std::string_view sql, size_t columns);
  Result<std::vector<std::string>> query_one(std::string_view sql, size_t columns);
  // Runs `action` while no transaction has uncommitted changes in the table. Waits about a second for that.
  Status with_read_lock(const SourceName& name, const std::function<Status()>& action);
  // The same, but keeps out only DDL.
  Status with_fixed_definition(const SourceName& name, const std::function<Status()>& action);

  // Requests the binlog. Afterwards only the two calls below may be used.
  Status request_binlog(const std::string& file, uint32_t offset, AtEnd at_end);
  // May miss events that the library has buffered, until the next heartbeat arrives.
  bool wait_readable(Millis timeout) const;
  // The bytes are valid until the next call.
  Result<ByteView> read_event();

 private:
  Connection();
  Status connect(const Settings& settings, bool with_tls);
  Status while_locked(std::string_view lock, const std::function<Status()>& action);
  Error last_error() const;

  std::unique_ptr<st_mysql, void (*)(st_mysql*)> mysql_;
  std::unique_ptr<st_mysql_res, void (*)(st_mysql_res*)> result_;
  std::vector<std::optional<std::string_view>> cells_;
  std::string address_;
};

}  // namespace strom::ingest::mysql
