// History: what a pipeline has seen of a server, by which it recognizes another server or an earlier state of
// the same. A server that is restored from a disk snapshot has its slot and its timeline, and soon passes any
// LSN again, but its transactions differ. Pure; one thread at a time. Format: docs/formats/pipelines.md.
#pragma once

#include "ingest/postgres/keys.h"
#include "ingest/postgres/pgoutput.h"

namespace strom::ingest::postgres {

// "16/B374D848"
std::string lsn_text(LogPosition position);

// Returns where a timeline history file says that `timeline` ended, or nothing if that is no ancestor.
std::optional<LogPosition> timeline_end(const std::string& history_file, uint32_t timeline);

// A server as it is now.
struct ServerState {
  enum class Slot : uint8_t { kMissing, kInvalidated, kIntact };

  std::string system;
  uint32_t database = 0;  // its OID
  uint32_t timeline = 0;
  std::optional<LogPosition> fork = {};  // where it left the timeline of the history, if it has
  LogPosition flushed = 0;
  int64_t started = 0;
  std::string publication = "none";  // its OID, a dot, and the transaction that last altered its settings
  uint32_t insert_publication = 0;   // its OID
  std::string slot_name = {};
  Slot slot = Slot::kMissing;
  LogPosition confirmed = 0;
};

// What readings of the catalog have found, and a later worker could not find again.
struct CatalogNotes {
  // The publication of append-only tables, and the position from which the stream names it. Both may be 0.
  uint32_t insert_publication = 0;
  LogPosition inserts_from = 0;
  // Transactions with a lower ID ran while the publication was altered or a worker began, and may not have
  // ended.
  uint64_t altered_before = 0;
  // The lowest OID of the partitions that were found lately, and the end of the WAL when the last was found.
  uint32_t first_new_partition = 0;
  LogPosition partitions_found_at = 0;
  ChosenKeys keys;
};

class History {
 public:
  History() = default;
  explicit History(const ServerState& server);
  // Fails with kInvalidConfig.
  static Result<History> parse(const std::string& text);
  std::string to_text() const;

  uint32_t timeline() const { return timeline_; }
  // Returns the version that the publication had at the start. Older markers imply it.
  uint32_t first_publication_version() const;
  CatalogNotes& notes() { return notes_; }

  // Records that the server's log was flushed up to here.
  void note_flushed(LogPosition position) { flushed_ = std::max(flushed_, position); }
  // Records that rows were read before this flushed position.
  void note_read(LogPosition position);
  // Records that a table depends on changes before this flushed position that the stream does not deliver.
  void note_needed(LogPosition position);
  // The stream must start here or earlier, unless the slot has confirmed more.
  LogPosition last_commit() const { return last_commit_; }
  void start_stream(LogPosition confirmed) {
    awaits_last_commit_ = last_commit_time_ != 0 && confirmed <= last_commit_;
  }

  // Fails with kHistoryLost unless this is the same database, and it has everything that was ingested.
  Status check_identity(const ServerState& server) const;
  // Also checks that the stream can continue. Fails with kHistoryLost or kLogLost.
  Status check_server(const ServerState& server) const;

  struct Move {
    bool restarted = false;
    // Positions after this one were delivered as progress without changes, and the new timeline reuses them.
    std::optional<LogPosition> rewound_to = {};
  };
  // Continues on a server that has passed check_server().
  Move move_to(const ServerState& server);

  // These fail with kHistoryLost.
  Status pass_begin(const Transaction& transaction);
  Status pass_boundary(LogPosition position);

 private:
  Status check_log(const ServerState& server) const;

  std::string system_;
  uint32_t database_ = 0;  // 0 if unknown
  uint32_t timeline_ = 0;
  std::string publication_;
  LogPosition flushed_ = 0;
  LogPosition read_ = 0;
  LogPosition needed_ = 0;
  LogPosition streamed_ = 0;  // the stream has no transaction between the last commit and this
  LogPosition last_commit_ = 0;
  int64_t last_commit_time_ = 0;
  int64_t started_ = 0;
  bool awaits_last_commit_ = false;
  CatalogNotes notes_;
};

}  // namespace strom::ingest::postgres
