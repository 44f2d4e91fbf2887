#include "ingest/postgres/stream.h"

#include <algorithm>
#include <array>

namespace strom::ingest::postgres {

namespace {

constexpr size_t kDataHeaderBytes = 25;
constexpr size_t kKeepaliveBytes = 18;
constexpr std::chrono::seconds kStatusInterval{1};
constexpr int kMaxUnanswered = 300;
// A commit that is not yet visible occupies a connection, so there are fewer than this.
constexpr size_t kRecentTransactions = 16'384;

}  // namespace

Stream::Stream(Session session, LogPosition confirmed, Context context)
    : session_(std::move(session)),
      context_(context),
      reader_(context.queries),
      decoder_([&catalog = context.catalog](TypeId type) { return catalog.map_type(type); }),
      confirmed_(confirmed) {
  context_.history.start_stream(confirmed);
}

Result<std::vector<SourceEvent>> Stream::next_events(Millis wait, size_t max_bytes) {
  if (const auto now = std::chrono::steady_clock::now(); now >= next_status_) {
    next_status_ = now + kStatusInterval;
    if (++unanswered_ > kMaxUnanswered)
      return make_error(ErrorCode::kRequestTimeOut, "the replication stream timed out after {} s",
                        kMaxUnanswered);
    STROM_TRY(send_status(0, true));
  }
  std::vector<SourceEvent> events;
  for (size_t bytes = 0; bytes < max_bytes;) {
    const ByteView message = STROM_TRY(session_.receive(events.empty() ? wait : Millis(0)));
    if (message.empty()) break;
    unanswered_ = 0;
    const size_t before = events.size();
    if (message[0] == 'k' && message.size() >= kKeepaliveBytes) {
      STROM_TRY(read_keepalive(message, events));
    } else if (message[0] == 'w' && message.size() > kDataHeaderBytes) {
      if (STROM_TRY(read_data(message.subspan(kDataHeaderBytes), events))) break;
    } else {
      return make_error(ErrorCode::kCorruptMessage, "invalid replication message of kind {} and {} bytes",
                        message[0], message.size());
    }
    if (events.size() == before) continue;
    bytes += sizeof(SourceEvent) + decoded_bytes(events.back().row, message.size());
    if (events.back().kind == SourceEvent::Kind::kBoundary)
      STROM_TRY(context_.history.pass_boundary(events.back().position));
  }
  return events;
}

Status Stream::read_keepalive(ByteView message, std::vector<SourceEvent>& events) {
  received_ = std::max(received_, load_be<uint64_t>(&message[1]));
  if (!decoder_.transaction()) events.push_back({.position = received_});
  return message[kKeepaliveBytes - 1] != 0 ? send_status(0, false) : Status();
}

Result<bool> Stream::read_data(ByteView message, std::vector<SourceEvent>& events) {
  const bool begins = !decoder_.transaction();
  STROM_TRY(decoder_.decode(message, events));
  if (begins) {
    STROM_TRY(context_.history.pass_begin(*decoder_.transaction()));
    if (recent_xids_.size() == kRecentTransactions) recent_xids_.pop_front();
    recent_xids_.push_back(decoder_.transaction()->xid);
  }
  if (events.empty() || !events.back().before || events.back().row.unchanged.empty()) return false;
  SourceEvent& event = events.back();
  if (const Status completed = complete(event); !completed.ok()) {
    if (completed.code() != kTableBroken) return completed.error();
    event.kind = SourceEvent::Kind::kBreak;
    event.reason = completed.error().message;
  }
  return true;
}

Status Stream::complete(SourceEvent& event) {
  const Relation* relation = STROM_TRY(context_.catalog.find(event.table->id));
  STROM_TRY(reader_.complete_row(*relation, decoder_.transaction()->xid, decoder_.cells(), event));
  context_.history.note_flushed(STROM_TRY(flush_wal(context_.queries)));
  return {};
}

Status Stream::await_visible() {
  if (recent_xids_.empty()) return {};
  const std::vector<Record> running = STROM_TRY(
      context_.queries.query("SELECT transactionid FROM pg_locks WHERE locktype = 'transactionid'"));
  for (const Record& lock : running) {
    const auto xid = lock.number<uint32_t>("transactionid");
    if (std::ranges::count(recent_xids_, xid) > 0) STROM_TRY(reader_.await_visible(xid));
  }
  recent_xids_.clear();
  return {};
}

Status Stream::confirm(LogPosition position) {
  confirmed_ = std::max(confirmed_, position);
  STROM_TRY(send_status(confirmed_, false));
  return send_status(0, false);
}

// Except for a moment in confirm(), the status has no flushed position. The server then neither waits for a
// checkpoint of the pipeline when it shuts down, nor takes the pipeline for a synchronous standby.
Status Stream::send_status(LogPosition flushed, bool wants_reply) {
  std::array<uint8_t, 34> status{'r'};
  store_be(&status[1], received_);
  store_be(&status[9], flushed);
  status.back() = wants_reply ? 1 : 0;
  return session_.send(status);
}

}  // namespace strom::ingest::postgres
