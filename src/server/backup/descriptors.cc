#include "server/backup/descriptors.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "coordinator/release_guard.h"
#include "model/cluster_marker.h"
#include "model/node_paths.h"
#include "model/server_registration.h"
#include "server/access/secret_properties.h"
#include "server/backup/directory.h"
#include "server/backup/mirror.h"
#include "server/backup/restore_copy.h"
#include "server/core/id_ranges.h"
#include "server/storage/original_roots.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kConcurrentDescriptors = 8;
constexpr async::Duration kDescriptorWait = std::chrono::seconds(2);
constexpr async::Duration kDescriptorTimeout = std::chrono::seconds(30);
constexpr async::Duration kDescriptorRetry = std::chrono::seconds(5);
constexpr async::Duration kDescriptorGrace = std::chrono::minutes(1);
// The index is rewritten this long after an upload, so that it is newer than any metadata without the upload.
constexpr async::Duration kIndexRenewal = std::chrono::minutes(1);
// Lets the many ISR changes of a failover or a restart share one write.
constexpr async::Duration kDescriptorLinger = std::chrono::milliseconds(500);

template <class F>
Task<Status> for_each_subject(async::EventLoop& loop, std::vector<Subject> subjects, F work) {
  for (Status& done : co_await async::for_each(loop, std::move(subjects), kConcurrentDescriptors, work))
    STROM_CO_TRY(std::move(done));
  co_return Status();
}

// Splits "ROOT/NUMBER/REST" into the number and "/REST".
std::optional<std::pair<int64_t, std::string_view>> split_below(std::string_view root,
                                                                std::string_view path) {
  if (!path.starts_with(root) || path.size() <= root.size()) return std::nullopt;
  path.remove_prefix(root.size() + 1);
  const size_t end = std::min(path.find('/'), path.size());
  const auto id = parse_decimal(path.substr(0, end));
  return id ? std::optional(std::pair(*id, path.substr(end))) : std::nullopt;
}

void add_database(const coordinator::State& state, const std::string& name, Nodes& nodes) {
  model::DatabaseRegistration database = state.databases.at(name);
  remove_secrets(database.descriptor.custom_properties);
  nodes[node_paths::database(name)] = database.to_json();
}

model::BucketAssignments add_buckets(const coordinator::Buckets& buckets, model::TableId table,
                                     std::optional<model::PartitionId> partition, Nodes& nodes) {
  model::BucketAssignments assignments;
  for (const auto& [id, bucket] : buckets) {
    assignments[id] = bucket.replicas;
    nodes[node_paths::leader_and_isr({table, partition, id})] = bucket.leadership.to_json();
  }
  return assignments;
}

// Whether the file has a later state of a bucket than `own`.
bool has_later_bucket(const Nodes& file, const Nodes& own) {
  return std::ranges::any_of(own, [&](const auto& node) {
    if (!node.first.ends_with("/leader_isr")) return false;
    const auto known = model::LeaderAndIsr::parse_json(node.second);
    const auto described = model::LeaderAndIsr::parse_json(data_of(file, node.first));
    if (!known.ok() || !described.ok()) return false;
    // Restarts raise the epochs of old metadata, but no tail advances before this comparison.
    const auto progress = [](const model::WalTail& tail) {
      return std::pair(tail.last_epoch(), tail.consolidated);
    };
    return described->bucket_epoch > known->bucket_epoch || progress(described->wal) > progress(known->wal);
  });
}

}  // namespace

Descriptors::Descriptors(async::EventLoop& loop, coordinator::Coordinator& coordinator, fs::FileSystem& files)
    : coordinator_(coordinator), files_(files), wake_(loop), attempt_ended_(loop), scope_(loop) {}

std::string Descriptors::path_of(std::string_view name) const {
  return fmt::format("{}/{}/{}", files_.root(), kDescriptorDir, name);
}

