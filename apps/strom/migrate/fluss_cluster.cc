// What the way back to Fluss 0.9.1 needs of the cluster as a whole.
#include <utility>

#include <fmt/ranges.h>

#include "auth/nodes.h"
#include "coordinator/plan.h"
#include "model/features.h"
#include "model/node_paths.h"
#include "model/pipeline.h"
#include "server/backup/descriptor_files.h"
#include "server/backup/restore.h"
#include "server/schemas/nodes.h"
#include "strom/migrate/checks.h"

namespace strom::app::migrate {

using async::Task;

namespace {

constexpr size_t kEpochResetsPerCommit = 200;

Task<Status> check_nodes_for_fluss(metastore::Metastore& store, Findings& findings) {
  for (const std::string& name : STROM_CO_TRY(co_await store.children(std::string(model::kFeaturesNode)))) {
    if (!model::supported_features().contains(name))
      findings.error("the cluster uses the unknown feature {}; run this check with its release of Strom",
                     name);
  }
  for (const std::string& name : STROM_CO_TRY(co_await store.children(std::string(model::kPipelinesNode))))
    findings.error("Fluss cannot run ingest pipeline {0}; run `strom ingest drop {0}`", name);
  const auto restoring = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kRestoring)));
  const auto refusing = STROM_CO_TRY(co_await store.get(std::string(model::node_paths::kWriteRefusal)));
  if (restoring || refusing)
    findings.error("a restore is needed or has not finished; complete it, and start Strom once");
  const auto users = STROM_CO_TRY(co_await store.children(std::string(auth::kUsersPath)));
  if (!users.empty()) {
    findings.warning("{} users of `strom user` cannot log in to Fluss; add them to its JAAS configuration",
                     users.size());
  }
  const auto subjects = STROM_CO_TRY(co_await store.children(model::node_paths::kRegistrySubjects));
  if (!subjects.empty()) findings.warning("Fluss has no schema registry, but this one has subjects");
  co_return Status();
}

void check_options_of_cluster(const coordinator::State& state, const Options& options, Findings& findings) {
  if (!options.get(option::kZooKeeperPassword).empty() && options.get(option::kZooKeeperSetAcl)) {
    findings.error(
        "only Strom's identity may use the znodes; move the metadata to another root without "
        "strom.zookeeper.digest.password");
  }
  if (!options.get(option::kSslEnabledListeners).empty()) {
    findings.error(
        "Fluss 0.9.1 has no TLS, and would serve the listeners of security.ssl.enabled.listeners "
        "unencrypted; "
        "remove the option");
  }
  std::vector<std::string> ignored;
  for (const auto& [key, value] : state.config.entries) {
    if (!key.starts_with("datalake.")) ignored.push_back(key);
  }
  if (!ignored.empty()) {
    findings.warning("Fluss 0.9.1 may ignore the dynamic options {}; set them in server.yaml",
                     fmt::join(ignored, ", "));
  }
}

}  // namespace

Task<Status> check_cluster_for_fluss(metastore::Metastore& store, const coordinator::State& state,
                                     const Options& options, Findings& findings) {
  STROM_CO_TRY(co_await check_nodes_for_fluss(store, findings));
  check_options_of_cluster(state, options, findings);
  if (!state.views.empty())
    findings.warning("Fluss has no views, but this cluster has {}", state.views.size());
  if (!state.dropped.empty())
    findings.warning("Fluss deletes the data of {} dropped tables that Strom keeps", state.dropped.size());
  if (!state.replacements.empty())
    findings.warning("Fluss deletes the dropped partitions that Strom keeps for an undo");
  co_return Status();
}

Task<Result<size_t>> reset_coordinator_epochs(metastore::Metastore& store, std::vector<Bucket> buckets) {
  std::vector<metastore::Operation> operations;
  size_t reset = 0;
  for (size_t i = 0; i < buckets.size(); ++i) {
    const std::string path = model::node_paths::leader_and_isr(buckets[i].id);
    if (const auto node = STROM_CO_TRY(co_await store.get(path))) {
      model::LeaderAndIsr leadership = STROM_CO_TRY(model::LeaderAndIsr::parse_json(as_text(node->data)));
      if (std::exchange(leadership.coordinator_epoch, model::CoordinatorEpoch(0)).value > 0)
        operations.push_back(
            metastore::Operation::set(path, coordinator::to_buffer(leadership.to_json()), node->version));
    }
    if (operations.empty() || (operations.size() < kEpochResetsPerCommit && i + 1 < buckets.size())) continue;
    reset += operations.size();
    const metastore::CommitOutcome outcome =
        STROM_CO_TRY(co_await store.commit(std::exchange(operations, {})));
    if (!outcome.committed()) {
      co_return make_error(ErrorCode::kInvalidUpdateVersion,
                           "a coordinator has changed the metadata meanwhile; stop it, and run this again");
    }
  }
  co_return reset;
}

}  // namespace strom::app::migrate
