// CopySchedule: runs `strom backup copy` as a child process at each strom.backup.copy.interval, and reports
// the age and the failures of copies. Lives on: the home shard, for one term.
#pragma once

#include "base/metrics.h"
#include "server/backup/copy_hold.h"
#include "server/core/context.h"

namespace strom::proto {
class GetClusterStatusResponse;
class PbBackupStatus;
}  // namespace strom::proto

namespace strom::server::backup {

class CopySchedule {
 public:
  // All outlive it. `directory` is that of strom.backup.copy.dir, or empty.
  CopySchedule(const Services& home, coordinator::Coordinator& coordinator, const CopyHold& hold,
               std::string directory, const MetricScope& metrics);
  // `server` is the address at which the child reaches this server.
  void start(std::string server);
  async::Task<void> stop() { return scope_.stop(); }

  void add_status(proto::PbBackupStatus& status) const;
  void add_issues(proto::GetClusterStatusResponse& response) const;

 private:
  async::Task<void> run(std::string server);
  async::Task<void> keep_metrics();
  // Returns the time since the last copy's checkpoint, if there is one.
  std::optional<Millis> age() const;

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  const CopyHold& hold_;
  const std::string directory_;
  const Millis interval_;
  const Gauge time_;
  const Gauge failing_;
  Status outcome_;  // of the last run
  async::TaskScope scope_;
};

}  // namespace strom::server::backup
