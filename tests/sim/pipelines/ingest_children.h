// IngestChildren: the `strom-lake` processes of a simulated coordinator. Each runs the real Worker on a
// machine of its own. Used from outside of the world's loops, except for the IngestPort.
#pragma once

#include <deque>

#include "async/sim.h"
#include "coordinator/ingest/port.h"
#include "ingest/worker.h"

namespace strom::sim {

class IngestChildren final : public coordinator::IngestPort {
 public:
  // These stand for the functions of ingest/jobs.h.
  struct Jobs {
    std::function<async::Task<Result<model::IngestJobResult>>(ingest::Worker&)> check;
    ingest::Worker::Driver run;
  };

  IngestChildren(async::SimWorld& world, Jobs jobs) : world_(world), jobs_(std::move(jobs)) {}

  async::Task<model::IngestJobResult> run_ingest_job(std::string subcommand, model::IngestJob job,
                                                     async::Deadline deadline) override;
  // A worker may miss the end of its coordinator, and then runs beside its successor.
  async::Task<std::string> run_ingest_worker(model::IngestJob job, async::StopSource& stop) override;

  // Returns the machine of the newest worker, or null if that has ended.
  async::SimMachine* newest_worker();
  void kill_newest_worker();
  // Kills all, and runs the world until their tasks have ended.
  void stop();
  // Returns an Admin on another connection that alters tables in the name of the newest worker.
  client::Admin admin_of_newest_worker(client::Connection& connection) const {
    return {connection, 0, children_.back().worker->name()};
  }

 private:
  struct Child {
    async::SimMachine* machine = nullptr;
    std::unique_ptr<async::SimRuntime> runtime = nullptr;
    std::unique_ptr<async::TaskScope> scope = nullptr;
    std::unique_ptr<client::Connection> connection = nullptr;
    std::unique_ptr<ingest::Worker> worker = nullptr;
    bool is_worker = false;
    std::optional<model::IngestJobResult> result = {};

    bool ended() const { return result || runtime->crashed(); }
  };

  Child& spawn(const model::IngestJob& job, bool is_worker);
  async::Task<void> run_child(Child* child, model::IngestJob job);
  static void request_stop(Child& child);
  static void kill(Child& child);

  async::SimWorld& world_;
  const Jobs jobs_;
  std::deque<Child> children_;
};

}  // namespace strom::sim
