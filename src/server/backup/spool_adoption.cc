#include "server/backup/spool_adoption.h"

#include "base/contains.h"
#include "base/logging.h"
#include "base/strings.h"
#include "coordinator/restore_election.h"
#include "model/node_paths.h"
#include "model/server_registration.h"
#include "server/backup/restore_tables.h"
#include "server/backup/spool_file.h"

namespace strom::server::backup {

using async::Task;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

// An attempt fails when another server or a coordinator has changed the metadata first.
constexpr int kAdoptionAttempts = 100;

// Keeps the buckets of `next`. One that has moved returns to the spool's replicas, unless it has elected a
// leader. The other replicas become strays, which set their rows aside.
Status adopt_moves(Subject subject, model::TableId table, Nodes& restored, Nodes& next) {
  model::BucketAssignments buckets = STROM_TRY(assignment_in(next, subject));
  model::BucketAssignments spooled = STROM_TRY(assignment_in(restored, subject));
  const auto partition = subject.is_partition ? std::optional(model::PartitionId(subject.id)) : std::nullopt;
  for (auto& [id, replicas] : buckets) {
    const std::string node = node_paths::leader_and_isr({table, partition, id});
    if (spooled.contains(id) && spooled[id] != replicas) {
      auto state = STROM_TRY(model::LeaderAndIsr::parse_json(data_of(next, node)));
      const auto other = STROM_TRY(model::LeaderAndIsr::parse_json(data_of(restored, node)));
      // Each repetition of the restore has added the margin again.
      const int32_t ahead =
          (other.bucket_epoch.value - state.bucket_epoch.value % kEpochMargin) % kEpochMargin;
      if (coordinator::awaits_restore_election(state) && ahead > 0 && ahead < kEpochMargin / 2) {
        std::swap(replicas, spooled[id]);
        state.unclean = other.unclean;
        state.bucket_epoch = model::BucketEpoch(state.bucket_epoch.value + ahead);
      }
      std::erase_if(state.strays,
                    [&](auto one) { return contains(replicas, one) || contains(spooled[id], one); });
      std::ranges::copy_if(spooled[id], std::back_inserter(state.strays),
                           [&](auto one) { return !contains(replicas, one); });
      next[node] = state.to_json();
    }
    erase_subtree(restored, node_paths::bucket({table, partition, id}));
  }
  buckets.merge(spooled);  // A topic may have gained buckets.
  if (!buckets.empty()) set_assignment(next, subject, table, std::move(buckets));
  return {};
}

// One attempt. Each descriptor is one transaction, which also fences the active coordinator.
class Adoption {
 public:
  Adoption(const ClusterStorage& storage, const log::DataDirectories& directories,
           metastore::Metastore& store, metastore::Node epoch, Nodes nodes)
      : storage_(storage),
        directories_(directories),
        store_(store),
        epoch_(std::move(epoch)),
        nodes_(std::move(nodes)),
        names_(registration_nodes(nodes_)) {}

  // Returns false if it must be repeated.
  Task<Result<bool>> run(const Spool& spool);

 private:
  Result<bool> is_wanted(Subject subject, const std::string& name, const Nodes& file) const;
  Status check_no_local_log(Subject subject, const std::string& name) const;
  Task<Result<Nodes>> restored_nodes(Subject subject, std::string name, Nodes file) const;
  Status add(Subject subject, const std::string& name, Nodes restored, Nodes& next) const;
  Task<Result<bool>> commit(Nodes next);

