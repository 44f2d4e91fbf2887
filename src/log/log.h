// Log: one bucket's log on disk: a row of segments, their indexes, and the state of its writers.
//     auto log = co_await Log::open(directory, loop, {bucket, directory.bucket_path(table, bucket), config});
//     auto result = co_await (*log)->append_as_leader(records);
//     ...
//     co_await (*log)->close();          // or remove(); before it is destroyed, in any case
// Offsets are gap-free and never change (INV-1). Lives on: the bucket's shard; all functions are for its
// loop. Files: docs/formats/{segment,index,writer-snapshot}.md. Upstream counterparts:
// server/log/{LogTablet,LocalLog}.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "async/scope.h"
#include "async/task.h"
#include "async/wait_list.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/result.h"
#include "log/config.h"
#include "log/log_loader.h"
#include "log/log_reader.h"
#include "log/segment.h"
#include "log/writer_snapshot.h"
#include "log/writer_state.h"
#include "model/table_bucket.h"

namespace strom::log {

class AppendWriter;
class LogDirectory;

struct LogSpec {
  model::TableBucket bucket;
  std::string path;  // LogDirectory::bucket_path()
  LogConfig config;
  std::function<void()> on_damage = nullptr;  // a read or the scrub has found a corrupt segment
};

struct AppendOptions {
  // False for batches that this process built: their CRC is not checked again.
  bool check_crc = true;
  // Called with the offsets that the batches get, before a later append gets its own and before any of them
  // is written. Not called when nothing is appended: after an error, and for duplicates.
  std::move_only_function<void(model::Offset base, model::Offset next)> planned = nullptr;
  // Required for the batch of a source, which must come alone. See SourceState::admit().
  std::optional<model::SourcePosition> follows = std::nullopt;
  // The writer has no earlier batch that it will send again. See WriterStateUpdate.
  bool may_resume = false;
};

struct AppendResult {
  model::Offset base_offset;   // of the first batch
  model::Offset next_offset;   // after the last batch
  model::Timestamp timestamp;  // commit timestamp
  // All batches were there already: the offsets are those of the originals, nothing was written.
  bool duplicate = false;
};

struct SegmentInfo {
  model::Offset base_offset;
  model::Offset end_offset;
  uint64_t bytes = 0;
  model::Timestamp max_timestamp;  // kNoTimestamp: no batch
  bool active = false;
  // Of a topic's closed segment, once record_times() has found it.
  std::optional<model::Timestamp> max_record_time = std::nullopt;
};

// Two equal versions of an open log have the same segments, offsets and synced part.
struct LogVersion {
  model::Offset start;
  model::Offset end;
  model::Offset durable;
  model::Timestamp first_segment_time;
  size_t segments = 0;
  uint64_t generation = 0;
  friend bool operator==(const LogVersion&, const LogVersion&) = default;
};

// Counts since the log was opened.
struct LogCounters {
  uint64_t appended_bytes = 0;
  uint64_t read_bytes = 0;
  uint64_t flushes = 0;
};

// Where a scrub of a log has got to. A default one is the beginning.
struct ScrubStep {
  BatchPosition next = {};
  uint64_t generation = 0;
  uint64_t bytes = 0;                                        // read by the last step
  bool done = false;                                         // all closed segments were read
  std::optional<model::SchemaId> min_schema = std::nullopt;  // of the batches that the last step read
};

class Log {
 public:
  // Opens the log, or makes an empty one that starts at 0. After a loss of power it checks what follows the
  // recovery point, cuts a torn tail, and rebuilds indexes and writers. kLogStorage: the directory failed, or
  // data that was known to be on disk is damaged; nothing is changed then.
  static async::Task<Result<std::unique_ptr<Log>>> open(LogDirectory& directory, async::EventLoop& loop,
                                                        LogSpec spec);
  // After close() or remove() returned.
  ~Log();