Error outdated_metadata(const std::string& root, std::string_view finding) {
  return make_error(Descriptors::kOutdated,
                    "the metadata store is older than remote storage, which has {}. Stop the servers and run "
                    "`strom cluster restore`, or delete {}/{} to keep the older metadata, which loses all "
                    "later tables and rows",
                    finding, root, kDescriptorDir);
}

void Descriptors::mark(Subject subject, bool urgent) {
  ++marks_;
  if (urgent || deferred_.empty()) wake_.notify_all();
  (urgent ? urgent_ : deferred_).insert(subject);
}

bool Descriptors::note_write(const Operation& write) {
  const bool removes = write.kind == Operation::Kind::kDelete || write.kind == Operation::Kind::kDeleteTree;
  // The dynamic configuration may change the locations. A restore must know the IDs of a table that is being
  // restored, since its directories exist already.
  // An undo ends a replacement's record, and brings back partitions that the index counts as dropped.
  if (write.path == node_paths::kDynamicConfig || write.path == node_paths::kIdentities ||
      (removes && write.path.starts_with(node_paths::kReplacements)) ||
      (!removes && write.path.starts_with(node_paths::garbage("table-")))) {
    index_changed_ = true;
    return true;
  }
  if (write.path.starts_with(node_paths::kDatabases)) {
    const auto schema = node_paths::parse_schema(write.path);
    const auto path = schema ? schema->path : node_paths::parse_table(write.path);
    if (const auto* table = path ? coordinator_.state().find_table(*path) : nullptr) {
      const Subject subject{.id = table->id().value};
      mark(subject, true);
      index_changed_ |= subject.id < indexed_next_table_ && !indexed_.contains(subject);  // It was attached.
    }
    index_changed_ |= removes || node_paths::parse_database(write.path) || node_paths::parse_view(write.path);
    return true;
  }
  const auto partition = split_below(node_paths::kPartitionAssignments, write.path);
  const auto found = partition ? partition : split_below(node_paths::kTableAssignments, write.path);
  if (!found || removes) return false;
  if (found->second.ends_with("/remote_logs") && !std::exchange(has_uploads_, true)) {
    renewal_due_ = scope_.loop().now() + kIndexRenewal;
    wake_.notify_all();
  }
  const bool urgent = found->second.empty() || found->second == "/laketable";
  if (urgent || (found->second.ends_with("/leader_isr") && !coordinator_.settings().standalone))
    mark({.is_partition = partition.has_value(), .id = found->first}, urgent);
  return urgent;
}

bool Descriptors::on_commit(const std::vector<Operation>& writes) {
  bool urgent = false;
  for (const Operation& write : writes) urgent |= note_write(write);
  if (!urgent) return false;
  ++marks_;
  ++requested_;
  wake_.notify_all();
  return true;
}

Task<void> Descriptors::until_written() {
  const uint64_t wanted = requested_;
  const async::Deadline deadline = scope_.deadline_after(kDescriptorWait);
  while (attempted_ < wanted && !stalled_) {
    if (co_await attempt_ended_.wait(deadline) != async::WaitResult::kReady) stalled_ = true;
  }
}

Task<Status> Descriptors::persist(std::vector<model::TableBucket> buckets) {
  if (buckets.empty() && compared_) co_return Status();
  for (const model::TableBucket& bucket : buckets) {
    mark({.id = bucket.table.value}, true);
    if (bucket.partition) mark({.is_partition = true, .id = bucket.partition->value}, true);
  }
  const uint64_t wanted = ++requested_;
  wake_.notify_all();
  const async::Deadline deadline = scope_.deadline_after(kDescriptorTimeout / 2);
  while (attempted_ < wanted) {
    if (co_await attempt_ended_.wait(deadline) != async::WaitResult::kReady)
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out writing the descriptors in {}",
                           path_of(""));
  }
  co_return last_attempt_;
}

Status Descriptors::health() const {
  if (is_fenced_) return {};
  const bool lasts = scope_.loop().now() >= failing_since_ + kDescriptorGrace;
  return lasts || last_attempt_.code() == kOutdated ? last_attempt_ : Status();
}

