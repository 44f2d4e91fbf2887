// Pipelines: the ingest pipelines of the cluster during one coordinator's term. It serves the requests of
// client/ingest.h, and gives each table to at most one pipeline. Lives on: the coordinator's loop. Format:
// docs/formats/pipelines.md. Fluss has no counterpart.
#pragma once

#include <set>

#include "coordinator/ingest/runner.h"
#include "model/mirror.h"
#include "model/promotion_request.h"

namespace strom::coordinator {

class Pipelines {
 public:
  explicit Pipelines(IngestContext context);
  // To be called once the coordinator leads. Reads the pipelines, and starts their workers.
  void start() { scope_.spawn(load()); }
  void request_stop();
  async::Task<void> stop();

  // Returns the issues of all pipelines, or why they cannot be read.
  std::vector<model::PipelineIssue> issues() const;

  // Must succeed before the calls below.
  async::Task<Status> until_loaded();
  async::Task<Result<model::IngestJobResult>> change(model::PipelineChange change);
  Result<std::vector<model::PipelineStatus>> list(const std::optional<std::string>& name) const;
  async::Task<Result<model::PipelineSync>> sync(std::string name, model::PipelineSync wait);
  async::Task<Result<model::IngestOrders>> heartbeat(model::IngestHeartbeat heartbeat);
  std::vector<model::Pipeline> rebuilds() const;
  bool has_worker(const std::string& name) const;
  // Keeps new pipelines from the source IDs of another cluster's first `count`, which a restored log may
  // have.
  async::Task<Status> skip_source_ids(int64_t count);
  // See client::ingest_warning().
  std::optional<std::string> reader_warning(const TablePath& table) const;
  // See client::pipeline_cut().
  async::Task<Result<model::CutAnswer>> read_cut(model::CutQuestion question, TieringCall tiering);
  // Fails if the topic feeds a primary-key table, whose updates more partitions could reorder.
  Status check_can_add_partitions(const TablePath& topic) const;
  // See client::promote().
  async::Task<Result<model::PromotionResult>> promote(model::PromotionRequest request);
  // See ingest/topic_mirror/targets.h. `drop` drops the table so that it can be undropped.
  async::Task<Status> change_target(model::TargetChange change, std::function<async::Task<Status>()> drop);
  // Lets only a mirror's target be created with table.mirror. A copy of a target's options loses it.
  Status admit_mark(CreateTable& event) const;

 private:
  using Runner = std::shared_ptr<PipelineRunner>;
  using Owners = std::map<std::string, std::string>;  // pipeline names by table

  async::Task<void> load();
  void add(StoredPipeline stored);
  Result<Runner> find(const std::string& name) const;
  Runner writer_of(const TablePath& table) const;
  Owners other_owners(const model::Pipeline& pipeline, const std::vector<model::PipelineTable>& tables) const;
  async::Task<Result<Owners>> store_checkpoint(PipelineRunner& runner, model::PipelineCheckpoint checkpoint);

  // pipeline_mirrors.cc
  struct StrayMarks {
    std::vector<AlterTable> releases;
    std::map<Runner, std::vector<std::string>> sealed;  // the targets of unfinished forced promotions
    bool empty() const { return releases.empty() && sealed.empty(); }
  };
  Runner owner_of(const model::MirrorMark& mark) const;
  StrayMarks stray_marks() const;
  async::Task<Status> remove_marks(StrayMarks stray);
  async::Task<void> keep_marks();
  async::Task<void> save_late_records(Runner runner);

  // pipeline_changes.cc
  async::Task<Result<model::IngestJobResult>> apply(model::PipelineChange change);
  async::Task<Result<model::IngestJobResult>> create(model::PipelineChange change);
  async::Task<Result<model::IngestJobResult>> alter(PipelineRunner& runner, model::PipelineChange change);
  async::Task<Result<model::IngestJobResult>> drop(PipelineRunner& runner, bool force);
  async::Task<Result<model::IngestJobResult>> verify(PipelineRunner& runner, model::PipelineChange change);
  async::Task<Result<model::IngestJobResult>> prepare(model::Pipeline& pipeline,
                                                      const model::PipelineChange& change);
  async::Task<Status> revise(PipelineRunner& runner, model::Pipeline next);
  async::Task<Result<model::IngestJobResult>> run_job(std::string subcommand, StoredPipeline stored,
                                                      Millis timeout);
  async::Task<Result<model::IngestJobResult>> check_source(StoredPipeline stored,
                                                           const model::PipelineChange& change);
  Status check_tables_are_free(const model::Pipeline& pipeline,
                               const std::vector<model::PipelineTable>& tables) const;
  Status check_rebuild(const model::Pipeline& pipeline) const;
  Status check_running() const;

  const IngestContext context_;
  PipelineStore store_;
  async::Turns writes_;  // held from the checks of a write until runners_ shows it
  std::map<std::string, Runner> runners_;
  std::set<std::string> changing_;  // the names for which change() runs
  std::optional<Status> loaded_;    // the outcome of the last attempt
  async::WaitList load_ended_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
