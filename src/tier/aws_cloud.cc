#include "tier/aws_cloud.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <thread>

#include "async/resource_limits.h"
#include "async/run_blocking.h"
#include "fs/transfer_budget.h"
#include "lake/file_store.h"
#include "model/store_option_names.h"
#include "model/store_settings.h"
#include "objectstore/aws_transport.h"
#include "objectstore/s3_file_system.h"
#include "objectstore/signer.h"

namespace strom::tier {
namespace {

constexpr size_t kMaxKeptTransports = 16;

objectstore::Request request_to_sign(const webclient::HttpRequest& request) {
  const size_t start = request.url.find("://") + 3;
  const size_t path = std::min(request.url.find('/', start), request.url.size());
  const std::string authority = request.url.substr(start, path - start);
  objectstore::Request result{.method = request.method(),
                              .target = request.url.substr(path),
                              .headers = {{"host", authority.substr(authority.rfind('@') + 1)}},
                              .body = Slice::own(request.body.value_or(""))};
  for (const std::string& header : request.headers) {
    const size_t colon = header.find(": ");
    STROM_CHECK(colon != std::string::npos, "a header has no value");
    result.headers[to_lower(header.substr(0, colon))] = header.substr(colon + 2);
  }
  return result;
}

// All stores of a process share it. It is smaller on a machine with little memory.
const std::shared_ptr<fs::TransferBudget>& process_transfer_budget() {
  static const auto budget = fs::TransferBudget::create(
      std::min(async::read_resource_limits().memory_bytes / 24, fs::TransferBudget::kDefaultBytes));
  return budget;
}

class AwsCloud final : public lake::Cloud, public std::enable_shared_from_this<AwsCloud> {
 public:
  AwsCloud(async::Runtime& runtime, model::Properties store, model::Properties catalog)
      : runtime_(runtime), store_(std::move(store)), catalog_(std::move(catalog)) {}

  std::unique_ptr<lake::Store> new_store(const model::Properties& options) {
    return std::make_unique<lake::FileStore>(runtime_, [self = shared_from_this(), options](StoreKind kind) {
      return self->open_objects(kind, options);
    });
  }

  // Tables with the same settings share a store, and so the credentials that it finds.
  std::shared_ptr<lake::Store> open_store(const model::Properties& options) override {
    const std::scoped_lock lock(mutex_);
    std::erase_if(stores_, [](const auto& entry) { return entry.second.expired(); });
    std::weak_ptr<lake::Store>& known = stores_[std::vector(options.begin(), options.end())];
    std::shared_ptr<lake::Store> store = known.lock();
    if (store == nullptr) known = store = new_store(options);
    return store;
  }

  Status sign(webclient::HttpRequest& request, const model::Properties& options) override {
    objectstore::Signer* signer = STROM_TRY(open_signer());
    objectstore::Request plain = request_to_sign(request);
    plain.service = setting_or(options, "rest.signing-name", "execute-api");
    const std::string region = setting_or(options, "rest.signing-region", signer->config().region);
    async::EventLoop& loop = runtime_.loop(0);
    const objectstore::Headers headers =
        STROM_TRY(async::run_blocking(loop, [&] { return signer->sign(loop, std::move(plain), region); }));
    request.headers.clear();
    for (const auto& [name, value] : headers) request.headers.push_back(fmt::format("{}: {}", name, value));
    return {};
  }

  void pause(std::chrono::milliseconds time) override { std::this_thread::sleep_for(time); }

 private:
  Result<objectstore::Config> config_with(const model::Properties& options) const {
    model::Properties settings = store_;
    if (const std::string* region = options.find("rest.signing-region");
        region != nullptr && !settings.contains("s3.region"))
      settings.set("s3.region", *region);
    // The process's web identity token must not go to an endpoint that a catalog has named.
    const objectstore::Endpoint sts = STROM_TRY(objectstore::Config::of_warehouse(settings)).sts_endpoint;
    // The server's own identity stays with the endpoint that is configured for it.
    if (const model::Properties own = model::own_store_settings(options);
        own.contains("s3.access-key") || !store_.contains("s3.endpoint")) {
      for (const auto& [key, value] : own) settings.set(key, value);
    }
    objectstore::Config config = STROM_TRY(objectstore::Config::of_warehouse(settings));
    config.sts_endpoint = config.web_identity ? sts : config.endpoint;
    if (config.credentials) config.credentials->session_token = setting_or(options, "s3.session-token");
    return config;
  }

