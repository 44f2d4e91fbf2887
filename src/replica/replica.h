// Replica: one bucket on this server: its role and epochs, its log, the in-sync replicas and the high
// watermark.
//     log start        high watermark          log end
//        | - readable for clients - | - waits for replicas - |
// Lives on: the bucket's shard. Tasks that use a replica hold it by shared_ptr.
// Upstream counterpart: server/replica/Replica.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "async/scope.h"
#include "kv/kv_tablet.h"
#include "log/log.h"
#include "model/assignment.h"
#include "model/leader_epochs.h"
#include "model/partition.h"
#include "model/table_info.h"
#include "remote/tiered_log.h"
#include "replica/changed_buckets.h"
#include "replica/copy.h"
#include "replica/durability.h"
#include "replica/ingest_holds.h"
#include "replica/lake_state.h"
#include "replica/leadership.h"
#include "replica/log_ages.h"
#include "replica/metrics.h"
#include "replica/mirror_state.h"
#include "replica/ports.h"
#include "replica/rack_reader.h"
#include "replica/table_schemas.h"
#include "replica/topic_transactions.h"
#include "replica/traffic.h"
#include "replica/writer_marks.h"
#include "rpc/payload.h"

namespace strom::replica {

class Standby;
struct StandbyLimits;
class WalPort;
struct WalTerm;

// What a replica must do before it can serve as leader.
enum class StoreReadiness : uint8_t {
  kRemote,  // download a KV snapshot or a remote changelog
  kLocal,   // replay its local changelog
  kWarm,    // next to nothing; always so in a log table
};

// One bucket's part of a fetch.
struct FetchSpec {
  model::Offset from;  // resolved: not "earliest"
  size_t max_bytes = 0;
  bool at_least_one_batch = false;
  size_t largest_batch = SIZE_MAX;  // of that one
  std::vector<int32_t> projection;  // positions; only with `project`
  bool project = false;
  // Batches that can't match are left out, as far as one read looks. Without effect in other formats than
  // ARROW.
  std::shared_ptr<const format::BatchFilter> filter = nullptr;
  // Older batches are converted to this schema, and `projection` refers to it. Absent: the table's newest.
  std::optional<model::SchemaId> schema = std::nullopt;
  bool accepts_file_ranges = false;  // in FetchAnswer::records
  bool kafka_batches = false;        // a topic's records come in Kafka's format instead of Arrow
  // With this, a follower in the reader's rack serves the fetch, and a leader elsewhere may name that
  // follower.
  std::shared_ptr<const RackReader> rack_reader = nullptr;
  // Only with `kafka_batches`: the fetch ends at the high watermark instead of the last stable offset.
  bool uncommitted = false;
  // The reader wants only the size of the result, so FetchAnswer::measured may take the place of its records.
  bool counts_only = false;
  std::optional<model::LeaderEpoch> leader_epoch = std::nullopt;  // that a Kafka consumer takes for current
  bool reads_kept = false;                                        // See rpc::FetchLogRequest.
};
// How a Kafka consumer is told of an aborted transaction.
struct AbortedStart {
  int64_t producer_id = 0;
  model::Offset first;
};
struct FetchAnswer {
  model::Offset high_watermark;
  rpc::Payload records;
  model::Offset next;   // behind the records and what was left out; below the watermark when more did not fit
  model::Offset first;  // between `from` and here all was left out by the filter
  // Where the last batch below the watermark begins, if the filter left it out.
  std::optional<model::Offset> last_left_out = std::nullopt;
  size_t too_large = 0;        // see log::ReadResult
  model::Offset log_start{0};  // Fluss clients are told 0, as by all Fluss servers; they ask LIST_OFFSETS
  std::optional<model::ServerId> read_replica = std::nullopt;  // where to fetch instead; there are no records
  model::Offset last_stable{0};
  model::Offset end{0};                    // of what this reader may see: one of the two offsets above
  size_t measured = 0;                     // the bytes of the batches before `next` that were not read
  std::vector<AbortedStart> aborted = {};  // among the records, for a read_committed Kafka consumer
};

// INV-6: a loss of power may take the end of a log, and leave what its state has of it. Before other rows get
// these offsets, such a state is set aside. One that is only past `end` is emptied.
async::Task<Status> forget_lost_rows(const log::Log& log, model::Offset end);

class Replica : public std::enable_shared_from_this<Replica> {
 public:
  struct Config {
    model::ServerId server;
    model::Incarnation incarnation = model::kNoIncarnation;
    InSyncRules in_sync = {};
    // All outlive the replica.
    IsrKeeper* isr = nullptr;
    const ReplicationMetrics* metrics = nullptr;
    const kv::TabletSurroundings* states = nullptr;
    // Of a primary-key table.
    std::string state_directory = {};
    std::function<void(Error)> on_corrupt_state = [](const Error&) {};
    // Of the shard. Null: this server keeps no standby stores.
    std::shared_ptr<StandbyLimits> standby_limits = nullptr;
    remote::LogStore* remote_logs = nullptr;  // null: the log is only local
    std::shared_ptr<Traffic> table_traffic = std::make_shared<Traffic>();
    const IngestHolds* ingest_holds = nullptr;  // of the shard; may be null
    // Of a diskless bucket, whose log has been recovered for one leader epoch.
    WalPort* wal = nullptr;
    bool is_salvaged = false;    // the log is what an accepted loss has left
    bool has_only_copy = false;  // of some of its rows
    std::function<void(Error)> on_term_ended = [](const Error&) {};
    bool checks_transaction_numbers = true;  // A simulation clears this to show that it finds the anomalies.
    Inventory* inventory = nullptr;          // may be null
    LakeSource* lake = nullptr;              // may be null
    SettleTransactions settle_transactions = nullptr;
    std::function<Status()> check_metadata = [] { return Status(); };  // See ReplicaSet::Config.
  };
  // `high_watermark` is what the checkpoint says; it is bounded by the log's end.
  Replica(async::EventLoop& loop, Config config, model::PhysicalTablePath path, std::unique_ptr<log::Log> log,
          std::shared_ptr<const model::TableInfo> table, std::shared_ptr<TableSchemas> schemas,
          model::Offset high_watermark);
  ~Replica();

