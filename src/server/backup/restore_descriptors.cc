// Merges table descriptors into a checkpoint or an old copy of the metadata. Either may be the newer one.
// IDs are never reissued, so an ID below a source's counter that the source lacks was dropped. It may have
// been undropped since, so where the index and the base differ, the one with the later index version decides.
#include <algorithm>
#include <set>

#include "async/join.h"
#include "base/contains.h"
#include "coordinator/restore_election.h"
#include "model/garbage.h"
#include "model/node_paths.h"
#include "model/stored_view.h"
#include "model/table_options.h"
#include "server/access/secret_properties.h"
#include "server/backup/restore_tables.h"

namespace strom::server::backup {

using async::Task;
using model::TablePath;
using model::TableRegistration;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kConcurrentDescriptorReads = 32;

void copy_secrets(const model::Properties& from, model::Properties& to) {
  for (const auto& [key, value] : from) {
    if (is_secret_property(key, value) && !to.contains(key)) to.set(key, value);
  }
}

// DeleteRecords leaves a topic's modification time unchanged, so either source may have the later offsets.
Status copy_start_offsets(const model::Properties& from, model::Properties& to) {
  if (!from.contains(model::kStartOffsetsKey)) return {};
  const model::TableOptions source = STROM_TRY(model::TableOptions::parse(from));
  model::TableOptions target = STROM_TRY(model::TableOptions::parse(to));
  for (const auto& [bucket, offset] : source.topic.start_offsets) {
    if (offset > target.topic.start_offset(bucket)) target.topic.start_offsets[bucket] = offset;
  }
  to.set(model::kStartOffsetsKey, model::format_start_offsets(target.topic.start_offsets));
  return {};
}

class Merge {
 public:
  Merge(Nodes& nodes, Findings& findings) : nodes_(nodes), findings_(findings) {}

  Status read_base();
  Status apply_index(const Nodes& index);
  Status add(Subject subject, const Nodes& file);
  Status add_spool(const Spool& spool, const Nodes& index);
  Status finish(const Nodes& index);

 private:
  bool is_dropped_in_base(Subject subject) const {
    return !base_.contains(subject) && subject.id < next_[subject.is_partition ? 1 : 0] &&
           !live_later_.contains(subject);
  }
  // Makes `node` the place of `subject`. Returns false if a later table or partition has its name.
  bool claim_name(Subject subject, const std::string& node);
  Status add_table(Subject subject, const Nodes& file);
  Status add_partition(Subject subject, const Nodes& file);
  Status add_buckets(Subject subject, model::TableId table, const Nodes& file);
  Status raise_counter(std::string_view path, int64_t least);

