#include "server/storage/remote_storage.h"

#include "async/backoff.h"
#include "base/contains.h"
#include "base/logging.h"
#include "base/object_stores.h"
#include "base/remote_dirs.h"
#include "base/strings.h"
#include "fs/transfer_budget.h"
#include "model/node_paths.h"
#include "model/registration.h"
#include "objectstore/aws_transport.h"
#include "objectstore/counting_transport.h"
#include "objectstore/s3_file_system.h"
#include "server/cluster/cluster_id.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kShortestS3Recheck = std::chrono::milliseconds(500);
constexpr async::Duration kLongestS3Recheck = std::chrono::seconds(15);

std::string s3_usage_node(const std::string& url) {
  return fmt::format("{}/{}", model::node_paths::kS3Endpoints, percent_encode(url));
}

std::string s3_root_url(const objectstore::Config& config, const objectstore::Location& root) {
  return fmt::format("{}/{}/{}", config.endpoint.url(), root.bucket, root.key);
}

Task<Status> record_s3_usage(metastore::Metastore& store, std::string url) {
  if (STROM_CO_TRY(co_await store.get(s3_usage_node(url)))) co_return Status();
  std::vector<metastore::Operation> record = {metastore::Operation::put(s3_usage_node(url), {})};
  STROM_CO_TRY(co_await store.commit(std::move(record)));  // refused only if another server was faster
  co_return Status();
}

// Succeeds if the cluster's history shows that `failure` is the store's fault, not the configuration's.
Task<Status> excuse_s3_failure(metastore::Metastore& store, const objectstore::Config& config,
                               objectstore::Location root, Error failure) {
  const bool reached = STROM_CO_TRY(co_await store.get(s3_usage_node(config.endpoint.url()))).has_value();
  if (fs::is_transient(failure)) {
    if (reached) co_return Status();
    co_return make_error(ErrorCode::kInvalidConfig, "{}; this cluster has never used {}, so check {}",
                         failure.message, config.endpoint.url(),
                         config.kind == StoreKind::kAzure && !config.path_style
                             ? "remote.data.dir"
                             : objectstore::option_names(config.kind).endpoint);
  }
  if (STROM_CO_TRY(co_await store.get(s3_usage_node(s3_root_url(config, root))))) co_return Status();
  // The first release recorded only the endpoint, and roots that were added at run time were never checked.
  if (reached && STROM_CO_TRY(co_await was_remote_root_marked(store, root.uri()))) co_return Status();
  co_return Error{ErrorCode::kInvalidConfig, failure.message};
}

Task<Result<std::optional<std::string>>> recorded_remote_root(metastore::Metastore& store,
                                                              model::PhysicalTablePath path) {
  const auto node = STROM_CO_TRY(
      co_await store.get(path.partition ? model::node_paths::partition(path.path, *path.partition)
                                        : model::node_paths::table(path.path)));
  if (!node) co_return std::optional<std::string>();
  if (path.partition)
    co_return STROM_CO_TRY(model::PartitionRegistration::parse_json(as_text(node->data))).remote_data_dir;
  co_return STROM_CO_TRY(model::TableRegistration::parse_json(as_text(node->data))).remote_data_dir;
}

}  // namespace

bool uses_s3(const Options& options) { return objectstore::Config::is_enabled(options); }

Result<std::unique_ptr<fs::FileSystem>> open_s3(async::Runtime& runtime, const Options& options,
                                                const std::optional<MetricScope>& metrics,
                                                std::optional<size_t> connections) {
  const auto configure = objectstore::S3FileSystem::configured_by(options);
  objectstore::Config config =
      STROM_TRY(configure(objectstore::Config::kind_in_use(options).value_or(StoreKind::kS3)));
  if (const auto kind = store_kind_of(options.get(option::kBackupDir))) STROM_TRY(configure(*kind));
  config.max_connections = connections.value_or(config.max_connections);
  auto transport = objectstore::make_aws_transport(config);
  if (!transport.ok()) return Error{ErrorCode::kInvalidConfig, transport.error().message};
  if (metrics) *transport = objectstore::count_requests(*transport, *metrics);
  return objectstore::S3FileSystem::open(runtime, options.get(option::kRemoteDataDir), std::move(config),
                                         *std::move(transport), configure);
}

std::shared_ptr<fs::TransferBudget> transfer_budget(const Options& options) {
  return fs::TransferBudget::create(static_cast<uint64_t>(options.get(option::kTransferMemory).bytes),
                                    static_cast<size_t>(options.get(option::kRemoteIoThreads)));
}

Task<Status> verify_s3(fs::FileSystem& files, const Options& options, metastore::Metastore& store,
                       async::EventLoop& loop) {
  if (!uses_s3(options)) co_return Status();
  auto& remote = dynamic_cast<objectstore::S3FileSystem&>(files);
  const objectstore::Config& config = remote.config();
  std::vector<std::string> passed;
  bool reachable = true;
  for (const objectstore::Location& root : config.roots) {
    const Status verified = co_await remote.verify_root(loop, root);
    if (verified.ok()) {
      passed.insert(passed.end(), {config.endpoint.url(), s3_root_url(config, root)});
      continue;
    }
    STROM_CO_TRY(co_await excuse_s3_failure(store, config, root, verified.error()));
    reachable = reachable && !fs::is_transient(verified.error());
    log_warn("server", "remote storage is unavailable, starting without it reason={}",
             verified.error().message);
  }
  if (reachable) {
    const Status issued = co_await remote.verify_tokens(loop);
    if (!issued.ok())
      STROM_CO_TRY(co_await excuse_s3_failure(store, config, config.roots[0], issued.error()));
  }
  for (std::string& url : passed) STROM_CO_TRY(co_await record_s3_usage(store, std::move(url)));
  co_return Status();
}

Task<void> watch_s3(objectstore::S3FileSystem& remote, async::TaskScope& scope) {
  async::Backoff backoff({kShortestS3Recheck, kLongestS3Recheck});
  while (co_await async::sleep_for(scope.loop(), backoff.next(0), &scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    co_await remote.recheck(scope.loop(), scope.stop_source());
    if (remote.root_status().ok() && remote.token_status().ok()) backoff.reset();
  }
}

Task<Result<std::vector<std::string>>> listed_remote_roots(const Services& services) {
  return services.home([](Home& home) -> Result<std::vector<std::string>> {
    std::vector<std::string> roots;
    if (home.options == nullptr) return roots;
    for (RemoteDir& dir : STROM_TRY(remote_dirs(home.options->current())))
      roots.push_back(std::move(dir.path));
    return roots;
  });
}

Task<Result<std::string>> remote_root_of(const Services& services, model::PhysicalTablePath path) {
  const std::vector<std::string> listed = STROM_CO_TRY(co_await listed_remote_roots(services));
  const std::string& fallback = services.facts().remote_data_dir;
  if (listed.empty()) co_return fallback;
  const auto recorded = STROM_CO_TRY(
      co_await services.home([path](Home& home) { return recorded_remote_root(home.metastore, path); }));
  if (!recorded || !contains(listed, *recorded)) co_return fallback;
  const auto root = services.facts().remote->resolve_root(*recorded);
  co_return root.ok() ? *root : fallback;
}

}  // namespace strom::server