  const model::TableBucket& bucket() const { return spec_.bucket; }
  const std::string& path() const { return spec_.path; }
  LogDirectory& directory() const { return directory_; }
  async::EventLoop& loop() const { return loop_; }
  model::Offset start_offset() const { return segments_.front()->base(); }
  // After the last batch that was written; with group commit also synced. Appends in flight don't count.
  model::Offset end_offset() const { return end_; }
  // Behind those, too: what the next append gets.
  model::Offset next_offset() const { return next_; }
  // What lies before it is known to be on stable storage.
  model::Offset durable_offset() const { return durable_; }
  // Highest commit timestamp before end_offset(); kNoTimestamp when there is none.
  model::Timestamp max_timestamp() const { return max_timestamp_; }
  uint64_t size_bytes() const;
  std::vector<SegmentInfo> segments() const;
  // The segment that contains `offset`, which is not before the start. A closed one ends where the next
  // one begins, even while appends to it are in flight.
  SegmentInfo segment_of(model::Offset offset) const;
  size_t segment_count() const { return segments_.size(); }
  LogVersion version() const {
    return {start_offset(),   end_,       durable_, segments_.front()->max_timestamp(),
            segments_.size(), generation_};
  }
  size_t writer_count() const { return writers_.size(); }
  // The source positions at next_offset().
  const SourceState& sources() const { return writers_.sources(); }
  // The producers and their transactions at next_offset().
  const WriterState& writers() const { return writers_; }
  const TransactionState& transactions() const { return writers_.transactions(); }
  // These work like those of TransactionState.
  void note_committed(model::Offset end) { writers_.transactions().note_committed(end); }
  void mark_transactions_known(bool had_aborts) { writers_.transactions().mark_known(had_aborts); }
  // The log may have lost data at this offset, and so the markers of transactions that began before it. The
  // owner sets it, and it is not stored.
  model::Offset lost_at() const { return lost_at_; }
  void set_lost_at(model::Offset offset) { lost_at_ = offset; }
  const LogCounters& counters() const { return counters_; }
  // Why the log can't be written any more, else what of it was found damaged; nothing while all is well. A
  // damaged segment is not served any more, the others are.
  const std::optional<Error>& error() const { return error_ ? error_ : damage_; }
  size_t damaged_segments() const;
  // Why nothing more can be written to it: the log or its directory has failed. Nothing while all is well.
  std::optional<Error> write_error() const;
  // Notified when end_offset() moved, when the log failed, and when it closes.
  async::WaitList& appended() { return appended_; }
  // Returns when all appends that were given offsets before `end` are written, or the log's error when it
  // failed before.
  async::Task<Status> wait_until_written(model::Offset end);

  // Appends whole batches, all or none, but for those at the beginning that their writers have sent before:
  // checks them, gives them the next offsets and one commit timestamp (written into `records`, which nobody
  // else may be reading), and returns when they are written. Several may be in flight; offsets are in the
  // order of the calls. Errors: kCorruptRecord, kOutOfOrderSequence, kLogStorage (the directory is offline,
  // or the log is closed or damaged).
  async::Task<Result<AppendResult>> append_as_leader(Slice records, AppendOptions options = {});
  // An append of so many bytes would begin a segment while the one before the active one is not synced. Who
  // writes faster than the disk would leave ever more to it, and a start after a kill waits for that. To ask
  // and to wait is up to the caller, since much may have changed after a wait.
  bool outruns_disk(uint64_t bytes) const;
  // Returns when that is over, or the log takes no more writes. Callers go on in their order.
  async::Task<void> wait_for_disk(uint64_t bytes);
  // Appends the leader's batches as they are. They must continue at the end (kLogOffsetOutOfRange).
  async::Task<Result<AppendResult>> append_as_follower(Slice records);

