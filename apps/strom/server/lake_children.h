// LakeChildren: the coordinator's LakePort and IngestPort, as `strom-lake` child processes. Each child has a
// thread that waits for it; without one there is no thread. Options, secrets included, travel only over the
// child's standard input. Lives on: the coordinator's loop. The messages are described in
// docs/formats/lake-children.md.
#pragma once

#include "async/runtime.h"
#include "coordinator/ingest/port.h"
#include "coordinator/lake/ports.h"
#include "process/run.h"
#include "strom/server/lake_bucket_reads.h"
#include "strom/server/lake_lookups.h"

namespace strom::app {

struct LakeInspection {
  model::LakeSighting seen;
  // These describe a lake table that exists and has no damage.
  std::string unreadable = {};  // why the registered snapshot cannot be read
  std::string unwritable = {};  // why Strom's workers cannot tier into it
  bool has_system_columns = true;
};

class LakeChildren final : public coordinator::LakePort, public coordinator::IngestPort {
 public:
  // `executable` is strom.lake.executable; empty selects the default.
  LakeChildren(async::Runtime& runtime, std::string executable, size_t lookup_processes)
      : runtime_(runtime),
        executable_(std::move(executable)),
        lookups_(runtime, executable_, lookup_processes),
        reads_(runtime, executable_) {}

  async::Task<Status> apply(coordinator::LakeOperation operation, model::Properties options,
                            async::Deadline deadline) override;
  async::Task<Result<model::DroppedLakeOutcome>> apply_to_dropped(coordinator::DroppedLakeOperation operation,
                                                                  model::Properties options,
                                                                  async::Deadline deadline) override;
  async::Task<Result<std::optional<model::LakeSighting>>> inspect(model::TableInfo table, bool files,
                                                                  model::Properties options,
                                                                  async::Deadline deadline) override;
  // Like inspect() with `files`, but it also reads rows of the snapshot that `node` registers.
  async::Task<Result<LakeInspection>> inspect_registered(model::TableInfo table, model::LakeTableNode node,
                                                         model::Properties options, async::Deadline deadline);
  void set_login(const rpc::ClientSecurity& login) override { login_ = login; }
  async::Task<std::string> run_worker(std::string server, model::Properties options,
                                      async::StopSource& stop) override;
  async::Task<Status> copy_backup(std::vector<std::string> arguments, model::Properties options,
                                  async::StopSource& stop) override;
  async::Task<Result<coordinator::LakeRows>> look_up(coordinator::LakeLookup lookup,
                                                     model::Properties options,
                                                     async::Instant deadline) override {
    return lookups_.look_up(std::move(lookup), std::move(options), deadline);
  }
  async::Task<Status> read_bucket(coordinator::LakeBucketRead read, model::Properties options,
                                  coordinator::LakePageSink sink) override {
    return reads_.read(std::move(read), std::move(options), std::move(sink));
  }
  void stop_lookups() override {
    lookups_.stop();
    reads_.stop();
  }

  async::Task<model::IngestJobResult> run_ingest_job(std::string subcommand, model::IngestJob job,
                                                     async::Deadline deadline) override;
  async::Task<std::string> run_ingest_worker(model::IngestJob job, async::StopSource& stop) override;

 private:
  // Returns the output of a child that reports no error.
  async::Task<Result<std::string>> ask(std::string command, std::string request, model::TablePath path,
                                       async::Deadline deadline);
  // `spec.command` has only the arguments.
  async::Task<Result<process::ChildOutcome>> run(process::ChildSpec spec, async::StopSource* stop);

  async::Runtime& runtime_;
  const std::string executable_;
  LakeLookups lookups_;
  LakeBucketReads reads_;
  rpc::ClientSecurity login_;
};

}  // namespace strom::app