  const ClusterStorage& storage_;
  const log::DataDirectories& directories_;
  metastore::Metastore& store_;
  metastore::Node epoch_;
  Nodes nodes_;
  std::map<Subject, std::string> names_;
};

Status Adoption::check_no_local_log(Subject subject, const std::string& name) const {
  for (const auto& directory : directories_.all()) {
    for (const auto& [table, bucket, path] : directory->found_buckets()) {
      const bool matches = subject.is_partition
                               ? bucket.partition == model::PartitionId(subject.id) &&
                                     node_paths::parse_partition(name) == table
                               : bucket.table.value == subject.id && node_paths::table(table.path) == name;
      if (!matches) continue;
      return make_error(ErrorCode::kLogStorage,
                        "the restore lacked {}, and its name or ID has been used again since. Move {} out of "
                        "the data directory to start without its rows",
                        table, async::parent_path(path));
    }
  }
  return {};
}

Result<bool> Adoption::is_wanted(Subject subject, const std::string& name, const Nodes& file) const {
  const auto known = names_.find(subject);
  if (known != names_.end() && known->second == name) {
    const bool has_moved =
        data_of(file, subject.assignment_node()) != data_of(nodes_, subject.assignment_node());
    if (subject.is_partition) return has_moved;
    const auto spooled = STROM_TRY(model::TableRegistration::parse_json(data_of(file, name)));
    const auto stored = STROM_TRY(model::TableRegistration::parse_json(data_of(nodes_, name)));
    const model::TablePath path = *node_paths::parse_table(name);
    if (spooled.created == stored.created) {
      return has_moved || std::pair(spooled.modified, newest_schema(file, path)) >
                              std::pair(stored.modified, newest_schema(nodes_, path));
    }
  }
  if (known == names_.end()) {
    if (subject.id < STROM_TRY(counter_of(nodes_, subject.counter_node()))) return false;  // It was dropped.
    // A table that was dropped during the outage yields its name, unless a server may have written to it.
    bool fits = data_of(nodes_, name).empty() || !nodes_.contains(node_paths::kInventory);
    if (subject.is_partition) {
      const auto partition = STROM_TRY(model::PartitionRegistration::parse_json(data_of(file, name)));
      const auto table = names_.find({.id = partition.table_id.value});
      fits &= table != names_.end() && name.starts_with(table->second + "/");
    }
    if (fits) return true;
  }
  STROM_TRY(check_no_local_log(subject, name));
  return false;
}

// Returns what a restore makes of this descriptor alone. No remote directory is searched: the restore would
// have reported the files of a table that it did not know.
Task<Result<Nodes>> Adoption::restored_nodes(Subject subject, std::string name, Nodes file) const {
  if (subject.is_partition) {
    const model::TablePath table = node_paths::parse_partition(name)->path;
    file[node_paths::table(table)] = data_of(nodes_, node_paths::table(table));
    file.merge(subtree(nodes_, node_paths::schemas(table)));
  } else if (names_.contains(subject)) {
    file.erase(node_paths::lake_table(model::TableId(subject.id)));
  }
  if (const auto omitted = file.extract(std::string(kOmittedNode)); omitted && !names_.contains(subject))
    log_warn("backup", "adopted table lacks its secret properties node={} keys={}", name, omitted.mapped());
  file[std::string(node_paths::kCoordinatorEpoch)] = as_text(epoch_.data);
  RestoreRequest request{};
  for (const std::string_view id : split(data_of(nodes_, node_paths::kRestore), ',')) {
    // A move must not bring back a server that `--servers` has left out.
    if (const auto server = parse_decimal(id); server && names_.contains(subject))
      request.servers.emplace_back(static_cast<int32_t>(*server));
  }
  const WalSurvey wal{};
  Findings findings;
  STROM_CO_TRY(
      co_await restore_tables(storage_.remote, storage_.runtime.loop(0), request, wal, file, findings));
  co_return file;
}

Status Adoption::add(Subject subject, const std::string& name, Nodes restored, Nodes& next) const {
  if (!names_.contains(subject)) {
    erase_subtree(next, name);
    set_counter(next, subject.counter_node(), subject.id + 1);
  } else if (subject.is_partition) {
    const auto stored = STROM_TRY(model::PartitionRegistration::parse_json(data_of(next, name)));
    STROM_TRY(adopt_moves(subject, stored.table_id, restored, next));
  } else {
    const auto stored = STROM_TRY(model::TableRegistration::parse_json(data_of(next, name)));
    const auto spooled = STROM_TRY(model::TableRegistration::parse_json(data_of(restored, name)));
    next[name] = STROM_TRY(merge_registrations(stored, spooled)).to_json();
    STROM_TRY(adopt_moves(subject, stored.table_id, restored, next));
  }
  next.merge(restored);
  return restore_features(next, cluster_of(next));
}

// Creating a node fails if the coordinator has used the name or the ID since the nodes were read.
Task<Result<bool>> Adoption::commit(Nodes next) {
  std::vector<Operation> writes{
      Operation::set(std::string(node_paths::kCoordinatorEpoch), epoch_.data, epoch_.version++),
      Operation::put(std::string(node_paths::kAdoption), epoch_.data)};
  for (auto node = nodes_.rbegin(); node != nodes_.rend(); ++node) {
    const std::string& path = node->first;
    if (!next.contains(path) && subtree(next, path).empty()) writes.push_back(Operation::remove(path));
  }
  for (const auto& [path, data] : next) {
    const auto known = nodes_.find(path);
    if (known == nodes_.end()) {
      writes.push_back(Operation::create(path, Buffer(data.begin(), data.end())));
    } else if (known->second != data) {
      writes.push_back(Operation::set(path, Buffer(data.begin(), data.end())));
    }
  }
  nodes_ = std::move(next);
  names_ = registration_nodes(nodes_);
  co_return STROM_CO_TRY(co_await store_.commit(std::move(writes))).committed();
}

Task<Result<bool>> Adoption::run(const Spool& spool) {
  for (const auto& [subject, file] : spool.descriptors) {
    const std::string name = registration_nodes(file).at(subject);
    if (!STROM_CO_TRY(is_wanted(subject, name, file))) continue;
    Nodes restored = STROM_CO_TRY(co_await restored_nodes(subject, name, file));
    Nodes next = nodes_;
    STROM_CO_TRY(add(subject, name, std::move(restored), next));
    if (next == nodes_) continue;
    if (!STROM_CO_TRY(co_await commit(std::move(next)))) co_return false;
    log_warn("backup", "adopted a table or partition that the restore lacked node={} id={}", name,
             subject.id);
  }
  co_return true;
}

}  // namespace

