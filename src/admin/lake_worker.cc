#include "admin/lake_worker.h"

namespace strom::admin {

std::string missing_lake_worker(const client::LakeStatus& status, const client::LakeTableStatus& table) {
  // Strom workers send several heartbeats per second, the Flink job one per 30 seconds by default.
  constexpr int64_t kWorkerSilenceMs = 120'000;
  const bool is_lance = table.format == "lance";
  if (status.builtin && !is_lance && !status.worker_error.empty())
    return fmt::format("the built-in tiering worker is not running: {}", status.worker_error);
  if (status.builtin && !is_lance && table.lacks_worker)
    return "the built-in tiering worker does not respond";
  if (!table.lacks_worker && status.worker_seen && status.now - *status.worker_seen < kWorkerSilenceMs)
    return "";
  if (is_lance) return "no tiering worker is connected; Lance tables need Fluss's Flink tiering job";
  if (status.builtin) return "";
  return "no tiering worker is connected and strom.lake.tiering is external; start `strom tier` or Fluss's "
         "Flink tiering job";
}

}  // namespace strom::admin
