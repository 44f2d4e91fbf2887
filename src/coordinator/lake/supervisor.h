// WorkerSupervisor: keeps the built-in tiering worker running while it is wanted, and restarts it with
// backoff. Lives on: the coordinator's loop. Fluss has no counterpart.
#pragma once

#include <functional>

#include "async/scope.h"
#include "coordinator/lake/ports.h"

namespace strom::coordinator {

class WorkerSupervisor {
 public:
  // Called with the worker's name and the reason whenever a worker has ended.
  using OnExit = std::function<void(const std::string&, const std::string&)>;

  // `port` outlives it. Workers connect to `server`.
  WorkerSupervisor(async::EventLoop& loop, LakePort& port, std::string server, OnExit on_exit)
      : port_(port), server_(std::move(server)), on_exit_(std::move(on_exit)), changed_(loop), scope_(loop) {}

  void start(std::string name_prefix) { scope_.spawn(run(std::move(name_prefix))); }
  // The options of the worker that should run, or nothing for no worker. A change restarts it.
  void want(std::optional<model::Properties> options);
  void request_stop();
  async::Task<void> stop();

  // The worker has sent a heartbeat, so it has started.
  void heard_from(const std::string& worker);
  // Why the last worker exited, until the next one has started.
  const std::string& error() const { return error_; }

 private:
  async::Task<void> run(std::string name_prefix);

  LakePort& port_;
  const std::string server_;
  const OnExit on_exit_;
  std::optional<model::Properties> wanted_;
  async::StopSource* running_ = nullptr;
  std::string name_;
  std::string error_;
  async::WaitList changed_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