  const model::TableBucket& bucket() const { return log_->bucket(); }
  const model::PhysicalTablePath& path() const { return path_; }
  bool is_leader() const { return leads_ && !closed_ && state_.leader_epoch >= deposed_in_; }
  bool is_closed() const { return closed_; }
  model::LeaderEpoch leader_epoch() const { return state_.leader_epoch; }
  model::Offset high_watermark() const { return high_watermark_; }
  // False from an unclean election until the new leader has confirmed the watermark.
  bool trusts_watermark() const;
  // follow() failed because the leader's log ends below this replica's high watermark.
  bool is_ahead_of_leader() const { return ahead_of_leader_; }
  // The log's end when this server began to lead (ListOffsets type 3).
  model::Offset leader_start() const { return leader_start_; }
  // For Kafka clients. A follower knows the start of an epoch once its leader has responded.
  const model::LeaderEpochs& epochs() const { return epochs_; }
  const model::EpochStart& epoch_start() const { return epochs_.current(); }
  // INV-11: rows that were confirmed before this server led may lie above its watermark at first. Who reads
  // rows, or asks where they end, waits until they don't, or readers would miss what they have seen.
  bool has_caught_up() const { return high_watermark_ >= leader_start_; }
  // Also waits until a topic's transactions are known. kLeaderNotAvailable when that lasts;
  // kNotLeaderOrFollower.
  async::Task<Status> catch_up();
  const log::Log& log() const { return *log_; }
  log::Log& log() { return *log_; }
  // The local and the remote log as one.
  remote::TieredLog& tiers() { return tiers_; }
  remote::Retention retention(model::Timestamp now) const;
  // The earliest offset for Fluss clients. It follows DeleteRecords, unless the table has a lake, which must
  // get every row.
  async::Task<Result<model::Offset>> readable_start();
  const model::LeaderAndIsr& state() const { return state_; }
  const std::vector<model::ServerId>& replicas() const { return replicas_; }
  const model::TableInfo& table() const { return *table_; }
  // Of its partition, which in a rescaled table may differ from table().bucket_count.
  int32_t bucket_count() const { return bucket_count_ > 0 ? bucket_count_ : table_->bucket_count; }
  // The historical partition has no KV store: there, table() has no primary key.
  bool is_historical() const { return path_.partition == model::kHistoricalPartition; }
  const MirrorState& mirror() const { return mirror_; }
  const WriterMarks& writer_marks() const { return writer_marks_; }
  // The state of a primary-key table learns of it by refresh_state().
  void set_table(std::shared_ptr<const model::TableInfo> table);

