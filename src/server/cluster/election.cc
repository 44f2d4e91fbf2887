#include "server/cluster/election.h"

#include <algorithm>
#include <cstdlib>

#include "model/node_paths.h"

namespace strom::server {

using async::Task;
using metastore::Operation;

namespace {

constexpr size_t kDigits = 10;

// "0000000007" for "_c_ID-latch-0000000007".
std::string_view number_of(std::string_view name) {
  return name.substr(name.size() - std::min(name.size(), kDigits));
}

std::string path_of(const std::string& name) {
  return fmt::format("{}/{}", model::node_paths::kCoordinatorElection, name);
}

}  // namespace

Election::Election(async::EventLoop& loop, metastore::Metastore& store, std::string id)
    : store_(store), id_(std::move(id)), changed_(loop) {}

Task<Result<Election::Queue>> Election::look() {
  Queue queue{STROM_CO_TRY(co_await store_.children(std::string(model::node_paths::kCoordinatorElection))),
              {}};
  std::ranges::sort(queue.names, {},
                    [](const std::string& name) { return std::pair(number_of(name), name); });
  const auto own =
      std::ranges::find_if(queue.names, [this](const std::string& name) { return name.contains(id_); });
  if (own != queue.names.end()) queue.own_place = own - queue.names.begin();
  co_return queue;
}

Task<Status> Election::leave() {
  const Queue queue = STROM_CO_TRY(co_await look());
  if (!queue.own_place) co_return Status();
  STROM_CO_TRY(co_await store_.commit({Operation::remove(path_of(queue.names[*queue.own_place]))}));
  co_return Status();
}

Task<Status> Election::win(async::StopSource& stop, std::function<void()> waits) {
  const Queue before = STROM_CO_TRY(co_await look());
  const int64_t last =
      before.names.empty() ? -1 : std::atoll(std::string(number_of(before.names.back())).c_str());
  const std::string name = fmt::format("_c_{}-latch-{:0{}}", id_, last + 1, kDigits);
  STROM_CO_TRY(
      co_await store_.commit({Operation::create_ephemeral(path_of(name), Buffer(id_.begin(), id_.end()))}));
  while (!stop.stop_requested()) {
    const Queue queue = STROM_CO_TRY(co_await look());
    if (!queue.own_place) break;
    if (*queue.own_place == 0) co_return Status();
    waits();
    // Only the one before is watched, so that the end of the first wakes one, not all.
    const std::string next = path_of(queue.names[*queue.own_place - 1]);
    bool changed = false;
    const auto wake = [this, &changed] {
      changed = true;
      changed_.notify_all();
    };
    const auto watch = store_.watch(next, wake);
    // The own place may belong to an earlier session that the store has yet to end.
    const auto own_watch = store_.watch(path_of(name), wake);
    if (!STROM_CO_TRY(co_await store_.get(path_of(name)))) break;
    if (!STROM_CO_TRY(co_await store_.get(next))) continue;
    while (!changed && !stop.stop_requested()) co_await changed_.wait(async::Deadline::until_stopped(stop));
  }
  co_return make_error(ErrorCode::kNotCoordinatorLeader, "this coordinator has left the election");
}

}  // namespace strom::server
