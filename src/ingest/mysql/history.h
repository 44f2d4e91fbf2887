// History: notices a server that was replaced or rolled back, or whose binlog was reset or purged. It keeps
// the highest position that the pipeline has seen, and the creation time of that file. A server begins a new
// file whenever it starts, so after a rollback the file is missing, shorter or newer. Lives on: the driver's
// thread.
#pragma once

#include "ingest/mysql/connection.h"

namespace strom::ingest::mysql {

struct BinlogStatus {
  std::string file;
  uint64_t offset = 0;
  std::string only_databases;  // the comma-separated filters
  std::string ignored_databases;

  static Result<BinlogStatus> read(Connection& connection);
};

// The calls fail with kHistoryLost if the history does not continue.
class History {
 public:
  History(Connection& connection, const Settings& settings) : connection_(connection), settings_(settings) {}

  Status create();
  Status resume(const std::string& state);
  std::string state() const;

  // Returns the end of the binlog, and counts it as seen. An offset past 4 GiB is returned as UINT32_MAX.
  Result<LogPosition> read_end();
  // Counts a position of the stream as seen.
  Status advance(LogPosition position);
  // Returns `from`, or the start of the oldest file if its own was purged.
  Result<LogPosition> first_retained(LogPosition from);
  Result<Connection> open_stream(LogPosition from, uint32_t replica_id);
  std::string file_name(LogPosition position) const;

 private:
  Status expect_same_server(Connection& connection) const;
  Result<Connection> request(LogPosition from, uint32_t replica_id) const;
  Result<uint32_t> creation_time(LogPosition position) const;
  // Returns false if the file was purged, and fails if the binlog never reached the position.
  Result<bool> is_retained(LogPosition position);
  Status verify_seen();

  Connection& connection_;
  const Settings& settings_;
  std::string server_;
  std::string base_name_;
  LogPosition seen_ = 0;
  uint32_t created_ = 0;  // of the file of `seen_`, in seconds
};

}  // namespace strom::ingest::mysql
