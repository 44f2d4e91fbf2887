#include "backup_copy/identity.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/crc32c.h"
#include "base/object_stores.h"
#include "base/strings.h"
#include "model/node_paths.h"

namespace strom::backup_copy {

constexpr size_t kMaxRunSeries = 1000;

Identity::Identity(const std::string& cluster, const Nodes& nodes, std::string_view root) {
  for (const std::string_view line : split(data_of(nodes, model::node_paths::kIdentities), '\n')) {
    if (line.starts_with('@')) {
      original_lost_ms_ = parse_decimal(line.substr(1));
    } else if (const size_t space = line.find(' '); line.starts_with('#')) {
      runs_[parse_decimal(line.substr(1, space - 1)).value_or(0)] =
          parse_decimal(line.substr(space + 1)).value_or(0);
    } else if (!line.empty()) {
      names_.emplace_back(line);
    }
  }
  if (runs_.empty()) runs_[0] = 0;
  if (!names_.empty()) return;
  names_.push_back(cluster);
  // The restores of earlier releases recorded only that the cluster is a copy.
  if (!data_of(nodes, model::node_paths::kOriginalRoots).empty()) branch(root, model::Timestamp(0), false);
}

Identity::Identity(const Checkpoint& checkpoint)
    : Identity(checkpoint.cluster, checkpoint.nodes,
               checkpoint.roots.empty() ? "" : checkpoint.roots.front()) {
  captured_ms_ = checkpoint.time.value;
}

bool Identity::answers_to(std::string_view name) const { return contains(names_, name); }

bool Identity::descends_from(const Identity& other) const {
  const auto& [start, length] = *other.runs_.rbegin();
  const int64_t oldest = runs_.begin()->first;
  return (start < oldest && other.captured_ms_ <= oldest) ||
         length <= (runs_.contains(start) ? runs_.at(start) : 0);
}

std::string Identity::describe(const Identity& other) const {
  return fmt::format("{}cluster {}", answers_to(other.name()) ? "a clone or lost state of " : "",
                     other.name());
}

bool Identity::may_follow(const Checkpoint& newest) const {
  const Identity writer(newest);
  return owns(writer) ||
         (original_lost_ms_ && newest.time.value < *original_lost_ms_ && writer.name() == original());
}

void Identity::branch(std::string_view root, model::Timestamp now, bool is_heir) {
  const std::string origin = fmt::format("{} {}", canonical_uri(root), now.value);
  names_.insert(names_.begin(), fmt::format("{}/{:08x}", name(), crc32c(as_bytes(origin))));
  if (!is_heir) names_.resize(1);
  original_lost_ms_.reset();
}

void Identity::take_over(model::Timestamp now) {
  if (!answers_to(original())) names_.push_back(original());
  count_run(now, true);
  runs_.erase(runs_.begin(), std::prev(runs_.end()));
}

void Identity::count_run(model::Timestamp now, bool is_first) {
  const int64_t last = runs_.rbegin()->first;
  ++runs_[is_first ? std::max(now.value, last + 1) : last];
  // The first series stays, because all earlier ones count as own.
  if (runs_.size() > kMaxRunSeries) runs_.erase(std::next(runs_.begin()));
}

void Identity::store_in(Nodes& nodes) const {
  STROM_CHECK(!names_.empty(), "a cluster has no name");
  if (!name().contains('/') && runs_.rbegin()->second == 0) return;
  std::string& lines = nodes[std::string(model::node_paths::kIdentities)];
  lines = fmt::to_string(fmt::join(names_, "\n"));
  if (original_lost_ms_) lines += fmt::format("\n@{}", *original_lost_ms_);
  for (const auto& [start, length] : runs_) lines += fmt::format("\n#{} {}", start, length);
}

}  // namespace strom::backup_copy