  Nodes& nodes_;
  Findings& findings_;
  std::array<int64_t, 2> next_{};        // the base's table and partition counters
  std::map<Subject, std::string> base_;  // with the path of its node
  std::map<std::string, Subject> names_;
  std::set<Subject> live_later_;  // in an index that is newer than the base
  std::set<Subject> described_;
  std::set<std::string> confirmed_isrs_;
  int32_t epoch_ = -1;
};

// Returns where a node of a successor is after its switch, and any other node unchanged.
std::string public_node(const std::string& node) {
  if (const auto table = node_paths::parse_table(node)) return node_paths::table(model::public_path(*table));
  const auto partition = node_paths::parse_partition(node);
  return partition ? node_paths::partition(model::public_path(partition->path), partition->partition.value())
                   : node;
}

Status Merge::read_base() {
  next_[0] = STROM_TRY(counter_of(nodes_, node_paths::kTableIdCounter));
  next_[1] = STROM_TRY(counter_of(nodes_, node_paths::kPartitionIdCounter));
  epoch_ = coordinator_epoch_of(nodes_);
  for (const auto& [path, table] : STROM_TRY(tables_in(nodes_))) {
    base_[{.id = table.table_id.value}] = node_paths::table(path);
    for (const auto& [name, partition] : STROM_TRY(partitions_in(nodes_, path)))
      base_[{.is_partition = true, .id = partition.partition_id.value}] = node_paths::partition(path, name);
  }
  for (const auto& [subject, node] : base_) names_[node] = subject;
  return {};
}

Status Merge::raise_counter(std::string_view path, int64_t least) {
  if (STROM_TRY(counter_of(nodes_, path)) < least) set_counter(nodes_, path, least);
  return {};
}

Status Merge::apply_index(const Nodes& index) {
  const int64_t index_version = STROM_TRY(counter_of(index, node_paths::kIndexVersion));
  const int64_t base_version = STROM_TRY(counter_of(nodes_, node_paths::kIndexVersion));
  for (const auto& [node, data] : subtree(index, std::string(kLiveNode))) {
    const auto subject = Subject::parse_file_name(std::string_view(node).substr(node.rfind('/') + 1));
    if (subject && index_version > base_version) live_later_.insert(*subject);
  }
  for (const auto& [subject, node] : base_) {
    if (index_version < base_version || subject.id >= STROM_TRY(counter_of(index, subject.counter_node())) ||
        index.contains(fmt::format("{}/{}", kLiveNode, subject.file_name())))
      continue;
    erase_subtree(nodes_, node);
    names_.erase(node);
  }
  for (const std::string_view counter :
       {node_paths::kTableIdCounter, node_paths::kPartitionIdCounter, node_paths::kIndexVersion})
    STROM_TRY(raise_counter(counter, STROM_TRY(counter_of(index, counter))));
  // The source with the higher version has the views. Of equal ones, either may be ahead, so both count.
  Nodes indexed = subtree(index, std::string(node_paths::kDatabases));
  const auto is_view = [](const auto& node) { return node_paths::parse_view(node.first).has_value(); };
  if (index_version > base_version && index.contains(kViewsIndexedNode)) std::erase_if(nodes_, is_view);
  if (index_version < base_version) std::erase_if(indexed, is_view);
  nodes_.merge(indexed);
  epoch_ = std::max(epoch_, coordinator_epoch_of(index));
  return {};
}

bool Merge::claim_name(Subject subject, const std::string& node) {
  const auto holder = names_.find(node);
  if (holder != names_.end() && holder->second.id > subject.id) return false;
  if (holder != names_.end() && holder->second.id < subject.id) {
    erase_subtree(nodes_, node);
    // A successor's partitions can be older than those of the table that it has replaced.
    const std::string below = node + "/";
    for (auto at = names_.lower_bound(below); at != names_.end() && at->first.starts_with(below);)
      at = names_.erase(at);
  }
  names_[node] = subject;
  return true;
}

Status Merge::add(Subject subject, const Nodes& file) {
  described_.insert(subject);
  epoch_ = std::max(epoch_, coordinator_epoch_of(file));
  STROM_TRY(raise_counter(subject.counter_node(), subject.id + 1));
  if (is_dropped_in_base(subject)) return {};
  if (const auto known = base_.find(subject); known != base_.end() && !file.contains(known->second)) {
    const auto is_known = [&](const auto& node) { return public_node(node.first) == known->second; };
    if (std::ranges::any_of(file, is_known)) return {};  // The descriptor is from before a switch.
    if (file.contains(public_node(known->second))) {     // The base is.
      erase_subtree(nodes_, known->second);
      return subject.is_partition ? add_partition(subject, file) : add_table(subject, file);
    }
    // A cluster that ran on older metadata has issued the ID again.
    findings_.damage.push_back(fmt::format("the descriptor {} is not of {}, which has the same ID",
                                           subject.file_name(), known->second));
    return {};
  }
  return subject.is_partition ? add_partition(subject, file) : add_table(subject, file);
}

Status Merge::add_table(Subject subject, const Nodes& file) {
  const Tables tables = STROM_TRY(tables_in(file));
  if (tables.size() != 1 || tables.begin()->second.table_id.value != subject.id)
    return make_error(ErrorCode::kCorruptRecord, "it does not describe table ID {}", subject.id);
  const TablePath& path = tables.begin()->first;
  TableRegistration table = tables.begin()->second;
  const std::string node = node_paths::table(path);
  if (!claim_name(subject, node)) return {};
  nodes_.try_emplace(node_paths::database(path.database), data_of(file, node_paths::database(path.database)));
  if (const std::string_view known = data_of(nodes_, node); !known.empty()) {
    const TableRegistration base = STROM_TRY(TableRegistration::parse_json(known));
    table = STROM_TRY(merge_registrations(base, std::move(table)));
  } else if (const std::string_view omitted = data_of(file, kOmittedNode); !omitted.empty()) {
    findings_.warnings.push_back(fmt::format(
        "table {} lacks the secret properties {}; set them with `strom table alter`", path, omitted));
  }
  nodes_[node] = table.to_json();
  // The base may have only the reservation of a table that was restored from a copy.
  nodes_.erase(
      node_paths::garbage(model::garbage_name(model::TableGarbage{table.table_id, std::nullopt, {}})));
  nodes_.merge(subtree(file, node_paths::schemas(path)));
  for (const auto& [counter, data] : subtree(file, node_paths::auto_increment_counters(path)))
    STROM_TRY(raise_counter(counter, STROM_TRY(counter_of(file, counter))));
  const std::string lake = node_paths::lake_table(table.table_id);
  if (file.contains(lake) &&
      lake_commit_time(file, table.table_id) >= lake_commit_time(nodes_, table.table_id))
    nodes_[lake] = data_of(file, lake);
  return table.is_partitioned() ? Status() : add_buckets(subject, table.table_id, file);
}

Status Merge::add_partition(Subject subject, const Nodes& file) {
  for (const auto& [node, data] : subtree(file, std::string(node_paths::kDatabases))) {
    const auto path = node_paths::parse_partition(node);
    const auto partition = STROM_TRY(model::PartitionRegistration::parse_json(data));
    if (!path || partition.partition_id.value != subject.id) break;
    // The descriptor of a successor's table may have followed a switch earlier than this one.
    for (const TablePath& name : {model::public_path(path->path), path->path}) {
      const auto table = names_.find(node_paths::table(name));
      if (table == names_.end() || table->second.id != partition.table_id.value) continue;
      const std::string own = name == path->path ? node : public_node(node);
      if (!claim_name(subject, own)) return {};
      nodes_[own] = data;
      return add_buckets(subject, partition.table_id, file);
    }
    return {};
  }
  return make_error(ErrorCode::kCorruptRecord, "it does not describe partition ID {}", subject.id);
}

// If the base has the later state of a bucket, either set of replicas may hold its rows.
Status Merge::add_buckets(Subject subject, model::TableId table, const Nodes& file) {
  model::BucketAssignments base = STROM_TRY(assignment_in(nodes_, subject));
  model::BucketAssignments buckets = STROM_TRY(assignment_in(file, subject));
  const auto partition = subject.is_partition ? std::optional(model::PartitionId(subject.id)) : std::nullopt;
  for (auto& [id, replicas] : buckets) {
    const std::string node = node_paths::leader_and_isr({table, partition, id});
    const auto described = STROM_TRY(model::LeaderAndIsr::parse_json(data_of(file, node)));
    const auto known = model::LeaderAndIsr::parse_json(data_of(nodes_, node));
    // Restarts raise the epochs of old metadata, but not its tails. Those of replicated buckets are empty.
    const auto age = [](const model::LeaderAndIsr& state) {
      return std::tuple(state.wal.last_epoch(), state.wal.consolidated, state.bucket_epoch);
    };
    if (!known.ok() || age(*known) <= age(described)) {
      nodes_[node] = data_of(file, node);
      confirmed_isrs_.insert(node);
      continue;
    }
    // No leader has been elected since an earlier restore, whose choice of candidates therefore holds.
    if (coordinator::awaits_restore_election(*known)) {
      replicas = base[id];
      confirmed_isrs_.insert(node);
      continue;
    }
    for (const model::ServerId server : base[id]) {
      if (!contains(replicas, server)) replicas.push_back(server);
    }
  }
  buckets.merge(base);  // A topic may have gained buckets since its descriptor was written.
  set_assignment(nodes_, subject, table, std::move(buckets));
  return {};
}

Status Merge::finish(const Nodes& index) {
  for (const auto& [node, data] : subtree(index, std::string(kLiveNode))) {
    const auto subject = Subject::parse_file_name(std::string_view(node).substr(node.rfind('/') + 1));
    if (subject && !described_.contains(*subject) && !base_.contains(*subject) &&
        !is_dropped_in_base(*subject))
      findings_.damage.push_back(fmt::format("the descriptor {} is missing", subject->file_name()));
  }
  for (auto& [node, data] : nodes_) {
    if (!node.starts_with("/tabletservers/") || !node.ends_with("/leader_isr") ||
        confirmed_isrs_.contains(node))
      continue;
    auto state = STROM_TRY(model::LeaderAndIsr::parse_json(data));
    state.isr.clear();
    state.eligible.clear();
    state.unclean.clear();
    data = state.to_json();
  }
  nodes_[std::string(node_paths::kCoordinatorEpoch)] = fmt::to_string(std::max(epoch_, 0));
  return {};
}

// A file that is corrupt or of another cluster is a finding, and counts as absent.
Task<Result<Nodes>> read_descriptor(fs::FileSystem& files, async::EventLoop& loop, std::string path,
                                    std::string cluster, Findings& findings) {
  auto file = co_await read_archive(files, loop, path);
  if (file.code() == ErrorCode::kCorruptRecord) {
    findings.damage.push_back(file.error().message);
    co_return Nodes();
  }
  Nodes nodes = STROM_CO_TRY(std::move(file)).value_or(Nodes());
  if (nodes.empty() || cluster_of(nodes) == cluster) co_return nodes;
  findings.damage.push_back(
      fmt::format("{} belongs to cluster {}, expected {}", path, cluster_of(nodes), cluster));
  co_return Nodes();
}

Result<bool> is_live_in(const Nodes& index, Subject subject) {
  return subject.id >= STROM_TRY(counter_of(index, subject.counter_node())) ||
         index.contains(fmt::format("{}/{}", kLiveNode, subject.file_name()));
}

Status Merge::add_spool(const Spool& spool, const Nodes& index) {
  if (spool.epoch < coordinator_epoch_of(index)) return {};  // A later coordinator has reached the store.
  const std::map<Subject, std::string> known = registration_nodes(nodes_);
  for (const auto& [subject, file] : spool.descriptors) {
    // A server on outdated metadata may have issued the ID again.
    if (known.contains(subject) && !file.contains(known.at(subject)) &&
        !file.contains(public_node(known.at(subject))))
      continue;
    if (STROM_TRY(is_live_in(index, subject))) STROM_TRY(add(subject, file));
  }
  return {};
}

}  // namespace