  void set_min_in_sync(size_t count);
  // The minimum of the server, or that of the topic if it is higher.
  size_t min_in_sync() const { return durability_->min_in_sync(); }
  // Since the replica was opened.
  const WriteTraffic& writes() const { return writes_; }
  // Of all of the table's buckets on this shard.
  Traffic& table_traffic() const { return *config_.table_traffic; }
  async::EventLoop& loop() const { return loop_; }

  // Takes a role; one call at a time. A leader of a primary-key table opens the state first, which may take
  // long and ends early with `stop`. kFencedLeaderEpoch, kInvalidUpdateVersion: the order is older than what
  // the replica knows. Other errors: the replica can't take the role and must be closed.
  async::Task<Status> lead_or_follow(Leadership leadership, async::StopSource& stop);
  // Stops serving as the leader of any epoch before this one, without waiting for the disk.
  void step_down(model::LeaderEpoch successor);

  // Appends as leader and waits as `acks` says. Errors: kNotLeaderOrFollower, kNotEnoughReplicas, those of
  // the log, kRequestTimeOut (the batch is in the log, but not known to be on all replicas).
  // kOutOfOrderSequence if the bucket does not meet the condition of a source's batch.
  // For `may_resume`, see log::AppendOptions. A topic takes only its mirror's batches here (mirrored_log.h).
  async::Task<Result<AppendAnswer>> append(Slice records, Acks acks, async::Instant deadline,
                                           std::optional<model::SourceCondition> source = std::nullopt,
                                           bool may_resume = false);
  // The same for a topic, which takes only stored Kafka batches whose CRC is known to be right.
  async::Task<Result<AppendAnswer>> append_to_topic(Slice stored, Acks acks, async::Instant deadline,
                                                    bool may_resume = false);
  // Whole batches below readable_end(). Errors: kNotLeaderOrFollower, kLogOffsetOutOfRange,
  // kInvalidColumnProjection, kCorruptRecord.
  async::Task<Result<FetchAnswer>> fetch(FetchSpec spec);
  // The same for a follower, up to the log's end; what it asks for says how far it is, which may move the
  // watermark. kNotLeaderOrFollower, kFencedLeaderEpoch: it follows another leader, or in another epoch.
  async::Task<Result<CopyAnswer>> copy(CopyRequest request);
  // Offset of the first batch that was committed at `timestamp` or later; readable_end() when there is
  // none. kInvalidTimestamp when `timestamp` is after `now` and after the newest batch.
  async::Task<Result<model::Offset>> offset_at(model::Timestamp timestamp, model::Timestamp now);
  // Batches with the last `limit` records below readable_end(); a few more may come before them.
  // kRecordTooLarge when that is more than `max_bytes`.
  async::Task<Result<rpc::Payload>> last_records(int64_t limit, size_t max_bytes = SIZE_MAX);

  // Asks the coordinator for other in-sync replicas if there should be any: one may lag since a while.
  void review_in_sync() { durability_->review_in_sync(); }

