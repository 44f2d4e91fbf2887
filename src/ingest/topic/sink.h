// Sink: writes each record of a topic to its table or to its dead letters, exactly once.
//
// A dead letter is fsynced before any later row is sent. So whatever precedes a stored position of either
// table is a bad record if and only if the dead letters have it, and a replay need not judge it again.
// Lives on: the worker's loop. Rationale: docs/decisions/0073-typed-topics.md.
#pragma once

#include "client/lookuper.h"
#include "ingest/supervisor.h"
#include "ingest/topic/dead_letters.h"
#include "ingest/topic/positions.h"
#include "ingest/topic/stored_rows.h"

namespace strom::ingest::topic {

using Checkpoints = StoredStates<TopicState>;

// Fails with kTableStops if an existing table does not suit the mode.
Status check_target(const model::TableInfo& table, Mode mode);

class Sink {
 public:
  // Continues from the topic's last checkpoint.
  Sink(Worker& worker, Checkpoints& checkpoints, std::string topic, Mode mode);

  // Each `next` covers what was given to the writers.
  TopicState& state() { return state_; }
  const Columns& columns() const { return columns_; }

  // Opens the tables that exist, carries out a requested resync, and skips what the table has.
  async::Task<Status> open(TopicReader& reader);
  // Prepares the tables for partitions that were added to state().
  async::Task<Status> enter_eras();
  async::Task<void> close();

  // Takes samples of fetched records, before they are added.
  async::Task<Status> sample(std::span<const Message> messages);
  // Whether an earlier era may have stored this record.
  bool rereads(const Message& message) const {
    return message.offset < state_.partitions[message.partition].reread_end;
  }
  // Returns what the tables have at the offset of such a record. It is valid until the next call of the sink.
  async::Task<Result<const StoredRows*>> stored_rows(const Message& message);
  // Whether an earlier run made this record a dead letter.
  bool has_letter(const Message& message) const {
    return letters_ahead_.places.contains({message.partition, message.offset});
  }
  // Whether the row that a partial update changes exists.
  async::Task<Result<bool>> has_row(const Message& message, const Change& update);
  // Whether an earlier run has written this record or a later one.
  bool replays(const Message& message) const;
  // Returns the row of a key after all added records.
  async::Task<Result<std::optional<OldRow>>> current_row(format::RowValue key);
  void note_key_change(const Message& message, const DebeziumEvent& creation);
  // Whether Debezium may have sent this key change before. Concurrent transactions can look the same.
  bool may_repeat(const Message& message, const DebeziumEvent& creation) const;
  // Searches the table's changelog for the values that the creation of a key change omits. Returns nothing
  // unless they are certain.
  async::Task<Result<std::optional<OldRow>>> deleted_row(const Message& message,
                                                         const DebeziumEvent& creation);
  // Each record needs one of these two calls, in order.
  void add(const Message& message, Change change);
  async::Task<Status> add_letter(const Message& message, Error error);
  bool full() const { return pending_bytes_ >= 2 * kFetchBytes; }
  // Gives the added records to the writer.
  async::Task<Status> drain();

  // Adopts columns that somebody else has changed, or a table that was created meanwhile. Returns whether
  // columns() has changed.
  async::Task<Result<bool>> reload();
  // Creates or alters the table.
  async::Task<Status> evolve(Change change);
  // Makes all added records durable, and puts the state into the next checkpoint.
  async::Task<Status> checkpoint();

 private:
  using Writer = std::unique_ptr<client::SourceWriter>;
  struct Pending {
    int32_t partition;
    int64_t offset;
    Change change;
  };

  model::SourcePoint point(size_t partition, int64_t offset) const;
  StoredRange stored(const Writer& writer, size_t partition) const;
  async::Task<Status> sync_letters();
  async::Task<Status> store();
  void keep_samples();

  async::Task<Status> alter(model::ColumnChanges changes);

  // In sink_rescale.cc.
  async::Task<Status> rescale(model::Column column);
  async::Task<Status> swap_rescaled();
  async::Task<Status> copy_column(std::string from, std::string to);

  // In sink_open.cc.
  async::Task<Status> open_rows();
  async::Task<Status> open_letters();
  async::Task<Status> open_writer(Writer& writer, model::TablePath path, std::string positions);
  async::Task<Status> fence(const Writer& writer, int64_t offset);
  async::Task<Status> rule_out_losses(TopicReader& reader, TopicStatus& status);
  async::Task<Status> find_divergence(TopicReader& reader, TopicStatus& status);
  Status plan_resync(const TopicStatus& status, const std::string& earlier_positions);
  async::Task<Status> erase_rows();

  Worker& worker_;
  Checkpoints& checkpoints_;
  std::string topic_;
  Mode mode_;
  TopicState state_;
  Writer rows_;  // Each is null until its table exists.
  Writer letters_;
  std::unique_ptr<client::Lookuper> lookuper_;
  std::unique_ptr<client::Lookuper> row_lookuper_;  // of all columns
  model::SourcePosition rescaled_{0};               // after the last copy_column()
  Columns columns_;
  LettersAhead letters_ahead_;
  std::optional<StoredRows> stored_rows_;
  Columns stored_columns_;        // when those were read
  bool letters_unsynced_ = true;  // An earlier worker may have died before its fsync.
  std::vector<Pending> pending_;
  size_t pending_bytes_ = 0;
  std::optional<Error> failure_;  // A record was not written, so no later one may be.
};

}  // namespace strom::ingest::topic
