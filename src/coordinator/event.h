// Event: what can happen to the coordinator: a client's request, a server that comes or goes, an answer from
// a server, a timer. Values; the time and the chance that a decision needs come with the event (Input), so
// that plan() has neither.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "coordinator/rebalance/balance.h"
#include "coordinator/state.h"
#include "model/column_changes.h"
#include "model/database_descriptor.h"
#include "model/isr_change.h"
#include "model/partition.h"

namespace strom::coordinator {

struct CreateDatabase {
  std::string name;
  model::DatabaseDescriptor descriptor;
  bool ignore_if_exists = false;
};
struct AlterDatabase {
  std::string name;
  model::Properties set;
  std::vector<std::string> reset;
  std::optional<std::string> comment;  // empty: remove the comment
  bool ignore_if_missing = false;
};
struct DropDatabase {
  std::string name;
  bool ignore_if_missing = false;
  bool cascade = false;
  bool with_views = false;  // Its views go even without `cascade`.
};
struct CreateView {
  TablePath path;
  model::StoredView view;
  bool replace = false;
};
struct DropView {
  TablePath path;
  bool ignore_if_missing = false;
};
// An operation of the lake catalog. It is the answer to a CreateTable or AlterTable that has not taken place,
// because it needs this operation first.
struct LakeDdl {
  TablePath path;
  model::TableDescriptor descriptor;
  std::optional<model::TableDescriptor> previous;  // absent: create the lake table
  bool allow_data = false;                         // an existing lake table may have rows
  friend bool operator==(const LakeDdl&, const LakeDdl&) = default;
};
struct CreateTable {
  TablePath path;
  model::TableDescriptor descriptor;
  bool ignore_if_exists = false;
  std::optional<LakeDdl> applied = std::nullopt;       // what the lake catalog has done for this event
  std::vector<std::vector<ServerId>> assignment = {};  // the replicas of each bucket of a topic; empty: any
  bool with_defaults = false;                          // See plan/table_defaults.h.
  bool enforces_ttl = false;                           // See model::TableRegistration.
  std::optional<ReplacementId> successor_of = std::nullopt;  // It creates the successor of this switch.
};
// Another bucket count for the partitions that are created from now on, or more buckets for a topic. See
// rescale.h.
struct Rescale {
  int32_t bucket_count = 0;
  bool fenced = false;  // all leaders refuse requests that carry no routing bucket count
  std::vector<std::vector<ServerId>> assignment = {};  // as in CreateTable, for the new buckets
};
// Sets, seals or removes table.mirror, which no request can alter. An empty value stands for none.
struct MarkChange {
  TableId table;
  std::string from;  // It fails unless the table has this value, or `to` already.
  std::string to;
  std::map<std::string, std::string> nodes = {};  // written in the same commit, by path
};
// The data of metadata nodes, by path.
using NodeData = std::map<std::string, std::string, std::less<>>;
// How a dropped table is kept. See model::DroppedTable.
struct KeepDropped {
  Timestamp dropped = {};
  Timestamp expires = {};
  Timestamp protected_until = model::kNoTimestamp;  // If it is set, the drop fails rather than be incomplete.
  int64_t local_bytes = -1;
  int64_t remote_bytes = -1;
  int64_t rows = -1;
  PartitionSeal seal = {};  // of a diskless table
  NodeData nodes = {};      // The Coordinator sets its schemas and counters, relative to the table's node.
};
// How the rows that a statement removes are kept. See model::Replacement.
struct KeepReplaced {
  ReplacementId id;  // No record has had it.
  KeepDropped how;
};
struct Undo {
  ReplacementId id;
  KeepReplaced keep;  // for the undo's own record
  bool accept_loss = false;
};
// Properties and columns can't be changed in one request.
struct AlterTable {
  TablePath path;
  model::Properties set;  // keys with "table." are the table's, others custom
  std::vector<std::string> reset;
  model::ColumnChanges columns;
  bool ignore_if_missing = false;
  std::optional<LakeDdl> applied = std::nullopt;  // as in CreateTable
  std::optional<Rescale> rescale = std::nullopt;  // excludes all other changes
  uint64_t mirror = 0;  // the pipeline that asks as the table's mirror; 0 for a user
  std::optional<MarkChange> mark = std::nullopt;  // excludes all other changes
  bool enforces_ttl = false;                      // True turns it on; see model::TableRegistration.
  bool purges = false;  // This raises TableRegistration::purged, and excludes all other changes.
  std::optional<KeepReplaced> keep = std::nullopt;  // for the partitions that the new options expire
  std::optional<Undo> undo = std::nullopt;          // `set` and `reset` are then those of its record.
};
struct DropTable {
  TablePath path;
  bool ignore_if_missing = false;
  std::optional<TableId> id = std::nullopt;        // A table with another ID counts as missing.
  std::optional<KeepDropped> keep = std::nullopt;  // absent: its data is deleted, and it gets no entry
  bool is_successor = false;                       // No request can drop one.
};
struct UndropTable {
  TableId table;
  bool accept_loss = false;
  NodeData nodes = {};  // as in KeepDropped
};
// Drops and keeps a table, and gives its name to its successor, or to the predecessor that `undoes` has kept.
struct SwitchTable {
  TablePath path;
  TableId table;
  TableId next;
  KeepReplaced keep;
  std::optional<ReplacementId> undoes = std::nullopt;
  bool accept_loss = false;
  KeepDropped successor = {};                           // It is dropped for a moment, to change its name.
  std::optional<PartitionSeal> rebuilt = std::nullopt;  // The successor has all rows of these leaders.
  int64_t seal = 0;                                     // They have confirmed this one.
};
// Sets model::Refill::seal.
struct SealTable {
  TableId table;
  int64_t seal = 0;
};
// An entry without a lake table goes with its data. Fails with kTableNotExist if there is no such entry.
struct ChangeDropped {
  enum class Kind : uint8_t {
    kExpire,       // Deletes the data if the deadline has passed.
    kExpireEarly,  // Deletes the data unless it is protected.
    kDeleteData,
    kForget,   // Removes an expired entry, whose lake table was purged.
    kProtect,  // Protects the data until `until`.
  };
  TableId table;
  Kind kind = Kind::kExpire;
  Timestamp until = model::kNoTimestamp;
};
// Takes the IDs for a table that is restored from a backup copy. A garbage node deletes its files after
// `until`, unless it is attached first.
struct ReserveTable {
  TablePath path;
  std::string attempt;
  int32_t partitions = 0;
  Timestamp until;
};
// Adds a table whose files are in remote storage already, under reserved IDs. Each bucket starts a loss
// epoch after the epochs of its `leadership`, and gets replicas if it has none. A diskless bucket continues
// at the end of its remote log.
struct AttachTable {
  TableState table;     // with its lake node, remote logs and KV snapshots
  NodeData nodes;       // all its schemas and counters, and any other node that a TableState lacks
  std::string garbage;  // the name of the reservation's garbage node, which is removed
};
struct CreatePartition {
  TablePath path;
  model::PartitionSpec spec;
  bool ignore_if_exists = false;
  bool historical = false;  // the system partition, which only the coordinator creates; `spec` is ignored
  uint64_t mirror = 0;      // as in AlterTable
  bool is_swap = false;     // A refill has checked the limit and the partition's time before its decision.
};
struct DropPartition {
  TablePath path;
  model::PartitionSpec spec;
  bool ignore_if_missing = false;
  // Set by auto-partitioning. A partition of a lake table stays unless all its buckets are sealed.
  std::optional<PartitionSeal> expiry = std::nullopt;
  uint64_t mirror = 0;  // as in AlterTable
  // If it is set, a partition with another ID counts as missing.
  std::optional<PartitionId> id = std::nullopt;
  std::optional<KeepReplaced> keep = std::nullopt;
  bool is_swap = false;  // `keep` then names the record of the table's refill.
};
// Takes a replacement's ID, and with `with_rows` creates the table's successor.
struct BeginRefill {
  TableId table;
  model::SchemaId schema;
  ReplacementId id;
  model::RefillScope scope = {};
  bool with_rows = false;
  bool is_switch = false;  // It only takes the ID.
};
// The scope's rows are from now on those of the successor, those that `undoes` has replaced, or none.
struct DecideRefill {
  TableId table;
  model::SchemaId schema;
  KeepReplaced keep;
  model::RefillScope scope = {};
  std::optional<TableId> successor = std::nullopt;
  int64_t successor_records = 0;
  std::optional<ReplacementId> undoes = std::nullopt;  // It has not swapped partitions, and gives the scope.
  bool is_forced = false;  // The table's refill cannot finish, so this one need not wait for it.
};
// It has no effect unless the table's refill has this ID, and is at the step before.
struct AdvanceRefill {
  enum class Kind : uint8_t {
    kCut,  // It also raises the start offsets of an unpartitioned log.
    kFill,
    kFinish,
    kAbandon,
    kAttend,  // A client waits again.
    kLose,
    kAccept,  // The lost refill ends with the rows that the buckets have.
  };
  TableId table;
  ReplacementId id;
  Kind kind = Kind::kCut;
  int64_t rows = -1;  // that were replaced; negative if unknown
  // The others are for kCut.
  model::RefillCut cut = {};
  std::map<TableBucket, LeaderEpoch> leaders = {};  // They have told the ends.
  model::Refill::LakeStep lake = model::Refill::LakeStep::kNone;
  std::optional<Timestamp> held_since = std::nullopt;
};
// Deletes what the table's replacements keep. A record that an unfinished refill needs goes afterwards.
struct ReleaseReplacements {
  TableId table;
  std::optional<ReplacementId> id = std::nullopt;       // only this one
  std::optional<std::string> partition = std::nullopt;  // only the partitions of this name
};
// Options of all servers, changed one after the other. Which may be: base/options_dynamic.h.
struct AlterClusterConfigs {
  struct Change {
    enum class Kind : int32_t { kSet = 0, kDelete = 1, kAppend = 2, kSubtract = 3 };  // as on the wire
    std::string key;
    std::optional<std::string> value;  // of a set: nothing hides what the server's file says
    Kind kind = Kind::kSet;
  };
  std::vector<Change> changes;
};
// What is new about the tablet servers: those that registered, perhaps again after a restart, and those that
// are gone. One event for all, so that nobody is elected who has just restarted.
struct ServersChanged {
  std::map<ServerId, model::TabletServerRegistration> joined;
  std::vector<ServerId> left = {};
};
// A registered tablet server refuses connections, so it has probably crashed; or it accepts them again.
struct CrashVerdict {
  ServerId server;
  model::Incarnation incarnation = model::kNoIncarnation;
  bool crashed = true;
};
// These verdicts replace all earlier ones.
struct StallVerdicts {
  Stalls stalls;
};
// A leader wants other in-sync replicas. The answer has an entry for each change, in their order.
struct AdjustIsr {
  using Answer = std::vector<model::IsrAnswer>;
  ServerId leader;
  std::vector<model::IsrChange> changes;
  bool defer_shrinks = false;  // The Coordinator sets this while the leader itself may be stalled.
};
// Leaders that are named instead of elected; kNoServer for the best replica there is. All or none.
struct ElectLeaders {
  std::map<TableBucket, ServerId> leaders;
  bool accept_loss = false;  // of acknowledged rows, where nobody who is alive has them all
  bool automatic = false;    // not by the operator: covers rows that were not fsynced, not an incomplete log
};
// What the LeaderMonitor has concluded from the replicas' reports. A move is skipped if its bucket has
// changed since the reports were requested.
struct MoveLeaders {
  enum class Kind : uint8_t {
    kPrepare,    // the server becomes an additional standby; kNoServer removes those
    kPreferred,  // the preferred replica is ready to lead again
    kYield,      // the leader waits for remote storage, which the server does not need
    kComplete,   // the server is outside the ISR, but has every committed row
  };
  struct Move {
    Kind kind = Kind::kPrepare;
    ServerId server;
    BucketEpoch bucket_epoch;
  };
  std::map<TableBucket, Move> moves;
};
// A tablet server leads a bucket of a primary-key table and has a snapshot of it. The files are there
// already, the document among them.
struct CommitKvSnapshot {
  TableBucket bucket;
  model::KvSnapshotNode snapshot;
  LeaderEpoch leader_epoch;
  CoordinatorEpoch coordinator_epoch;
};
// A leader replaces the manifest of its bucket's remote log. The files are already there.
struct CommitRemoteLog {
  TableBucket bucket;
  model::RemoteLogNode node;
  std::string previous_path;  // of the committed manifest; empty if there is none
  LeaderEpoch leader_epoch;
};
// Raises the start offsets of a topic's buckets, all or none. Each offset is at most the high watermark that
// the leader of that epoch had.
struct DeleteRecords {
  struct Start {
    model::Offset offset;
    LeaderEpoch leader_epoch;
  };
  TableId table;
  std::map<BucketId, Start> buckets;
};
// Replaces the registered lake snapshots of a table, if they are still `previous`.
struct CommitLakeSnapshot {
  TableId table;
  model::LakeTableNode previous;
  model::LakeTableNode next;
  std::optional<int64_t> losses = std::nullopt;  // it fails unless lake_losses() is still this
};
// Some buckets have snapshots that nobody needs any more: surplus_snapshots() says which buckets.
struct EndKvSnapshots {
  std::vector<TableBucket> buckets;
};
// A lease as it shall be from now on. The files that it names are there already.
struct SaveLease {
  std::string id;
  LeaseState lease;
};
struct DropLease {
  std::string id;
  bool only_expired = false;  // somebody may have made it last longer meanwhile
};
// Where a producer's writing began. Nothing happens when it has registered before, and that still counts.
struct RegisterProducer {
  std::string id;
  model::NumbersNode node;
};
struct DropProducer {
  std::string id;
  bool only_expired = false;
};
// Remote files that nobody needs are deleted.
struct GarbageDeleted {
  std::vector<std::string> names;
};
// The operator wants replicas and leaders spread evenly. The answer: the id of the rebalance, which goes on
// by itself.
struct StartRebalance {
  using Answer = std::string;
  std::vector<Goal> goals;
  // If there are any, only these buckets are brought into their leader rack.
  std::set<TableBucket> misplaced = {};
};
struct CancelRebalance {
  std::optional<std::string> id;  // nothing: whichever runs
};
// Something may have changed that a rebalance waits for.
struct ContinueRebalance {
  std::set<TableBucket> ready = {};  // primary-key buckets whose next leader can open its KV store
};
// The operator marks tablet servers, by their ids or those that are alive in some racks, or takes the mark
// away.
struct TagServers {
  std::vector<ServerId> servers;
  std::vector<std::string> racks = {};
  model::ServerTag tag = model::ServerTag::kPermanentOffline;
  bool remove = false;
};
// A tablet server is about to stop: others shall lead its buckets before. The answer: buckets that it still
// leads, though others have replicas; it may ask again.
struct StopServer {
  using Answer = std::vector<TableBucket>;
  ServerId server;
  model::Incarnation incarnation = model::kNoIncarnation;
};
// Replicas that their server can't serve: it refused an order about them, or says so itself. With the leader
// epoch in which that was.
struct ReplicasFailed {
  ServerId server;
  model::Incarnation incarnation = model::kNoIncarnation;
  std::map<TableBucket, LeaderEpoch> replicas;
  // Of those: logs that lack committed rows; followers with committed rows that their leader lacks; leaders
  // whose log ends at this offset after an accepted loss.
  std::set<TableBucket> incomplete = {};
  std::set<TableBucket> ahead_of_leader = {};
  std::map<TableBucket, model::Offset> discard_snapshots_after = {};
};
// Time has passed since replicas failed.
struct RetryReplicas {};
// A server's answer to StopReplicas: the replicas that are gone.
struct ReplicasStopped {
  ServerId server;
  std::vector<TableBucket> stopped;
};
// New leaders of diskless buckets have recovered their logs. An outdated or repeated span is skipped. Even
// without any, success shows that this coordinator is still active.
struct AttachSpans {
  struct Attachment {
    model::WalSpan span;
    std::optional<model::Offset> salvaged_from = std::nullopt;  // the log's start, after an accepted loss
  };
  std::map<TableBucket, Attachment> buckets;
};
// These servers have been sound for long enough to get their diskless buckets back.
struct ReturnBuckets {
  std::set<ServerId> servers;
};

using Event =
    std::variant<CreateDatabase, AlterDatabase, DropDatabase, CreateTable, AlterTable, DropTable,
                 CreatePartition, DropPartition, AlterClusterConfigs, AdjustIsr, ElectLeaders,
                 CommitKvSnapshot, CommitRemoteLog, CommitLakeSnapshot, EndKvSnapshots, SaveLease, DropLease,
                 RegisterProducer, DropProducer, GarbageDeleted, ServersChanged, StartRebalance,
                 CancelRebalance, ContinueRebalance, TagServers, StopServer, CrashVerdict, MoveLeaders,
                 ReplicasFailed, RetryReplicas, ReplicasStopped, DeleteRecords, AttachSpans, ReturnBuckets,
                 StallVerdicts, UndropTable, ChangeDropped, ReserveTable, AttachTable, CreateView, DropView,
                 ReleaseReplacements, BeginRefill, DecideRefill, AdvanceRefill, SwitchTable, SealTable>;

// What an event that has an `Answer` is answered with, besides that it took place.
using Answer =
    std::variant<std::monostate, AdjustIsr::Answer, StopServer::Answer, StartRebalance::Answer, LakeDdl>;

struct Input {
  Event event;
  Timestamp now;
  uint64_t random = 0;  // for choices that may be any
};

std::string_view event_name(const Event& event);

}  // namespace strom::coordinator
