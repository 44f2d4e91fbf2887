#include "server/stall/leadership_check.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"

namespace strom::server {

using async::Task;

namespace {

// Every server checks while no coordinator is active, and must not overload the metadata store then.
constexpr size_t kSampledLeaders = 16;

auto replaceable_terms(const TabletShard& shard) {
  std::vector<std::pair<model::TableBucket, model::LeaderEpoch>> terms;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (replica->is_leader() && (replica->is_diskless() || replica->replicas().size() > 1))
      terms.emplace_back(bucket, replica->leader_epoch());
  }
  std::ranges::sort(terms);
  return terms;
}

}  // namespace

Task<void> LeadershipCheck::check(size_t shard) {
  std::vector<Term> terms = co_await home_.tablet(shard, replaceable_terms, std::vector<Term>());
  Progress& progress = shards_[shard];
  if (!std::exchange(progress.checks_all, false)) {
    std::vector<Term> sample(std::min(terms.size(), kSampledLeaders / shards_.size() + 1));
    for (Term& term : sample) term = terms[progress.next++ % terms.size()];
    if (!co_await step_down_if_deposed(shard, std::move(sample))) co_return;
  }
  co_await step_down_if_deposed(shard, std::move(terms));
}

Task<bool> LeadershipCheck::step_down_if_deposed(size_t shard, std::vector<Term> terms) {
  std::erase_if(terms, [this](const Term& term) {
    return successors_.contains(term.first) && successors_.at(term.first) > term.second;
  });
  if (terms.empty() || !store_.connected()) co_return false;
  std::vector<std::string> paths;
  paths.reserve(terms.size());
  for (const Term& term : terms) paths.push_back(model::node_paths::leader_and_isr(term.first));
  const auto nodes = co_await coordinator::read_nodes(store_, home_.loop(), std::move(paths));
  if (!nodes.ok()) co_return false;  // The next check retries.
  std::vector<Term> lost;
  for (size_t i = 0; i < terms.size(); ++i) {
    const auto state = model::LeaderAndIsr::parse_json((*nodes)[i]);
    if (!state.ok() || state->leader_epoch <= terms[i].second) continue;
    if (state->leader == model::kNoServer || state->leader == home_.facts().server) continue;
    lost.emplace_back(terms[i].first, state->leader_epoch);
    successors_[terms[i].first] = state->leader_epoch;
  }
  if (lost.empty()) co_return false;
  log_warn("server", "stepping down, the metadata store names other leaders buckets={} first={}", lost.size(),
           lost.front().first);
  for (Progress& progress : shards_) progress.checks_all = true;
  const auto step_down = [lost = std::move(lost)](TabletShard& tablet) {
    for (const auto& [bucket, epoch] : lost) tablet.replicas.step_down(bucket, epoch);
    return true;
  };
  co_return co_await home_.tablet(shard, step_down, false);
}

bool LeadershipCheck::has_stale_metadata() {
  std::erase_if(successors_, [this](const auto& successor) {
    const BucketMetadata* cached = home_.metadata().find_bucket(successor.first);
    return cached == nullptr || cached->leader_epoch >= successor.second;
  });
  return !successors_.empty();
}

}  // namespace strom::server
