#include "ingest/postgres/history.h"

#include <sstream>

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

Result<History> History::parse(const std::string& text) {
  History history;
  std::istringstream in(text);
  in >> history.identity_.system >> history.identity_.timeline >> history.identity_.publication;
  in >> history.flushed_ >> history.streamed_ >> history.last_commit_ >> history.last_commit_time_;
  if (!in)
    return make_error(ErrorCode::kInvalidConfig,
                      "the checkpoint is not of a PostgreSQL source; resync the pipeline");
  in >> history.started_;  // Older checkpoints lack it.
  return history;
}

std::string History::to_text() const {
  return fmt::format("{} {} {} {} {} {} {} {}", identity_.system, identity_.timeline, identity_.publication,
                     flushed_, streamed_, last_commit_, last_commit_time_, started_);
}

Status History::check_server(const Identity& identity, LogPosition flushed) const {
  if (identity.system != identity_.system) {
    return make_error(kHistoryLost, "the source was replaced: its system identifier is {}, expected {}",
                      identity.system, identity_.system);
  }
  if (identity.timeline != identity_.timeline) {
    return make_error(kHistoryLost,
                      "the source has failed over or was restored: its timeline is {}, expected {}",
                      identity.timeline, identity_.timeline);
  }
  if (const LogPosition seen = std::max(flushed_, streamed_); flushed < seen) {
    return make_error(kHistoryLost, "the source was rolled back: its WAL ends at {}, expected at least {}",
                      lsn_text(flushed), lsn_text(seen));
  }
  if (identity.publication != identity_.publication)
    return make_error(kHistoryLost, "the pipeline's publication was dropped or altered");
  return {};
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