  // --- while it follows
  // What its leader is to be asked for; nothing while there is no leader, or no need for one.
  std::optional<NextCopy> next_copy() const;
  // Takes what the leader of that epoch has answered to the last next_copy(); one call at a time.
  // kLogStorage: the replica can't go on, and must be closed. Other errors: the answer can't be used.
  async::Task<Status> follow(model::LeaderEpoch epoch, CopyAnswer answer);
  // Calls `ended` once, when the replica closes or begins to change its role. It must not call the replica.
  void on_copy_end(std::move_only_function<void()> ended) { on_copy_end_ = std::move(ended); }
  // The response that follow() took last was still the leader's word at `*confirmed`, which a fetch session
  // advances with each response that leaves the bucket out. Null ends that.
  void confirm_with(std::shared_ptr<const async::Instant> confirmed);

  // --- of a primary-key table
  // Merges the rows of one KV batch into the state, and waits as `acks` says; with kAll, lookups see them
  // then. Errors: those of append(), of kv::KvTablet::put(), and of kv().
  async::Task<Result<kv::PutResult>> put(kv::PutRequest request, Acks acks, async::Instant deadline);
  // See kv::KvTablet::lookup_or_insert().
  async::Task<Result<kv::StoredValues>> lookup_or_insert(std::vector<Slice> keys, Acks acks,
                                                         async::Instant deadline);
  // For lookups and scans: waits as catch_up() does. kNonPrimaryKeyTable, kNotLeaderOrFollower,
  // kLeaderNotAvailable.
  async::Task<Result<std::shared_ptr<kv::KvTablet>>> caught_up_kv();
  // The same without waiting.
  Result<std::shared_ptr<kv::KvTablet>> kv() const;
  // Null unless it leads a bucket of a primary-key table.
  const kv::KvTablet* state_if_open() const { return kv_.get(); }
  // Up to where the KV store of a standby has the changelog; nothing unless such a store is open.
  std::optional<model::Offset> standby_offset() const;
  // Returns what owns the KV files of a follower, even if that is no standby. Returns null until the follower
  // has caught up with a leader.
  Standby* follower_store();
  // May read the store's mark file.
  async::Task<StoreReadiness> store_readiness();
  // Opens a state whose store has failed. Not while lead_or_follow() runs; errors and `stop` as there.
  async::Task<Status> reopen_state(async::StopSource& stop);
  // Whether the state does not know the table's newest options and schema; refresh_state() tells it.
  bool has_stale_state() const { return kv_ != nullptr && kv_->table()->info() != table_; }
  async::Task<Status> refresh_state();
  // The changelog from `offset` on is kept: the newest snapshot needs it (INV-7). Until the first call all of
  // it is kept.
  void set_min_retain_offset(model::Offset offset);

  // --- of a lake table
  LakeState& lake() { return lake_; }
  const LakeState& lake() const { return lake_; }
  // For the historical partition, whose rows are merged without a KV store. `table` has its primary key.
  async::Task<Result<std::shared_ptr<kv::Table>>> kv_table(std::shared_ptr<const model::TableInfo> table) {
    return schemas_->state_table(std::move(table));
  }
  // One of the table's schemas, which may have to be loaded.
  async::Task<Result<std::shared_ptr<const model::Schema>>> schema(model::SchemaId id) {
    return schemas_->schema(id);
  }
  // Until the high watermark reaches `end`. kNotLeaderOrFollower, kRequestTimeOut.
  async::Task<Status> wait_until_committed(model::Offset end, async::Instant deadline);

  // --- of a topic's Kafka transactions
  // The last stable offset, on leaders and followers: every transaction before it has a committed marker. It
  // is the high watermark in a log without transactions, and always the first offset of a batch. It is 0
  // while lost writer snapshots are rebuilt, which catch_up() waits for. Watchers hear when it advances.
  model::Offset readable_end() const {
    const log::TransactionState& state = log_->transactions();
    return state.is_used() || !state.is_known() ? transactions_.last_stable_offset() : high_watermark_;
  }
  TopicTransactions& transactions() { return transactions_; }
  const TopicTransactions& transactions() const { return transactions_; }