Result<TableRegistration> merge_registrations(const TableRegistration& base, TableRegistration described) {
  copy_secrets(base.properties, described.properties);
  copy_secrets(base.custom_properties, described.custom_properties);
  STROM_TRY(copy_start_offsets(base.properties, described.properties));
  return base.modified > described.modified ? base : described;
}

Task<Result<bool>> merge_descriptors(fs::FileSystem& files, async::EventLoop& loop, std::string root,
                                     const Spool& spool, Nodes& nodes, Findings& findings) {
  const std::string directory = async::join_path(root, kDescriptorDir);
  const auto read = [&, cluster = cluster_of(nodes)](std::string_view name) {
    return read_descriptor(files, loop, async::join_path(directory, name), cluster, findings);
  };
  const Nodes index = STROM_CO_TRY(co_await read(kIndexFile));
  std::vector<Subject> subjects;
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files.list(loop, directory))) {
    const auto subject = Subject::parse_file_name(entry.name);
    if (subject && STROM_CO_TRY(is_live_in(index, *subject))) subjects.push_back(*subject);
  }
  std::ranges::sort(subjects);  // tables come before their partitions
  auto descriptors = co_await async::for_each(loop, subjects, kConcurrentDescriptorReads,
                                              [&](Subject subject) { return read(subject.file_name()); });
  Merge merge(nodes, findings);
  STROM_CO_TRY(merge.read_base());
  STROM_CO_TRY(merge.apply_index(index));
  for (size_t i = 0; i < subjects.size(); ++i) {
    const Nodes file = STROM_CO_TRY(std::move(descriptors[i]));
    const Status added = file.empty() ? Status() : merge.add(subjects[i], file);
    if (added.ok()) continue;
    co_return make_error(ErrorCode::kCorruptRecord, "{}/{} is invalid: {}", directory,
                         subjects[i].file_name(), added.error().message);
  }
  STROM_CO_TRY(merge.add_spool(spool, index));
  STROM_CO_TRY(merge.finish(index));
  co_return !index.empty() || !subjects.empty() || !spool.descriptors.empty();
}

}  // namespace strom::server::backup