Task<Status> Descriptors::check_compared() {
  if (!compared_ && !last_attempt_.ok() && last_attempt_.code() != kOutdated) {  // The store may be back.
    ++requested_;
    wake_.notify_all();
  }
  co_await until_written();
  // With thousands of partitions, the first comparison takes longer than that.
  if (!compared_ && last_attempt_.ok()) (void)co_await persist({});
  if (compared_ || is_private_) co_return Status();
  if (!last_attempt_.ok()) co_return last_attempt_;
  co_return make_error(ErrorCode::kStorage, "the coordinator is still reading {}; retry",
                       path_of(kIndexFile));
}

Task<void> Descriptors::run() {
  if (!(co_await coordinator_.until_leads()).ok()) co_return;
  while (!scope_.stopping() && coordinator_.leads()) {
    const uint64_t requested = requested_;
    Status done = co_await write_changes();
    const bool published = (co_await publish_verdict(done)).ok();
    if (!done.ok() && done.code() != last_attempt_.code() && !scope_.stopping()) {
      log_at(done.code() == kOutdated ? LogLevel::kError : LogLevel::kInfo, "backup",
             "table descriptors are not written yet, retrying reason={}", done.error().message);
    }
    if (last_attempt_.ok()) failing_since_ = scope_.loop().now();
    stalled_ = stalled_ && !done.ok();
    last_attempt_ = std::move(done);
    STROM_CHECK(compared_ || !last_attempt_.ok(), "descriptors were confirmed without a comparison");
    attempted_ = requested;
    attempt_ended_.notify_all();
    if (requested_ > requested) continue;
    if (!last_attempt_.ok() || (deferred_.empty() && (!published || !dropped_.empty()))) {
      (void)co_await wake_.wait(scope_.deadline_after(kDescriptorRetry));
    } else if (deferred_.empty()) {
      (void)co_await wake_.wait(has_uploads_ ? scope_.deadline_after(renewal_due_ - scope_.loop().now())
                                             : scope_.until_stopped());
      if (requested_ == requested) (void)co_await wake_.wait(scope_.deadline_after(kDescriptorLinger));
    }
  }
}

// Reading the index first reveals storage that was emptied or replaced, and a restore by another cluster.
Task<Status> Descriptors::write_changes() {
  if (cluster_node_.empty()) {
    cluster_node_ = STROM_CO_TRY(
        co_await coordinator::read_node(coordinator_.store(), std::string(model::ClusterMarker::kNode)));
  }
  auto read = co_await read_archive(files_, scope_.loop(), path_of(kIndexFile),
                                    scope_.deadline_after(kDescriptorTimeout));
  if (read.code() == ErrorCode::kCorruptRecord) read = std::optional<Nodes>();
  std::optional<Nodes> index = STROM_CO_TRY(std::move(read));
  if (!compared_ || !index || cluster_of(*index) != cluster_of(identity()) ||
      coordinator_epoch_of(*index) > coordinator_.state().epoch.value) {
    compared_ = false;
    STROM_CO_TRY(co_await compare_with_files(std::move(index)));
    compared_ = true;
  }
  const coordinator::ReleaseGuard guard{files_, scope_.loop(), scope_.deadline_after(kDescriptorTimeout)};
  const auto permit = STROM_CO_TRY(co_await guard.check(coordinator_.state().epoch, Status()));
  const uint64_t switch_steps = coordinator_.switch_steps();
  std::set<Subject> batch = std::exchange(urgent_, {});
  for (size_t i = 0; i < kConcurrentDescriptors && !deferred_.empty(); ++i)
    batch.insert(deferred_.extract(deferred_.begin()));
  for (const Subject& subject : batch) deferred_.erase(subject);
  writing_ = batch;
  const Status written =
      co_await for_each_subject(scope_.loop(), std::vector(batch.begin(), batch.end()),
                                [&](Subject one) { return write_descriptor(permit, one); });
  writing_.clear();
  if (!written.ok()) urgent_.merge(batch);
  STROM_CO_TRY(written);
  index_changed_ |= has_uploads_ && scope_.loop().now() >= renewal_due_;
  Status indexed;
  if (std::exchange(index_changed_, false)) indexed = co_await write_index(permit, switch_steps);
  index_changed_ |= !indexed.ok();
  if (indexed.ok()) co_await delete_dropped(permit);
  co_return indexed;
}