  // Reads whole batches of one segment, beginning with the one that contains `request.from`. Nothing to read
  // below the bound: an empty result. kLogOffsetOutOfRange: `from` is before the start or behind the end.
  async::Task<Result<ReadResult>> read(ReadRequest request);
  // Returns how much read() would return within `max_bytes`, from the batches' headers alone. Returns nothing
  // if they are many, or not in the page cache, or if read() would fail.
  std::optional<BatchExtent> measure(const ReadRequest& request);
  // The state of the writers where the log begins, for a copy that has to begin there; no text when it is not
  // known.
  async::Task<Result<WriterSnapshot>> writers_at_start();
  // Returns the text of the snapshot at a segment's base offset, as read_writer_snapshot() does.
  async::Task<Result<std::string>> writers_at(model::Offset offset);
  // Stores a rebuilt snapshot, unless no segment starts at its offset or the log has left that `generation`.
  async::Task<Status> store_writers(WriterSnapshot snapshot, uint64_t generation);
  // Replaces all snapshots with this one, and replays the log. Appends wait meanwhile. kInvalidUpdateVersion
  // if the log does not start at the snapshot's offset.
  async::Task<Status> reload_writers(WriterSnapshot at_start);
  // Base offset of the first batch with a commit timestamp of at least `timestamp`; nothing when all are
  // older.
  async::Task<Result<std::optional<model::Offset>>> offset_for_timestamp(model::Timestamp timestamp);
  // Returns the spans of the topic's segment at `base`, in order and without a gap. They may reach past the
  // end of the log. What the index lacks is scanned and added, in steps between which `deadline` counts.
  // kLogOffsetOutOfRange: there is no such segment. kRequestTimeOut.
  async::Task<Result<std::vector<TimeSpan>>> record_times(model::Offset base, async::Deadline deadline);

  // Goes on with a scrub: checks about so many bytes of a closed segment, on a worker. Damage takes the
  // segment out of service, as in read(); the scrub goes on behind it.
  async::Task<Result<ScrubStep>> scrub(ScrubStep last, size_t max_bytes);

  // Overrides the configured segment size from the next append on. Without a value, that size applies again.
  void set_segment_bytes(std::optional<uint64_t> bytes) {
    segment_config_.segment_bytes = bytes.value_or(spec_.config.segment_bytes);
  }
  uint64_t segment_bytes() const { return segment_config_.segment_bytes; }
  // Ends the active segment, if it has batches.
  async::Task<Status> roll();
  // Syncs what was written when it was called, and moves the recovery point.
  async::Task<Status> flush();
  // Removes the batch that contains `offset` and all later ones; without effect behind the end.
  //   before  [10 11 12][13 14][15]      truncate_to(14)      after  [10 11 12]
  // The directory `aside`, if given, receives the batches. Recovery calls both truncations through discard.h.
  async::Task<Status> truncate_to(model::Offset offset, std::string aside = "");
  // Removes everything; the next append is at `offset`. `writers`: what writers_at_start() of the log that is
  // copied said. kCorruptMessage when it is none for that offset; then nothing is changed.
  async::Task<Status> truncate_fully_and_start_at(model::Offset offset, std::string writers = "",
                                                  std::string aside = "");
  // Removes segments from the oldest on while they end at or before `bound` and `may_delete` agrees; never
  // the active one. Returns how many.
  async::Task<Result<size_t>> delete_segments_before(model::Offset bound,
                                                     std::function<bool(const SegmentInfo&)> may_delete);
  // Forgets writers that are silent for longer than the configuration says; returns how many.
  size_t expire_writers(model::Timestamp now);

  // Refuses new calls, waits for those in flight, syncs everything. After an error the log is closed, too,
  // but will be recovered at the next open.
  async::Task<Status> close();
  // Closes and deletes the log.
  async::Task<Status> remove();

 private:
  class Operation;
  class Maintenance;
  class WriterCall;
  struct AppendPlan;
  struct AppendEffect;

  Log(LogDirectory& directory, async::EventLoop& loop, LogSpec spec);
  void take(LoadedLog loaded);
  LoadRequest load_request() const;
  Segment& active() { return *segments_.back(); }
  model::Offset end_of(size_t segment) const;
  size_t index_of(model::Offset offset) const;  // of the segment that contains it
  // What lies before it is synced with its indexes.
  model::Offset recovery_point() const;
  Status usable() const;
  void fail(const Error& error);

  // log_append.cc
  async::Task<Result<AppendResult>> append(Slice records, AppendOrigin origin, AppendOptions options);
  Result<AppendPlan> plan_append(ByteView records, AppendOrigin origin, const AppendOptions& options);
  Result<AppendResult> begin_append(Slice records, AppendOrigin origin, AppendOptions options,
                                    WriterCall& call);
  void hand_over(Slice records, AppendPlan& plan, WriterCall& call);
  void written(const AppendEffect& effect);
  bool is_behind(uint64_t bytes) const;
  void start_segment();
  void flush_soon();

