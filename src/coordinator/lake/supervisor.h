// WorkerSupervisor: keeps one tiering or ingest worker running while it is wanted, and restarts it with
// backoff. Lives on: the coordinator's loop. Fluss has no counterpart.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "async/scope.h"
#include "model/properties.h"

namespace strom::coordinator {

class WorkerSupervisor {
 public:
  // Called with the worker's name and the reason whenever a worker has ended.
  using OnExit = std::function<void(const std::string&, const std::string&)>;

  // Runs the worker's subcommand under a name, until it exits or is stopped. Returns why it ended.
  using Launch = std::function<async::Task<std::string>(const std::string&, const model::Properties&,
                                                        async::StopSource&)>;

  // `kind` names the workers in messages.
  WorkerSupervisor(async::EventLoop& loop, std::string kind, Launch launch, OnExit on_exit)
      : kind_(std::move(kind)),
        launch_(std::move(launch)),
        on_exit_(std::move(on_exit)),
        changed_(loop),
        scope_(loop) {}

  void start(std::string name_prefix) { scope_.spawn(run(std::move(name_prefix))); }
  // The options of the worker that should run, or nothing for no worker. A change restarts it.
  void want(std::optional<model::Properties> options);
  // Stops the running worker, which then counts as failed for this reason.
  void replace(std::string reason);
  void request_stop();
  async::Task<void> stop();

  // The worker has sent a heartbeat, so it has started.
  void heard_from(const std::string& worker);
  // Why the last worker exited, until the next one has started.
  const std::string& error() const { return error_; }
  int64_t failures() const { return failures_; }

 private:
  async::Task<void> run(std::string name_prefix);

  const std::string kind_;
  const Launch launch_;
  const OnExit on_exit_;
  std::optional<model::Properties> wanted_;
  async::StopSource* running_ = nullptr;
  std::string name_;
  std::string error_;
  bool replacing_ = false;
  int64_t failures_ = 0;
  async::WaitList changed_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