Task<Status> Descriptors::compare_with_files(std::optional<Nodes> index) {
  const async::Deadline deadline = scope_.deadline_after(kDescriptorTimeout);
  const std::string cluster = cluster_of(identity());
  const auto marker = STROM_CO_TRY(co_await read_marker(files_, scope_.loop(), files_.root(), deadline));
  is_private_ = !marker && !index && !coordinator_.settings().options.is_set(option::kRemoteDataDir);
  if (marker != cluster) {
    co_return make_error(ErrorCode::kStorage, "{} lacks the marker of cluster {}; check that it is mounted",
                         files_.root(), cluster);
  }
  const coordinator::State& state = coordinator_.state();
  if (index && cluster_of(*index) == cluster) {
    if (coordinator_epoch_of(*index) > state.epoch.value)
      co_return outdated(fmt::format("coordinator epoch {}", coordinator_epoch_of(*index)));
    if (STROM_CO_TRY(counter_of(*index, node_paths::kTableIdCounter)) > state.next_table_id ||
        STROM_CO_TRY(counter_of(*index, node_paths::kPartitionIdCounter)) > state.next_partition_id)
      co_return outdated("later table or partition IDs");
    const auto version =
        STROM_CO_TRY(co_await coordinator_.store().get(std::string(node_paths::kIndexVersion)));
    int64_t known = 0;
    if (version) known = STROM_CO_TRY(model::decode_counter(version->data));
    if (STROM_CO_TRY(counter_of(*index, node_paths::kIndexVersion)) > known)
      co_return outdated("a later index of the tables");
  }
  stored_.clear();
  dropped_.clear();
  const std::string directory = async::join_path(files_.root(), kDescriptorDir);
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_.list(scope_.loop(), directory, deadline))) {
    const auto subject = Subject::parse_file_name(entry.name);
    if (!subject) continue;
    if (subject->id >= (subject->is_partition ? state.next_partition_id : state.next_table_id))
      co_return outdated("the descriptor " + entry.name);
    stored_.insert(*subject);
  }
  STROM_CO_TRY(co_await for_each_subject(scope_.loop(), std::vector(stored_.begin(), stored_.end()),
                                         [this](Subject one) { return check_not_newer(one); }));
  // The last coordinator may have stopped before it wrote a change. Only its ISRs change in a partition.
  for (const Subject& subject : live_subjects()) {
    if (!stored_.contains(subject)) {
      urgent_.insert(subject);
    } else if (!subject.is_partition || !coordinator_.settings().standalone) {
      deferred_.insert(subject);
    }
  }
  index_changed_ = true;
  co_return Status();
}

Task<Status> Descriptors::check_not_newer(Subject subject) {
  const auto file = co_await read_archive(files_, scope_.loop(), path_of(subject.file_name()),
                                          scope_.deadline_after(kDescriptorTimeout));
  if (!file.ok() && file.code() != ErrorCode::kCorruptRecord) co_return file.error();
  if (!file.ok() || !*file) co_return Status();
  if (subject.is_partition) {
    const bool is_later = has_later_bucket(**file, describe_partition(model::PartitionId(subject.id)));
    co_return is_later ? outdated("later leaders in " + subject.file_name()) : Status();
  }
  const coordinator::TableState* own = coordinator_.state().find_table(model::TableId(subject.id));
  if (own == nullptr) co_return Status();
  const auto described = model::TableRegistration::parse_json(data_of(**file, node_paths::table(own->path)));
  if (!described.ok() || described->created != own->registration.created) co_return Status();
  if (described->modified > own->registration.modified ||
      newest_schema(**file, own->path) > own->schema_id.value)
    co_return outdated(fmt::format("a later version of table {}", own->path));
  Nodes buckets;
  (void)add_buckets(own->buckets, own->id(), std::nullopt, buckets);
  if (has_later_bucket(**file, buckets))
    co_return outdated(fmt::format("later leaders of table {}", own->path));
  const auto committed = own->lake ? own->lake->commit_time : std::nullopt;
  if (committed && lake_commit_time(**file, own->id()) > *committed)
    co_return outdated(fmt::format("a later lake snapshot of table {}", own->path));
  co_return Status();
}

