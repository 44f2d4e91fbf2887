// Stream: a running replication connection. Blocking; one thread at a time. Protocol: "Streaming Replication
// Protocol" in PostgreSQL's manual.
#pragma once

#include <deque>

#include "ingest/postgres/history.h"
#include "ingest/postgres/table_reader.h"

namespace strom::ingest::postgres {

class Stream {
 public:
  // The references must outlive the stream.
  struct Context {
    Session& queries;
    Catalog& catalog;
    History& history;
  };

  // `session` has started replication from a slot that has confirmed this position.
  Stream(Session session, LogPosition confirmed, Context context);

  // These implement the calls of Source.
  Result<std::vector<SourceEvent>> next_events(Millis wait, size_t max_bytes);
  Status await_visible();
  Status confirm(LogPosition position);

 private:
  Status read_keepalive(ByteView message, std::vector<SourceEvent>& events);
  // Returns true if it has read a large value from a table.
  Result<bool> read_data(ByteView message, std::vector<SourceEvent>& events);
  Status complete(SourceEvent& event);
  Status send_status(LogPosition flushed, bool wants_reply);

  Session session_;
  Context context_;
  TableReader reader_;
  Decoder decoder_;
  std::deque<uint32_t> recent_xids_;  // delivered, and possibly not yet visible
  LogPosition confirmed_;
  LogPosition received_ = 0;
  std::chrono::steady_clock::time_point next_status_;
  int unanswered_ = 0;  // status messages since the server's last message
};

}  // namespace strom::ingest::postgres