  // log_read.cc
  std::optional<BatchPosition> known_position(model::Offset offset) const;
  void remember_position(BatchPosition position);
  std::optional<BatchPosition> cached_position(size_t segment, model::Offset offset,
                                               std::optional<BatchPosition> earlier);
  Result<SegmentRead> read_cached(SegmentIo& io, const Segment& segment, const SegmentView& view,
                                  const ReadRequest& request, std::optional<BatchPosition> start);
  // Returns an empty range if the bytes are not in the page cache, or too many files are lent.
  async::FileRange lend_range(const std::string& path, BatchPosition start, BatchPosition end);
  // Makes the file ranges that have not been sent yet fail, if one of them reaches past `offset`.
  void revoke_ranges_after(model::Offset offset);
  void note_damage(model::Offset segment_base, const Error& error);
  // The segment that has this base, unless it went away.
  Segment* segment_at(model::Offset base);

  // log_record_times.cc
  void save_time_spans(const Segment& segment, Buffer entries);

  // log_flush.cc
  async::Task<Status> begin_maintenance();
  async::Task<Status> wait_for_rolls();
  async::Task<Status> write_index_entries();
  async::Task<Status> sync_written(bool closing);
  async::Task<void> flush_in_background();
  async::Task<void> drain();
  async::Task<Status> leave_journal();
  async::Task<void> stop_calls();
  async::Task<Status> finish();

  // log_truncate.cc
  async::Task<void> wait_for_truncation();
  async::Task<Status> change_files(model::Offset recovery_point, WriterJob change);

  LogDirectory& directory_;
  async::EventLoop& loop_;
  AppendWriter& writer_;
  const LogSpec spec_;
  LogConfig segment_config_ = spec_.config;
  const Clock& clock_;
  std::deque<std::unique_ptr<Segment>> segments_;  // never empty; the last is the active one
  WriterState writers_;                            // with what is in flight
  model::Offset next_;                             // of the next append: end_ and what is in flight
  model::Offset end_;
  model::Offset durable_;
  model::Offset lost_at_{0};
  model::Timestamp max_timestamp_ = model::kNoTimestamp;       // before end_
  model::Timestamp next_min_timestamp_ = model::kNoTimestamp;  // with what is in flight
  std::optional<Error> error_;                                 // no more writes
  std::optional<Error> damage_;                                // a segment is not served
  LogCounters counters_;

  std::shared_ptr<std::atomic<bool>> ranges_revoked_;  // shared with the file ranges; null before the first
  model::Offset ranges_end_;                           // the highest offset that one of them reaches

  std::deque<BatchPosition> known_positions_;    // where reads have ended, newest last
  std::vector<WriterSnapshot> due_snapshots_;    // taken, to be written by the next flush
  std::optional<model::Offset> inner_snapshot_;  // the last one that is not at the base of a segment
  uint64_t bytes_since_snapshot_ = 0;
  int64_t records_since_flush_ = 0;
  size_t tasks_ = 0;       // that the writer has of this log
  size_t rolls_ = 0;       // of them: the end of a segment
  size_t operations_ = 0;  // calls that have not returned
  // Calls that wait for the disk have numbers, from the first that waits up to before the end.
  uint64_t first_waiting_ = 0;
  uint64_t end_waiting_ = 0;
  uint64_t generation_ = 0;   // of segments_: after a change, what a reader found may be wrong
  bool maintenance_ = false;  // flush, truncation and deletion exclude each other
  bool exclusive_ = false;    // appends wait: a truncation runs
  bool flush_scheduled_ = false;
  bool new_files_ = false;  // since the directory was synced
  bool unchanged_ = false;  // since it was opened, and needs nothing to be a clean start
  bool closing_ = false;
  bool closed_ = false;
  async::WaitList changed_;  // one of tasks_ to closed_
  async::WaitList appended_;
  async::TaskScope scope_;
};

}  // namespace strom::log
