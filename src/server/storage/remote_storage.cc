#include "server/storage/remote_storage.h"

#include "base/contains.h"
#include "base/logging.h"
#include "base/remote_dirs.h"
#include "model/node_paths.h"
#include "model/registration.h"
#include "s3/aws_transport.h"
#include "s3/s3_file_system.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

using async::Task;

namespace {

// Has a child for each endpoint that was reached.
constexpr std::string_view kS3EndpointsNode = "/strom/s3_endpoints";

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

bool uses_s3(const Options& options) { return s3::Config::is_enabled(options); }

Result<std::unique_ptr<fs::FileSystem>> open_s3(async::Runtime& runtime, const Options& options) {
  s3::Config config = STROM_TRY(s3::Config::from(options, s3::process_environment));
  auto transport = s3::make_aws_transport(config);
  if (!transport.ok()) return Error{ErrorCode::kInvalidConfig, transport.error().message};
  return s3::S3FileSystem::open(runtime, options.get(option::kRemoteDataDir), std::move(config),
                                *std::move(transport));
}

Task<Status> verify_s3(fs::FileSystem& files, const Options& options, metastore::Metastore& store,
                       async::EventLoop& loop) {
  const s3::Config config = STROM_CO_TRY(s3::Config::from(options, s3::process_environment));
  if (config.roots.empty()) co_return Status();
  const Status verified = co_await files.verify(loop);
  if (!verified.ok() && !fs::is_transient(verified.error()))
    co_return Error{ErrorCode::kInvalidConfig, verified.error().message};
  const std::string node = fmt::format("{}/{}", kS3EndpointsNode, s3::percent_encode(config.endpoint.url()));
  const bool reached_before = STROM_CO_TRY(co_await store.get(node)).has_value();
  if (verified.ok() && !reached_before) {
    std::vector<metastore::Operation> record = {metastore::Operation::put(node, {})};
    STROM_CO_TRY(co_await store.commit(std::move(record)));  // refused only if another server was faster
  }
  if (verified.ok()) co_return Status();
  if (!reached_before) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "{}; this cluster has never used {}, so check s3.endpoint", verified.error().message,
                         config.endpoint.url());
  }
  log_warn("server", "remote storage is unavailable, starting without it reason={}",
           verified.error().message);
  co_return Status();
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
