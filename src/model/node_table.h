// The table of all metadata nodes, with the fate of each in a backup, a restore and a drop. A new node needs
// a row in node_table.cc, which tools/check and the simulator enforce. Pure; any thread. Format:
// docs/formats/nodes.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace strom::model {

enum class InBackup : uint8_t {
  kRead,      // Each checkpoint reads it from the store.
  kFollowed,  // Only the coordinator's events write it, so checkpoints follow those.
  kOmitted,
};

enum class InRestore : uint8_t {
  kKept,
  kSameCluster,  // A new cluster from a backup copy starts without it.
  kInPlace,      // So does a cluster that is restored from copied storage.
  kRebuilt,      // The restore derives it from its old value and the files.
  kRemoved,
};

enum class InDrop : uint8_t {
  kUnrelated,  // It belongs to no table.
  kMoved,      // Its children move to the dropped table's entry, and back in an undrop.
  kRewritten,  // It moves too, but is written from the coordinator's state.
  kRetained,   // It stays until the dropped table's data expires.
};

struct NodeKind {
  std::string_view path;  // A `*` stands for one name.
  int levels;             // The row covers this many levels of nodes below it.
  InBackup backup;
  InRestore restore;
  InDrop drop;
};

std::span<const NodeKind> node_kinds();

// Returns whether a row covers the node, or the node is a parent of one.
bool is_listed_node(std::string_view path);

// These return the paths without a `*` that have the fate. It applies to their whole subtrees.
std::vector<std::string> node_roots(InBackup fate);
std::vector<std::string> node_roots(InRestore fate);
// Returns the children of a table's node that have the fate, each with its leading slash.
std::vector<std::string> table_children(InDrop fate);

}  // namespace strom::model
