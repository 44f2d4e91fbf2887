#include "model/node_table.h"

#include <algorithm>
#include <array>

#include "base/strings.h"
#include "model/node_paths.h"

namespace strom::model {
namespace {

constexpr std::string_view kAnyTableNode = "/metadata/databases/*/tables/*";

template <class Fate>
std::vector<std::string> roots_with(Fate NodeKind::* column, Fate fate) {
  std::vector<std::string> roots;
  for (const NodeKind& kind : node_kinds()) {
    if (kind.*column == fate && !kind.path.contains('*')) roots.emplace_back(kind.path);
  }
  return roots;
}

}  // namespace

namespace node_paths {
namespace {

using enum InBackup;
using enum InRestore;
using enum InDrop;

constexpr auto kNodeKinds = std::to_array<NodeKind>({
    {kDatabases, 1, kFollowed, kKept, kUnrelated},
    {"/metadata/databases/*/views", 1, kFollowed, kKept, kUnrelated},
    {kAnyTableNode, 0, kFollowed, kKept, kRewritten},
    {"/metadata/databases/*/tables/*/partitions", 1, kFollowed, kKept, kRewritten},
    {"/metadata/databases/*/tables/*/schemas", 1, kFollowed, kKept, kMoved},
    {"/metadata/databases/*/tables/*/auto_inc", 1, kRead, kKept, kMoved},
    {kTableAssignments, 1, kFollowed, kRebuilt, kRetained},
    {kPartitionAssignments, 1, kFollowed, kRebuilt, kRetained},
    {"/tabletservers/tables/*/laketable", 0, kFollowed, kRebuilt, kRetained},
    {"/tabletservers/*/*/buckets/*/leader_isr", 0, kFollowed, kRebuilt, kRetained},
    {"/tabletservers/*/*/buckets/*/remote_logs", 0, kFollowed, kRebuilt, kRetained},
    {"/tabletservers/*/*/buckets/*/snapshots", 1, kFollowed, kRebuilt, kRetained},
    {"/tabletservers/*/*/buckets/*/snapshot_seqid", 0, kFollowed, kRebuilt, kRetained},
    {"/tabletservers/*/*/buckets/*/strom_restored_end/pending", 0, kFollowed, kRebuilt, kRetained},
    {kDroppedTables, 4, kFollowed, kSameCluster, kRetained},
    {kReplacements, 3, kFollowed, kSameCluster, kRetained},
    {kReplacementCounter, 0, kFollowed, kKept, kUnrelated},
    {kGarbage, 1, kFollowed, kSameCluster, kUnrelated},
    {kTableIdCounter, 0, kFollowed, kKept, kUnrelated},
    {kPartitionIdCounter, 0, kFollowed, kKept, kUnrelated},

    {kWriterIdCounter, 0, kRead, kKept, kUnrelated},
    {kProducerIdCounter, 0, kRead, kKept, kUnrelated},
    {kTabletServerIdCounter, 0, kRead, kKept, kUnrelated},
    {kCoordinatorEpoch, 0, kRead, kKept, kUnrelated},
    {kDynamicConfig, 0, kRead, kKept, kUnrelated},
    {kConfigChanges, 1, kRead, kKept, kUnrelated},
    {kAcls, 2, kRead, kKept, kUnrelated},
    {kAclChanges, 1, kRead, kKept, kUnrelated},
    {kOwnAcls, 2, kRead, kKept, kUnrelated},
    {kUsers, 1, kRead, kKept, kUnrelated},
    {kAccessChanges, 0, kRead, kKept, kUnrelated},
    {kProducers, 1, kRead, kKept, kUnrelated},
    {kClusterId, 0, kRead, kKept, kUnrelated},
    {kCommits, 1, kRead, kKept, kUnrelated},
    {kFeatures, 1, kRead, kKept, kUnrelated},
    {kPipelines, 1, kRead, kKept, kUnrelated},
    {kPipelineCheckpoints, 1, kRead, kKept, kUnrelated},
    {kPipelineCounter, 0, kRead, kKept, kUnrelated},
    {kPromotions, 2, kRead, kKept, kUnrelated},
    {kRegistryHead, 0, kRead, kKept, kUnrelated},
    {kRegistrySchemas, 1, kRead, kKept, kUnrelated},
    {kRegistrySubjects, 1, kRead, kKept, kUnrelated},
    {kIndexVersion, 0, kRead, kKept, kUnrelated},
    {kBackupHold, 0, kOmitted, kKept, kUnrelated},
    {kZooKeeper, 1, kOmitted, kKept, kUnrelated},
    {kKvSnapshotLeases, 1, kRead, kSameCluster, kUnrelated},
    {kServerTags, 0, kRead, kSameCluster, kUnrelated},
    {kWalFloors, 1, kRead, kSameCluster, kUnrelated},
    {kStoreGeneration, 0, kRead, kSameCluster, kUnrelated},
    {kBackupProgress, 0, kRead, kSameCluster, kUnrelated},
    {kRecoveryPoints, 1, kRead, kSameCluster, kUnrelated},
    {kOriginalRoots, 0, kRead, kSameCluster, kUnrelated},
    {kIdentities, 0, kRead, kSameCluster, kUnrelated},
    {kRemoteRoots, 1, kRead, kInPlace, kUnrelated},
    {kS3Endpoints, 1, kRead, kInPlace, kUnrelated},
    {kLastCopy, 0, kRead, kInPlace, kUnrelated},
    {kKnownServers, 0, kRead, kRemoved, kUnrelated},
    {kRebalance, 0, kRead, kRemoved, kUnrelated},
    {kWriteRefusal, 0, kRead, kRemoved, kUnrelated},
    {kRestoring, 0, kRead, kRemoved, kUnrelated},
    {kRestore, 0, kRead, kRemoved, kUnrelated},
    {kRestoredGroups, 1, kRead, kRemoved, kUnrelated},
    {kRestoredProducers, 1, kRead, kRemoved, kUnrelated},
    {kAdoption, 0, kRead, kRemoved, kUnrelated},
    {kCoordinatorIds, 1, kOmitted, kRemoved, kUnrelated},
    {kCoordinatorElection, 1, kOmitted, kRemoved, kUnrelated},
    {kActiveCoordinator, 0, kOmitted, kRemoved, kUnrelated},
    {kCoordinatorProbes, 1, kOmitted, kRemoved, kUnrelated},
    {kTabletServerIds, 1, kOmitted, kRemoved, kUnrelated},
    {kServerClaims, 1, kOmitted, kRemoved, kUnrelated},
    {kInventory, 2, kOmitted, kRemoved, kUnrelated},
});

}  // namespace
}  // namespace node_paths

std::span<const NodeKind> node_kinds() { return node_paths::kNodeKinds; }

bool is_listed_node(std::string_view path) {
  const std::vector<std::string_view> names = split(path, '/', /*blanks=*/"");
  const auto fits = [](std::string_view name, std::string_view wanted) {
    return wanted == "*" || name == wanted;
  };
  return std::ranges::any_of(node_kinds(), [&](const NodeKind& kind) {
    const std::vector<std::string_view> pattern = split(kind.path, '/', /*blanks=*/"");
    const auto [name, wanted] = std::ranges::mismatch(names, pattern, fits);
    return names.end() - name <= (wanted == pattern.end() ? kind.levels : 0);
  });
}

std::vector<std::string> node_roots(InBackup fate) { return roots_with(&NodeKind::backup, fate); }
std::vector<std::string> node_roots(InRestore fate) { return roots_with(&NodeKind::restore, fate); }

std::vector<std::string> table_children(InDrop fate) {
  std::vector<std::string> names;
  for (const NodeKind& kind : node_kinds()) {
    if (kind.drop == fate && kind.path.starts_with(kAnyTableNode) && kind.path != kAnyTableNode)
      names.emplace_back(kind.path.substr(kAnyTableNode.size()));
  }
  return names;
}

}  // namespace strom::model
