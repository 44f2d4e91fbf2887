// PipelineWorld: a cluster that runs one pipeline, the faults that may hit both, and a user's client. Used
// from outside of the world's loops.
#pragma once

#include <map>
#include <set>

#include "client/admin.h"
#include "client/log_scanner.h"
#include "model/pipeline_status.h"
#include "tests/sim/pipelines/ingest_children.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

inline constexpr const char* kPipeline = "pipe";

// The values that are not null, by column.
using NamedRow = std::map<std::string, format::Value>;
std::string to_string(const NamedRow& row);

struct NamedChange {
  format::ChangeType type;
  NamedRow row;
  int32_t bucket;
  int64_t offset;
};

class PipelineWorld {
 public:
  PipelineWorld(async::SimWorld& world, IngestChildren::Jobs jobs);
  ~PipelineWorld();

  client::Connection& connection() { return *connection_; }
  // Opens another connection of the same user, which the caller closes.
  std::unique_ptr<client::Connection> connect(const std::string& machine);
  async::Deadline until() { return async::Deadline::after(connection_->loop(), std::chrono::minutes(5)); }
  template <class T>
  T run(async::Task<T> task) {
    return sim::run(world_, connection_->loop(), std::move(task));
  }
  // Lets time pass, and ends the faults that are due.
  void wait(async::Duration duration);

  // Kills, pauses or cuts off the worker or a server. A later wait() or heal() ends that.
  void break_something();
  // Cuts the newest worker off from the coordinator until heal().
  void isolate_worker();
  void heal();

  Result<model::IngestJobResult> change(model::PipelineChange change);
  Result<model::IngestJobResult> order(model::PipelineAction action, std::vector<std::string> tables = {});
  // Returns when the pipeline has reached the source or has refused to, and fails after ten minutes.
  Status sync(model::PipelineSync wait = {});
  model::PipelineStatus status();
  // These read the metadata store.
  const model::PipelineCheckpoint& checkpoint();
  bool has_table(const model::TablePath& path);

  // Returns the rows of a primary-key table or a log table, in no order.
  std::vector<NamedRow> rows(const model::TablePath& path, client::Connection* other = nullptr);
  std::vector<NamedChange> log(const model::TablePath& path, client::Connection* other = nullptr);

  // Keeps the first broken promise.
  void expect(bool holds, const std::string& violation);
  void expect_equal(const std::string& table, const std::multiset<std::string>& found,
                    const std::multiset<std::string>& expected);
  const std::string& violation() const { return violation_; }
  IngestChildren& children() { return children_; }

 private:
  void later(std::function<void()> repair);
  void restart(SimServer& server, async::Crash kind);
  std::vector<std::string> take_new_tables();
  void check_ownership(const std::string& name);

  async::SimWorld& world_;
  IngestChildren children_;
  SimCluster cluster_;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::unique_ptr<client::Connection> connection_;
  std::multimap<async::Instant, std::function<void()>> repairs_;
  Buffer stored_checkpoint_;
  model::PipelineCheckpoint checkpoint_;
  std::set<std::string> known_tables_;
  std::string violation_;
};

}  // namespace strom::sim