Nodes Descriptors::identity() const {
  return {{std::string(model::ClusterMarker::kNode), cluster_node_},
          {std::string(node_paths::kCoordinatorEpoch),
           model::encode_coordinator_epoch(coordinator_.state().epoch)}};
}

std::set<Subject> Descriptors::live_subjects() const {
  std::set<Subject> live;
  for (const auto& [id, path] : coordinator_.state().paths) live.insert({.id = id.value});
  for (const auto& [id, name] : coordinator_.state().partition_names)
    live.insert({.is_partition = true, .id = id.value});
  return live;
}

// A descriptor is deleted only once the index says that its table or partition was dropped.
Task<Status> Descriptors::write_index(fs::ReleasePermit permit, uint64_t switch_steps) {
  STROM_CHECK(compared_, "the index is replaced before it was compared with the metadata");
  has_uploads_ = false;
  const int64_t previous =
      STROM_CO_TRY(co_await reserve_range(coordinator_.store(), std::string(node_paths::kIndexVersion), 1));
  Nodes index = identity();
  for (const std::string_view path : {node_paths::kOriginalRoots, node_paths::kIdentities}) {
    std::string data = STROM_CO_TRY(co_await coordinator::read_node(coordinator_.store(), std::string(path)));
    if (!data.empty()) index[std::string(path)] = std::move(data);
  }
  // A replaced table counts as dropped only once the descriptors give its name to the next one.
  if (switch_steps % 2 == 1 || switch_steps != coordinator_.switch_steps()) {
    index_changed_ = true;
    co_return Status();
  }
  const coordinator::State& state = coordinator_.state();
  const Options& options = coordinator_.settings().options;
  const auto altered = options.altered(state.config.entries);
  index[std::string(kLocationsNode)] =
      fmt::to_string(fmt::join(written_locations(altered.ok() ? *altered : options, files_), "\n"));
  set_counter(index, node_paths::kIndexVersion, previous + 1);
  set_counter(index, node_paths::kTableIdCounter, state.next_table_id);
  set_counter(index, node_paths::kPartitionIdCounter, state.next_partition_id);
  for (const auto& [name, database] : state.databases) add_database(state, name, index);
  index[std::string(kViewsIndexedNode)] = "";
  for (const auto& [path, stored] : state.views) index[node_paths::view(path)] = stored.view.to_json();
  const std::set<Subject> live = live_subjects();
  indexed_ = live;
  indexed_next_table_ = state.next_table_id;
  for (const Subject& subject : live) index[fmt::format("{}/{}", kLiveNode, subject.file_name())] = "";
  STROM_CO_TRY(co_await files_.write(scope_.loop(), path_of(kIndexFile), encode_archive(index),
                                     scope_.deadline_after(kDescriptorTimeout)));
  dropped_.clear();
  std::ranges::set_difference(stored_, live, std::inserter(dropped_, dropped_.end()));
  std::erase_if(counter_watches_,
                [&](const auto& watch) { return dropped_.contains({.id = watch.first.value}); });
  co_return Status();
}