  // --- of a diskless table
  bool is_diskless() const { return config_.wal != nullptr; }
  // Returns null for other tables.
  WalDurability* wal() const { return durability_->wal(); }
  // Null unless it leads.
  const WalTerm* wal_term() const;
  bool has_only_copy() const { return durability_->has_only_copy(); }

  // See ReplicaSet::expire_segments.
  async::Task<Status> expire_segments(model::Timestamp now, bool roll_active);

  // For waiting fetches: calls `changed` once, when the high watermark moves or the replica stops leading;
  // for a follower also when something is appended. False, and no call, if `who` already watches as this
  // reader.
  enum class Reader { kClient, kFollower };
  bool watch(const void* who, Reader reader, std::move_only_function<void()> changed);
  // The same for a client's fetch session, which must call it before each read. For followers, see copy().
  void subscribe(const std::shared_ptr<Subscription>& subscription);

  // Ends all waits with kNotLeaderOrFollower and closes or deletes the log.
  async::Task<Status> close(bool remove_data);

 private:
  // These members are parts of the replica, and work with its log, durability and tasks.
  friend class MirrorState;
  friend class TopicTransactions;
  // A Durability changes the replica only through this group of calls.
  friend class IsrDurability;
  friend class TransactionRecovery;
  friend class WalDurability;
  async::Task<Status> recover_from_remote_log(const model::LeaderAndIsr& role);
  async::Task<Status> skip_deleted_offsets();
  void commit_recovered(model::Offset end) { high_watermark_ = end; }
  void adopt_isr(const model::LeaderAndIsr& state);
  void advance_high_watermark();
  void wake_followers();

  // Whether a leader in this role appends an empty batch up to the start offset, instead of skipping to it.
  bool fills_start_offset(const model::LeaderAndIsr& role) const;
  Status check_order(const model::LeaderAndIsr& next) const;
  async::Worker* pool() const { return config_.states ? &config_.states->runtime.pool() : nullptr; }
  Error not_leader() const;
  Error not_caught_up() const;
  Status check_leads() const;
  Status admit_write(Acks acks, const std::optional<model::SourceCondition>& source, bool erases = false);
  void wake();
  async::Task<Status> stop_leading();
  async::Task<Result<AppendAnswer>> append_as(std::shared_ptr<Replica> self, Slice records, Acks acks,
                                              async::Instant deadline, bool is_kafka,
                                              std::optional<model::SourceCondition> source, bool may_resume,
                                              const TransactionalAppend* transaction = nullptr);
  // replica_topic.cc
  async::Task<Result<log::ReadResult>> read_topic(log::ReadRequest request, ReadSchema target,
                                                  rpc::Payload& records);
  async::Task<Result<log::ReadResult>> read_kafka_batches(log::ReadRequest request, bool committed,
                                                          FetchAnswer& answer);
  async::Task<Result<rpc::Payload>> last_topic_records(int64_t limit, size_t max_bytes);
  // replica_read.cc
  bool measure(const FetchSpec& spec, FetchAnswer& answer);
  async::Task<Status> read_batches(FetchSpec spec, FetchAnswer& answer);
  // replica_leader.cc
  void begin_term();
  bool decides_alone(const model::LeaderAndIsr& role) const;
  Status hear(const CopyRequest& request);
  bool is_settled(const CopyRequest& request) const;
  async::Task<Result<log::ReadResult>> read_projected(log::ReadRequest request, ReadSchema target);
  // replica_rack_reads.cc
  bool is_local_read(model::Offset from) const;
  std::optional<async::Instant> had_all_committed() const;
  bool serves_as_follower(const FetchSpec& spec) const;
  std::optional<model::ServerId> redirect(const FetchSpec& spec);
  // replica_follower.cc
  void begin_to_follow();
  void end_copy();
  OwnLog own_log() const { return {log_->start_offset(), log_->end_offset()}; }
  async::Task<Status> take(CopyAnswer answer);
  async::Task<Result<bool>> match(CopyAnswer& answer);
  async::Task<Status> cut(MatchStep step, std::string writers);
  // replica_tiers.cc
  void apply_topic_options();
  // replica_kv.cc
  Result<std::shared_ptr<kv::KvTablet>> open_kv() const;
  async::Task<Status> open_state(const model::LeaderAndIsr& role, async::StopSource& stop);
  async::Task<Status> close_state(bool remove_data);
  async::Task<Status> close_tablet();
  model::Offset apply_until(model::Offset end);
  // replica_standby.cc
  bool is_standby() const;
  void create_standby();
  void update_standby();
  // From where retention keeps the changelog of a primary-key table.
  model::Offset changelog_needed_from() const;
  async::Task<Result<kv::KvTablet::Spec>> standby_spec();
  async::Task<void> close_standby(bool flush);
  async::Task<Status> discard_state_above(model::Offset committed);