Task<Status> adopt_spool(const ClusterStorage& storage, const log::DataDirectories& directories,
                         metastore::Metastore& store, std::string cluster) {
  async::EventLoop& loop = storage.runtime.loop(0);
  const auto local = STROM_CO_TRY(fs::open_file_system(storage.runtime, "/"));
  const Spool spool = co_await read_spool(*local, loop, storage.data_dirs, std::move(cluster));
  if (spool.descriptors.empty()) co_return Status();
  for (int attempt = 0; attempt < kAdoptionAttempts; ++attempt) {
    auto epoch = STROM_CO_TRY(co_await store.get(std::string(node_paths::kCoordinatorEpoch)));
    if (!epoch) co_return Status();
    const auto current = STROM_CO_TRY(model::decode_coordinator_epoch(as_text(epoch->data)));
    if (!has_restore_between(spool.epoch, current.value)) co_return Status();
    Nodes nodes = STROM_CO_TRY(co_await read_store(store, loop));
    // The nodes are not read atomically, so they may show a part of another server's transaction.
    const auto after = STROM_CO_TRY(co_await store.get(std::string(node_paths::kCoordinatorEpoch)));
    if (!after || after->version != epoch->version) continue;
    Adoption adoption(storage, directories, store, *std::move(epoch), std::move(nodes));
    if (!STROM_CO_TRY(co_await adoption.run(spool))) continue;
    const auto remove = [&] { return write_spool(storage.runtime.disk(), storage.data_dirs, {}); };
    (void)co_await async::run_on(storage.runtime.pool(), loop, remove);  // A second adoption adds nothing.
    co_return Status();
  }
  co_return make_error(
      ErrorCode::kLogStorage,
      "failed to add the tables of {} to the metadata, which keeps changing; restart the server", kSpoolFile);
}

}  // namespace strom::server::backup
