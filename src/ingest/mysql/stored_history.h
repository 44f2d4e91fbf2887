// StoredHistory: what a checkpoint says about MySQL or MariaDB. Values only. Format:
// docs/formats/pipelines.md.
#pragma once

#include "ingest/mysql/gtid_index.h"
#include "ingest/mysql/pending_doubts.h"

namespace strom::ingest::mysql {

struct StoredHistory {
  std::string server;
  LogPosition seen = 0;  // the highest position that the server has reported
  uint32_t created = 0;  // of the file of `seen`, in seconds
  std::string base_name;
  GtidSet ingested;  // what the stream has delivered, or a query of rows may have seen
  // One of these transactions. Its time tells apart unrelated MariaDB servers, whose GTIDs look alike.
  LoggedTransaction sample;
  GtidIndex index;
  PendingDoubts pending;

  std::string to_string() const;
  // Fails with kHistoryLost.
  static Result<StoredHistory> parse(const std::string& text);
};

}  // namespace strom::ingest::mysql