  async::EventLoop& loop_;
  Config config_;
  const model::PhysicalTablePath path_;
  std::unique_ptr<log::Log> log_;
  remote::TieredLog tiers_;
  std::shared_ptr<const model::TableInfo> table_;
  std::shared_ptr<TableSchemas> schemas_;
  std::vector<model::ServerId> replicas_;
  int32_t bucket_count_ = 0;
  model::LeaderAndIsr state_;
  bool leads_ = false;
  model::LeaderEpoch deposed_in_{-1};
  std::optional<LogMatch> match_;  // while it follows, until its log is the leader's
  bool copying_ = false;           // follow() runs
  bool changes_role_ = false;      // lead_or_follow() runs
  async::WaitList copied_;         // copying_ has ended
  // When its log last reached the high watermark in a leader's response.
  std::optional<async::Instant> had_all_committed_;
  bool has_all_committed_ = false;                   // by the last response
  std::shared_ptr<const async::Instant> confirmed_;  // see confirm_with()
  std::move_only_function<void()> on_copy_end_;
  RecentRedirects redirects_;
  bool ahead_of_leader_ = false;
  bool closed_ = false;
  model::Offset leader_start_;
  // The followers of a new leader take a few milliseconds, unless one of them is gone.
  static constexpr async::Duration kCatchUpTime = std::chrono::seconds(5);
  async::Instant catch_up_by_;
  model::LeaderEpochs epochs_;
  model::Offset high_watermark_;
  // In which it was learned. One that a start has read from a file promises nothing after a loss.
  model::LeaderEpoch watermark_epoch_{-1};
  async::WaitList moved_;  // the high watermark or the role
  struct Watcher {
    const void* who;
    Reader reader;
    std::move_only_function<void()> changed;  // must not call the replica
  };
  Subscribers client_sessions_;
  Subscribers follower_sessions_;
  std::vector<Watcher> watchers_;     // in the order in which they came
  std::shared_ptr<kv::KvTablet> kv_;  // see state_if_open()
  std::shared_ptr<Standby> standby_;  // never together with kv_
  model::Offset min_retain_{0};       // of a primary-key table
  model::Offset deleted_before_{0};   // by DeleteRecords, or in the source of a mirror
  TopicSegmentAge active_age_;
  model::Offset expirable_end_{0};  // The server's options let overdue rows expire up to here.
  std::unique_ptr<Durability> durability_;
  WriteTraffic writes_;
  LakeState lake_{*this};
  TopicTransactions transactions_{*this};
  MirrorState mirror_{*this};
  WriterMarks writer_marks_;
  async::TimerId ask_store_again_ = async::kNoTimer;
  async::TaskScope scope_;
};

}  // namespace strom::replica
