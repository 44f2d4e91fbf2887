#include "ingest/postgres/history.h"

#include <sstream>

#include "ingest/postgres/session.h"

namespace strom::ingest::postgres {

namespace {

Error other_transactions(LogPosition position) {
  return make_error(kHistoryLost,
                    "the source was rolled back: its transactions at {} differ from those that were ingested",
                    lsn_text(position));
}

}  // namespace

std::string lsn_text(LogPosition position) {
  return fmt::format("{:X}/{:X}", position >> 32, position & UINT32_MAX);
}

std::optional<LogPosition> timeline_end(const std::string& history_file, uint32_t timeline) {
  std::istringstream lines(history_file);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream in(line);
    uint32_t ended = 0;
    uint32_t high = 0;
    uint32_t low = 0;
    char slash = 0;
    if (in >> ended >> std::hex >> high >> slash >> low && slash == '/' && ended == timeline)
      return LogPosition{high} << 32 | low;
  }
  return std::nullopt;
}

History::History(const ServerState& server)
    : system_(server.system),
      database_(server.database),
      timeline_(server.timeline),
      publication_(server.publication),
      // A former primary can have an older slot of this name, whose earlier commits the stream must skip.
      last_commit_(std::max<LogPosition>(server.confirmed, 1) - 1),
      started_(server.started) {
  note_needed(server.flushed);
  notes_.insert_publication = server.insert_publication;
}

Result<History> History::parse(const std::string& text) {
  History history;
  std::istringstream in(text);
  in >> history.system_ >> std::hex >> history.timeline_ >> std::dec >> history.publication_;
  in >> history.flushed_ >> history.streamed_ >> history.last_commit_ >> history.last_commit_time_;
  if (!in)
    return make_error(ErrorCode::kInvalidConfig,
                      "the checkpoint is not of a PostgreSQL source; resync the pipeline");
  // Older checkpoints lack the rest, and older releases ignore it.
  history.note_needed(history.flushed_);
  CatalogNotes& notes = history.notes_;
  in >> history.started_ >> history.database_ >> history.read_ >> history.needed_;
  in >> notes.insert_publication >> notes.inserts_from >> notes.altered_before;
  in >> notes.first_new_partition >> notes.partitions_found_at;
  for (uint32_t table = 0, key = 0; in >> table >> key;) notes.keys[table] = key;
  return history;
}

std::string History::to_text() const {
  std::string text =
      fmt::format("{} {:X} {} {} {} {} {} {} {} {} {}", system_, timeline_, publication_, flushed_, streamed_,
                  last_commit_, last_commit_time_, started_, database_, read_, needed_);
  text += fmt::format(" {} {} {} {} {}", notes_.insert_publication, notes_.inserts_from,
                      notes_.altered_before, notes_.first_new_partition, notes_.partitions_found_at);
  for (const auto& [table, key] : notes_.keys) text += fmt::format(" {} {}", table, key);
  return text;
}

uint32_t History::first_publication_version() const {
  return number_of<uint32_t>(publication_.substr(publication_.find('.') + 1));
}

void History::note_read(LogPosition position) {
  note_flushed(position);
  read_ = std::max(read_, position);
}

void History::note_needed(LogPosition position) {
  note_read(position);
  needed_ = std::max(needed_, position);
}

Status History::check_identity(const ServerState& server) const {
  if (server.system != system_) {
    return make_error(kHistoryLost, "the source was replaced: its system identifier is {}, expected {}",
                      server.system, system_);
  }
  if (database_ != 0 && server.database != database_) {
    return make_error(kHistoryLost, "the source was replaced: its database has the OID {}, expected {}",
                      server.database, database_);
  }
  if (server.timeline == timeline_) {
    const LogPosition seen = std::max(flushed_, streamed_);
    if (server.flushed >= seen) return {};
    return make_error(kHistoryLost, "the source was rolled back: its WAL ends at {}, expected at least {}",
                      lsn_text(server.flushed), lsn_text(seen));
  }
  if (!server.fork) {
    return make_error(kHistoryLost,
                      "the source was rolled back: its timeline is {}, which does not continue timeline {}",
                      server.timeline, timeline_);
  }
  if (*server.fork > last_commit_ && *server.fork >= needed_) return {};
  return make_error(
      kHistoryLost,
      "the source was rolled back: its timeline {} forked at {}, but changes up to {} were ingested",
      server.timeline, lsn_text(*server.fork), lsn_text(std::max(last_commit_, needed_)));
}

Status History::check_log(const ServerState& server) const {
  if (server.slot == ServerState::Slot::kMissing) {
    return server.fork ? make_error(kLogLost, "the source has failed over to a server without slot {}",
                                    server.slot_name)
                       : make_error(kHistoryLost, "replication slot {} not found", server.slot_name);
  }
  if (server.slot == ServerState::Slot::kInvalidated)
    return make_error(kLogLost, "PostgreSQL has invalidated slot {}; check max_slot_wal_keep_size",
                      server.slot_name);
  if (number_of<uint32_t>(server.publication) != number_of<uint32_t>(publication_) ||
      (notes_.insert_publication != 0 && server.insert_publication != notes_.insert_publication))
    return make_error(kLogLost, "the pipeline's publication was dropped or replaced");
  if (server.fork && read_ > std::max(*server.fork, streamed_))
    return make_error(kLogLost, "the source has failed over while its rows were being read");
  return {};
}

Status History::check_server(const ServerState& server) const {
  STROM_TRY(check_identity(server));
  Status log = check_log(server);
  // A new history would take the slot from whoever has advanced it, such as the original of a copied cluster.
  if (log.code() == kLogLost && flushed_ != 0 && server.confirmed > std::max(flushed_, streamed_)) {
    return make_error(kHistoryLost, Cause::kOtherReader, "slot {} was advanced to {}, and {}",
                      server.slot_name, lsn_text(server.confirmed), log.error().message);
  }
  return log;
}

History::Move History::move_to(const ServerState& server) {
  Move move{.restarted = std::exchange(started_, server.started) != server.started};
  database_ = server.database;
  timeline_ = server.timeline;
  if (!server.fork) return move;
  if (streamed_ > *server.fork) move.rewound_to = server.fork;
  for (LogPosition* position : {&flushed_, &read_, &streamed_}) *position = std::min(*position, *server.fork);
  return move;
}

Status History::pass_begin(const Transaction& transaction) {
  if (transaction.commit < last_commit_) return {};
  const bool expected = transaction.commit == last_commit_
                            ? transaction.time == last_commit_time_
                            : !awaits_last_commit_ && transaction.commit >= streamed_;
  if (!expected) return other_transactions(transaction.commit);
  awaits_last_commit_ = false;
  last_commit_ = transaction.commit;
  last_commit_time_ = transaction.time;
  return {};
}

Status History::pass_boundary(LogPosition position) {
  if (awaits_last_commit_ && position > last_commit_) return other_transactions(last_commit_);
  streamed_ = std::max(streamed_, position);
  return {};
}

}  // namespace strom::ingest::postgres
