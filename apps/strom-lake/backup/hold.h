// BackupHold: a copy's hold on the cluster's remote files, renewed in the background. Calls block, and belong
// to the command's thread, except where noted. Format: docs/formats/backup-copy.md.
#pragma once

#include <mutex>

#include "admin/session.h"
#include "async/scope.h"
#include "client/backup.h"

namespace strom::app {

class BackupHold {
 public:
  // `session` outlives it. `interrupted` may be called on any thread, and fails once the command is to end.
  BackupHold(admin::Session& session, int64_t run, std::function<Status()> interrupted)
      : session_(session),
        run_(run),
        interrupted_(std::move(interrupted)),
        scope_(session.connection().loop()) {}
  // Releases the hold if it can. Otherwise the hold lapses.
  ~BackupHold();

  // Waits while another run has the hold, after calling `on_wait` with its destination.
  Result<client::HoldResponse> take(const std::string& destination,
                                    const std::function<void(const std::string&)>& on_wait);
  // Fails if a renewal has failed, or the command is to end. Any thread.
  Status check() const;
  // Asks the coordinator whether the hold still stands.
  Status renew();
  // The same, but quickly, and also after an interruption.
  bool stands();
  // Takes a checkpoint of the backup.
  Result<client::HoldResponse> checkpoint();
  // Waits until remote storage has all rows that were acknowledged before the call.
  Status upload_rows();
  // Sleeps, and then fails like check().
  Status pause(Millis duration);
  // Records a finished copy.
  Status release(model::Timestamp copied);

 private:
  Result<client::HoldResponse> ask(client::HoldRequest request);
  bool ask_briefly(client::HoldRequest::Action action);
  async::Task<void> keep_renewing(Millis pause);

  admin::Session& session_;
  const int64_t run_;
  const std::function<Status()> interrupted_;
  bool is_held_ = false;
  mutable std::mutex mutex_;
  Status renewed_;  // guarded by mutex_
  async::TaskScope scope_;
};

}  // namespace strom::app