// A failure leaves the files complete, so it must not hold up the diskless buckets that wait for them.
Task<void> Descriptors::delete_dropped(fs::ReleasePermit permit) {
  const auto remove = [&](Subject subject) {
    return fs::release(permit, files_, scope_.loop(), path_of(subject.file_name()),
                       scope_.deadline_after(kDescriptorWait));
  };
  while (!dropped_.empty()) {
    const std::vector batch(dropped_.begin(),
                            std::ranges::next(dropped_.begin(), kConcurrentDescriptors, dropped_.end()));
    if (!(co_await for_each_subject(scope_.loop(), batch, remove)).ok()) co_return;
    for (const Subject& subject : batch) {
      stored_.erase(subject);
      dropped_.erase(subject);
    }
  }
}

Task<Status> Descriptors::write_descriptor(fs::ReleasePermit, Subject subject) {
  STROM_CHECK(compared_, "{} is replaced before it was compared with the metadata", subject.file_name());
  Nodes nodes = STROM_CO_TRY(co_await describe(subject));
  if (nodes.empty()) co_return Status();  // it was dropped
  nodes.merge(identity());
  stored_.insert(subject);
  dropped_.erase(subject);
  co_return co_await files_.write(scope_.loop(), path_of(subject.file_name()), encode_archive(nodes),
                                  scope_.deadline_after(kDescriptorTimeout));
}

Task<Result<Nodes>> Descriptors::describe(Subject subject) {
  if (subject.is_partition) co_return describe_partition(model::PartitionId(subject.id));
  co_return co_await describe_table(model::TableId(subject.id));
}

Task<Result<Nodes>> Descriptors::describe_table(model::TableId id) {
  const coordinator::TableState* table = coordinator_.state().find_table(id);
  if (table == nullptr) co_return Nodes();
  const model::TablePath path = table->path;
  std::vector<std::string> roots{node_paths::schemas(path), node_paths::lake_table(id)};
  for (const std::string& name : table->schema.auto_increment_columns()) {
    const int32_t column = table->schema.columns()[*table->schema.index_of(name)].id;
    roots.push_back(node_paths::auto_increment_counter(path, column));
    counter_watches_[id] =
        coordinator_.store().watch(roots.back(), [this, id] { mark({.id = id.value}, false); });
  }
  Nodes nodes = STROM_CO_TRY(co_await read_subtrees(coordinator_.store(), scope_.loop(), std::move(roots)));
  table = coordinator_.state().find_table(id);
  if (table == nullptr) co_return Nodes();
  if (newest_schema(nodes, path) < table->schema_id.value)
    co_return make_error(ErrorCode::kRequestTimeOut, "table {} is being altered or dropped", path);
  add_database(coordinator_.state(), path.database, nodes);
  model::TableRegistration registration = table->registration;
  std::vector<std::string> omitted = remove_secrets(registration.properties);
  std::ranges::move(remove_secrets(registration.custom_properties), std::back_inserter(omitted));
  if (!omitted.empty()) nodes[std::string(kOmittedNode)] = fmt::to_string(fmt::join(omitted, ", "));
  nodes[node_paths::table(path)] = registration.to_json();
  if (!table->is_partitioned()) {
    const model::TableAssignment assignment{add_buckets(table->buckets, id, std::nullopt, nodes)};
    nodes[node_paths::table_assignment(id)] = assignment.to_json();
  }
  co_return nodes;
}

Nodes Descriptors::describe_partition(model::PartitionId id) const {
  const coordinator::State& state = coordinator_.state();
  const auto name = state.partition_names.find(id);
  if (name == state.partition_names.end()) return {};
  for (const auto& [path, table] : state.tables) {
    const auto found = table.partitions.find(name->second);
    if (found == table.partitions.end() || found->second.registration.partition_id != id) continue;
    Nodes nodes{{node_paths::partition(path, found->first), found->second.registration.to_json()}};
    const model::PartitionAssignment assignment{table.id(),
                                                add_buckets(found->second.buckets, table.id(), id, nodes)};
    nodes[node_paths::partition_assignment(id)] = assignment.to_json();
    return nodes;
  }
  return {};
}

}  // namespace strom::server::backup
