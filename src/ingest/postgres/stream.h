// Stream: a running replication connection. Blocking; one thread at a time. Protocol: "Streaming Replication
// Protocol" in PostgreSQL's manual.
#pragma once

#include <deque>

#include "ingest/postgres/catalog.h"
#include "ingest/postgres/history.h"
#include "ingest/postgres/slot.h"
#include "ingest/postgres/table_reader.h"

namespace strom::ingest::postgres {

class Stream {
 public:
  // The references must outlive the stream.
  struct Context {
    Session& queries;
    Catalog& catalog;
    History& history;
    Slot& slot;
  };

  explicit Stream(Context context) : context_(context), reader_(context.queries) {}

  // These implement the calls of Source. next_events() and confirm() need a successful start().
  Status start(LogPosition from);
  Result<std::vector<SourceEvent>> next_events(Millis wait, size_t max_bytes);
  Status await_visible();
  Status confirm(LogPosition position);

 private:
  Status connect(LogPosition from);
  // Whether the connection must be replaced, because it lacks a publication that is needed at this position.
  bool ends_before(LogPosition position);
  Status read_keepalive(ByteView message, std::vector<SourceEvent>& events);
  // Returns true if it has read a large value from a table.
  Result<bool> read_data(ByteView message, std::vector<SourceEvent>& events);
  Status complete(SourceEvent& event);
  std::optional<Doubt> doubt_of(const SourceEvent& event);
  Status send_status(LogPosition flushed, bool wants_reply);

  std::optional<Session> session_;
  bool with_inserts_ = false;
  bool ended_ = false;  // See ends_before().
  Context context_;
  TableReader reader_;
  Decoder decoder_{nullptr};
  bool described_ = false;            // The next change is the first with its definition.
  std::deque<uint32_t> recent_xids_;  // delivered, and possibly not yet visible
  LogPosition confirmed_ = 0;
  LogPosition received_ = 0;
  std::chrono::steady_clock::time_point next_status_;
  int unanswered_ = 0;  // status messages since the server's last message
};

}  // namespace strom::ingest::postgres
