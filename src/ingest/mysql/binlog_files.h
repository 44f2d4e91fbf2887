// What a server says about its binlog and its place in replication. Lives on: the driver's thread.
#pragma once

#include "ingest/mysql/connection.h"
#include "ingest/mysql/gtid.h"

namespace strom::ingest::mysql {

struct BinlogStatus {
  std::string file;
  LogPosition end = 0;         // An offset past 4 GiB appears as UINT32_MAX.
  std::string only_databases;  // the comma-separated filters
  std::string ignored_databases;

  // Fails with kHistoryLost if the binlog is off.
  static Result<BinlogStatus> read(Connection& connection);
};

// Both sets are empty unless every new transaction gets a GTID.
struct ServerGtids {
  GtidSet executed;
  GtidSet unlogged;  // those that are known to be in no file of the binlog

  static Result<ServerGtids> read(Connection& connection);
};

Result<std::string> server_identity(Connection& connection);
// Whether the server is set up to replicate from another, even if that is stopped.
Result<bool> is_replica(Connection& connection);

// The files of one server.
struct BinlogFiles {
  Connection& connection;
  const Settings& settings;
  std::string server = {};  // its server_identity()
  std::string base_name = {};

  std::string name(LogPosition position) const;
  // Returns the size of each file by its first position.
  Result<std::map<LogPosition, uint64_t>> sizes() const;
  Result<uint32_t> creation_time(LogPosition position) const;
  // Returns the transactions that were logged before the file of `position`.
  Result<GtidSet> gtids_before(LogPosition position) const;
  // See Connection::request_binlog().
  Result<Connection> request(LogPosition from, AtEnd at_end) const;
  // Opens another connection, which must reach the same server.
  Result<Connection> connect() const;
};

}  // namespace strom::ingest::mysql
