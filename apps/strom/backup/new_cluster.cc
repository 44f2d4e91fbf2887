#include "strom/backup/new_cluster.h"

#include "base/uuid.h"
#include "server/backup/restore_new_cluster.h"

namespace strom::app {

namespace backup = server::backup;

namespace {

Result<std::vector<RemoteDir>> roots_for_tables(const Options& options, const fs::FileSystem& files) {
  std::vector<RemoteDir> roots = STROM_TRY(remote_dirs(options));
  for (RemoteDir& root : roots) root.path = STROM_TRY(files.resolve_root(root.path));
  if (roots.empty()) roots.push_back({files.root()});
  return roots;
}

// Opens the copy, and returns the interrupted attempt or a new one.
Result<backup::RestoreAttempt> begin_attempt(NewCluster& cluster) {
  if (!cluster.options.is_set(option::kRemoteDataDir))
    return make_error(ErrorCode::kInvalidConfig,
                      "--from needs remote.data.dir, which gets the rows of the copy");
  async::EventLoop& loop = cluster.runtime.loop(0);
  const auto earlier =
      STROM_TRY(async::run_blocking(loop, [&] { return backup::find_attempt(cluster.files, loop); }));
  cluster.source.emplace(
      STROM_TRY(CopySource::open(cluster.runtime, cluster.arguments, cluster.options,
                                 earlier ? std::optional(earlier->checkpoint) : std::nullopt)));
  cluster.source->warn_of_guest();
  const backup_copy::Checkpoint& checkpoint = cluster.source->checkpoint();
  if (!earlier) {
    return backup::RestoreAttempt{make_uuid(cluster.runtime.random(), cluster.runtime.random()),
                                  checkpoint.cluster, checkpoint.time};
  }
  if (earlier->original == checkpoint.cluster && earlier->checkpoint == checkpoint.time) return *earlier;
  return make_error(
      ErrorCode::kInvalidConfig,
      "remote.data.dir {} holds a restore of cluster {} at {}, not of cluster {} at {}. Nothing was "
      "changed. To finish that one, name its copy without --at. Otherwise name empty directories "
      "and an empty warehouse",
      cluster.files.root(), earlier->original, time_text(earlier->checkpoint), checkpoint.cluster,
      time_text(checkpoint.time));
}

}  // namespace

Result<backup::RestorePlan> NewCluster::fill(backup::RestoreRequest request, const backup::Nodes& existing) {
  async::EventLoop& loop = runtime.loop(0);
  const auto wait_for = [&](auto make) { return async::run_blocking(loop, make); };
  const backup::RestoreAttempt attempt = STROM_TRY(begin_attempt(*this));
  STROM_TRY(wait_for(
      [&] { return backup::check_target(files, loop, request, existing, attempt, source->vault().root()); }));
  backup::CopiedTables tables(source->vault(), source->checkpoint(), files, loop);
  backup::RestorePlan plan;
  plan.cluster = attempt.cluster;
  backup::Nodes nodes = STROM_TRY(backup::rebase_cluster(source->checkpoint(), request,
                                                         STROM_TRY(roots_for_tables(options, files)),
                                                         attempt.cluster, tables, plan.warnings));
  plan.warnings.insert(plan.warnings.end(), tables.warnings().begin(), tables.warnings().end());
  plan.tables = STROM_TRY(tables.describe());
  STROM_TRY(wait_for([&] { return tables.skip_written(); }));
  const std::vector<std::string> damage = STROM_TRY(source->verify(tables));
  if (!damage.empty() && !request.accept_loss) {
    return backup::damaged_copy(
        damage,
        "Put the files back, choose an earlier checkpoint with --at, or restore the rest with --accept-loss");
  }
  plan.warnings.insert(plan.warnings.end(), damage.begin(), damage.end());
  // The verification has read the offsets files, which can change the lake nodes.
  for (const auto& [path, data] : tables.nodes()) {
    if (path.ends_with("/laketable")) nodes[path] = data;
  }
  std::vector<model::LakeRebase> lakes = STROM_TRY(tables.lake_imports(attempt.cluster));
  STROM_TRY(source->import_lakes(options, files.root(), lakes, true));
  if (dry_run) return plan;

  STROM_TRY(wait_for([&] { return backup::claim_target(files, loop, request, attempt); }));
  STROM_TRY(source->write(tables));
  STROM_TRY(source->import_lakes(options, files.root(), std::move(lakes), false));
  // The first coordinator writes the first checkpoint.
  request.backup_root.clear();
  request.is_new_cluster = true;
  backup::RestorePlan made =
      STROM_TRY(wait_for([&] { return backup::plan_restore(files, loop, request, nodes); }));
  plan.nodes = std::move(made.nodes);
  plan.warnings.insert(plan.warnings.end(), made.warnings.begin(), made.warnings.end());
  return plan;
}

}  // namespace strom::app
