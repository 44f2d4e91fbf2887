// TieredLog: a bucket's whole log, local and remote (INV-7). Reads, offset lookups, retention and KV recovery
// go through it. The manifest is loaded on first use, so writes and local reads (other than those of a
// compacted topic's uploaded offsets) never depend on remote storage. It does not upload: see log_uploader.h.
// Lives on: the bucket's shard. Upstream counterparts: log/remote/{RemoteLogTablet,RemoteLogManager}.
#pragma once

#include <map>
#include <memory>

#include "async/turns.h"
#include "kv/ports.h"
#include "remote/log_store.h"
#include "remote/retention.h"
#include "remote/tiering_stats.h"

namespace strom::remote {

class LogAudit;
class TransactionIndex;

// A committed manifest and its location.
struct RemoteLog {
  std::string committed_path;  // as the metadata node has it; empty before the first commit
  std::string directory;       // of the bucket
  model::RemoteLogManifest manifest;
  bool rebuilt = false;  // the committed manifest is lost, and this one exists only in memory
};

// Segments for a client to download, in order and without overlap.
struct Download {
  std::string directory;
  std::vector<model::RemoteSegment> segments;
  uint64_t first_position = 0;  // in the first segment
};

// The result of a read, and the aborted ranges that overlap it, in the order of their markers.
struct CommittedRead {
  log::ReadResult read;
  std::vector<model::AbortedRange> aborted = {};
};

// Calls that need remote storage fail with kStorage (retriable) or kCorruptRecord. They never answer from the
// local log alone, which would hide rows.
class TieredLog final : public kv::Changelog {
 public:
  // `store` is null for a log that is only local. It and `local` outlive this.
  TieredLog(async::EventLoop& loop, LogStore* store, model::PhysicalTablePath path, log::Log& local);
  ~TieredLog() override;

  const model::PhysicalTablePath& path() const { return path_; }
  LogAudit& audit() const { return *audit_; }
  log::Log& local() const { return local_; }
  LogStore* store() const { return store_; }
  bool uploads() const;
  // A topic may have a compacted base (docs/formats/compaction.md), also after its policy has changed.
  enum class Kind : uint8_t { kTable, kTopic, kCompactedTopic };
  Kind kind() const { return kind_; }
  void set_kind(Kind kind) { kind_ = kind; }
  // The end of the base in the last manifest that was loaded; 0 if there is none.
  model::Offset base_end() const;

  TieringStats stats(const Retention& retention, model::Offset high_watermark) const;  // tiering_stats.cc
  TieringActivity& activity() { return activity_; }

  // The earliest readable offset.
  async::Task<Result<model::Offset>> start() override;
  // Like log::Log::read(), from either tier. Offsets of the base are read from it even while they are local.
  async::Task<Result<log::ReadResult>> read(log::ReadRequest request) override;
  // Like read(), for a topic and an upper bound that is at most the last stable offset. A batch is aborted if
  // it is_transactional() and a range of its producer contains it. Costs nothing more than read() unless the
  // log has an abort at or after `request.from`. kStorage while another call rebuilds a writer snapshot.
  async::Task<Result<CommittedRead>> read_committed(log::ReadRequest request);
  // Returns the aborted ranges that overlap the offsets from `from` to before `to`, which is at most the last
  // stable offset. Compaction must not pass `from` meanwhile, so other readers use read_committed().
  async::Task<Result<std::vector<model::AbortedRange>>> aborted(model::Offset from, model::Offset to);
  // Returns the last stable offset of a log that ends with this remote log; kNoEnd if it has no segments.
  async::Task<Result<model::Offset>> stable_end(std::shared_ptr<const RemoteLog> remote);
  TransactionIndex& transaction_index() const { return *transaction_index_; }
  // Like log::Log::offset_for_timestamp().
  async::Task<Result<std::optional<model::Offset>>> offset_for_timestamp(model::Timestamp timestamp);
  // The highest record timestamps that searches have found for remote segments whose manifest entries have
  // none, by segment ID. The next commit adds them to the manifest. See record_search.h.
  std::map<std::string, model::Timestamp>& found_record_times() { return found_record_times_; }
  // `from` is before the local start. kLogOffsetOutOfRange.
  async::Task<Result<Download>> download(model::Offset from);

  // The root directory that holds the remote log. Until the manifest is loaded, the one for a new remote log.
  // Requires a store, but does not touch remote storage.
  async::Task<Result<std::string>> root();
  // The committed remote log, from memory if it is current. Requires a store.
  async::Task<Result<std::shared_ptr<const RemoteLog>>> remote();
  // The last one that was loaded, which may be stale or null.
  const std::shared_ptr<const RemoteLog>& last_remote() const { return remote_; }
  // Another manifest may have been committed, or the local log is about to change.
  void invalidate();
  // This server has replaced `previous` by `committed`.
  void adopt(const RemoteLog& previous, std::shared_ptr<const RemoteLog> committed);
  // Serves reads from `rebuilt` for as long as the manifest that it stands for cannot be loaded.
  void use_rebuilt(std::shared_ptr<const RemoteLog> rebuilt);

  // Reads back the remote copies of the local segments that `retention` does not need. Only verified segments
  // are deleted before they expire.
  async::Task<Status> verify_copies(Retention retention);
  // Returns how many local segments were deleted. Does not touch remote storage.
  async::Task<Result<size_t>> delete_local_segments(Retention retention);

  // For a replica that may have lost data and is about to lead: the remote end, if the local log ends before.
  async::Task<Result<std::optional<model::Offset>>> remote_end_if_ahead();
  // Discards the local log and continues at that offset, so that no offset is used twice.
  async::Task<Status> restart_at(model::Offset remote_end);

 private:
  friend class RecordSearch;

  async::Task<Result<std::shared_ptr<const RemoteLog>>> load();
  async::Task<Result<std::shared_ptr<const RemoteLog>>> load_manifest(model::RemoteLogNode node,
                                                                      std::vector<std::string> directories);
  std::vector<std::string> directories_of(const model::RemoteLogNode& node, const std::string& root) const;
  // Asks the audit to look at the segment, and returns the error for the reader.
  Error read_failed(const model::RemoteSegment& segment, model::Offset offset, Error error);
  async::Task<Result<std::shared_ptr<const RemoteLog>>> remote_containing(model::Offset offset);
  // After a failed read of `offset` in `used`, returns whether a later manifest has another segment for it.
  async::Task<bool> was_replaced(const RemoteLog& used, model::Offset offset);
  async::Task<Result<bool>> is_in_base(model::Offset offset);
  async::Task<Result<bool>> verify_copy(const RemoteLog& remote, log::SegmentInfo segment);
  std::string directory_in(const std::string& root) const;

  LogStore* store_;
  const model::PhysicalTablePath path_;
  log::Log& local_;
  std::shared_ptr<const RemoteLog> remote_;
  bool current_ = false;
  uint64_t version_ = 0;  // a load or verification that spans a change of it is discarded
  model::Offset verified_end_{0};
  Kind kind_ = Kind::kTable;
  std::optional<model::Offset> node_end_;  // what the metadata node said in this version
  async::Turns loading_;
  std::map<std::string, model::Timestamp> found_record_times_;
  TieringActivity activity_;
  std::unique_ptr<LogAudit> audit_;
  std::unique_ptr<TransactionIndex> transaction_index_;
};

}  // namespace strom::remote