  // What `options` add to the configured settings comes from a REST catalog or from the cluster. It counts
  // only with a login of its own, because an endpoint would otherwise get the process's bearer tokens.
  Result<objectstore::Config> config_with(StoreKind kind, const model::Properties& options) const {
    if (kind == StoreKind::kS3) return config_with(options);
    const model::Properties configured = model::own_store_settings(catalog_);
    const model::Properties given = model::own_store_settings(options);
    model::Properties added;
    for (const auto& [key, value] : given) {
      if (setting_or(configured, key) != value) added.set(key, value);
    }
    if (!model::has_store_login(added, kind)) return objectstore::Config::of_warehouse(store_, kind);
    model::Properties settings = store_;
    model::override_store_settings(settings, added);
    std::vector<OptionSetting> all;
    for (const auto& [key, value] : settings) all.push_back({key, value, "the vended credentials"});
    const auto without_logins = [](const char* name) {
      return std::string_view(name) == "AWS_CA_BUNDLE" ? objectstore::process_environment(name)
                                                       : std::string();
    };
    return objectstore::Config::from(STROM_TRY(Options::from_settings(all)), without_logins, kind);
  }

  Result<std::shared_ptr<objectstore::Transport>> transport_for(const objectstore::Config& config) {
    const std::scoped_lock lock(mutex_);
    const std::string key = fmt::format("{} {} {} {}", object_store(config.kind).name, config.endpoint.url(),
                                        config.sts_endpoint.url(), config.region);
    if (const auto known = transports_.find(key); known != transports_.end()) return known->second;
    std::shared_ptr<objectstore::Transport> transport = STROM_TRY(objectstore::make_aws_transport(config));
    if (transports_.size() == kMaxKeptTransports) transports_.erase(transports_.begin());
    transports_.emplace(key, transport);
    return transport;
  }

  Result<std::unique_ptr<fs::FileSystem>> open_objects(StoreKind kind, const model::Properties& options) {
    objectstore::Config config = STROM_TRY(config_with(kind, options));
    auto transport = STROM_TRY(transport_for(config));
    auto files = objectstore::S3FileSystem::open(runtime_, "/", std::move(config), std::move(transport));
    if (files.ok()) (*files)->use_budget(process_transfer_budget());
    return files;
  }

  Result<objectstore::Signer*> open_signer() {
    if (const std::scoped_lock lock(mutex_); signer_ != nullptr) return signer_.get();
    objectstore::Config config = STROM_TRY(config_with(catalog_));
    if (const std::string key = setting_or(catalog_, "rest.access-key-id"); !key.empty()) {
      config.credentials = objectstore::Credentials{key, setting_or(catalog_, "rest.secret-access-key"),
                                                    setting_or(catalog_, "rest.session-token")};
    }
    auto transport = STROM_TRY(transport_for(config));
    const std::scoped_lock lock(mutex_);
    if (signer_ == nullptr)
      signer_ = std::make_unique<objectstore::Signer>(runtime_, std::move(config), std::move(transport));
    return signer_.get();
  }

  async::Runtime& runtime_;
  const model::Properties store_;
  const model::Properties catalog_;
  std::mutex mutex_;  // guards the rest
  std::map<std::string, std::shared_ptr<objectstore::Transport>> transports_;
  std::map<std::vector<model::Properties::Entry>, std::weak_ptr<lake::Store>> stores_;
  std::unique_ptr<objectstore::Signer> signer_;
};

}  // namespace

WarehouseAccess open_aws_cloud(async::Runtime& runtime, model::LakeFormat format,
                               const model::Properties& options) {
  const model::Properties catalog = model::catalog_settings(options, format);
  const auto cloud = std::make_shared<AwsCloud>(runtime, model::store_settings(options, format), catalog);
  return {cloud->new_store(catalog), cloud};
}

}  // namespace strom::tier
