#include "vault/identity.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/crc32c.h"
#include "base/object_stores.h"
#include "base/strings.h"
#include "model/node_paths.h"

namespace strom::vault {

Identity::Identity(const std::string& cluster, const Nodes& nodes, std::string_view root) {
  for (const std::string_view line : split(data_of(nodes, model::node_paths::kIdentities), '\n')) {
    if (line.starts_with('@')) {
      original_lost_ms_ = parse_decimal(line.substr(1));
    } else if (!line.empty()) {
      names_.emplace_back(line);
    }
  }
  if (!names_.empty()) return;
  names_.push_back(cluster);
  // The restores of earlier releases recorded only that the cluster is a copy.
  if (!data_of(nodes, model::node_paths::kOriginalRoots).empty()) branch(root, model::Timestamp(0), false);
}

Identity::Identity(const Checkpoint& checkpoint)
    : Identity(checkpoint.cluster, checkpoint.nodes,
               checkpoint.roots.empty() ? "" : checkpoint.roots.front()) {}

bool Identity::answers_to(std::string_view name) const { return contains(names_, name); }

bool Identity::may_follow(const Checkpoint& newest) const {
  return owns(newest) || (original_lost_ms_ && newest.time.value < *original_lost_ms_ &&
                          Identity(newest).name() == original());
}

void Identity::branch(std::string_view root, model::Timestamp now, bool is_heir) {
  const std::string origin = fmt::format("{} {}", canonical_uri(root), now.value);
  names_.insert(names_.begin(), fmt::format("{}/{:08x}", name(), crc32c(as_bytes(origin))));
  if (!is_heir) names_.resize(1);
  original_lost_ms_.reset();
}

void Identity::take_over() {
  if (!answers_to(original())) names_.push_back(original());
}

void Identity::store_in(Nodes& nodes) const {
  STROM_CHECK(!names_.empty(), "a cluster has no name");
  if (!name().contains('/')) return;
  std::string& lines = nodes[std::string(model::node_paths::kIdentities)];
  lines = fmt::to_string(fmt::join(names_, "\n"));
  if (original_lost_ms_) lines += fmt::format("\n@{}", *original_lost_ms_);
}

}  // namespace strom::vault
