#include "server/metadata/dynamic_options.h"

#include <map>

#include "base/logging.h"
#include "base/options_dynamic.h"
#include "model/node_paths.h"
#include "objectstore/s3_file_system.h"

namespace strom::server {

using async::Task;

namespace {

constexpr std::string_view kHidden = "******";

std::string shown(const std::string& key, const std::string& value) {
  return is_secret_setting(key, value) ? std::string(kHidden) : value;
}

// An operator who edits the list of users has to see who is in it.
std::string described_value(const std::string& key, const std::string& value) {
  if (key != "security.sasl.plain.credentials") return shown(key, value);
  std::string users;
  for (const std::string_view entry : split(value, ',')) {
    if (entry.empty()) continue;
    const size_t colon = entry.find(':');
    if (colon == std::string_view::npos) return std::string(kHidden);  // it may be part of a password
    users += fmt::format("{}{}:{}", users.empty() ? "" : ",", trim(entry.substr(0, colon)), kHidden);
  }
  return users;
}

Task<Result<std::optional<metastore::Node>>> read_config(Home& home) {
  co_return co_await home.metastore.get(std::string(model::node_paths::kDynamicConfig));
}

}  // namespace

Task<Status> DynamicOptions::refresh() {
  const auto turn = co_await refreshes_.next();
  auto node = STROM_CO_TRY(co_await services_.home([](Home& home) { return read_config(home); }));
  if (!node || node->version <= version_) co_return Status();
  const auto config = STROM_CO_TRY(model::DynamicConfig::parse_json(as_text(node->data)));
  version_ = node->version;
  apply(config);
  if (objectstore::S3FileSystem* store = services_.facts().s3)
    store->set_read_only_clients(current_.get(option::kS3ReadOnlyClients));
  const Status secured = co_await apply_access_(current_);
  if (!secured.ok())
    log_warn("server", "failed to apply dynamic users and quotas reason={}", secured.error().message);
  for (size_t shard = 0; shard < services_.tablet_shards(); ++shard) {
    const auto min_in_sync = static_cast<size_t>(current_.get(option::kMinInSyncReplicas));
    co_await services_.tablet(
        shard,
        [min_in_sync](TabletShard& tablet) {
          tablet.replicas.set_min_in_sync(min_in_sync);
          return true;
        },
        false);
  }
  co_return Status();
}

void DynamicOptions::apply(const model::DynamicConfig& config) {
  const std::string previous_level = current_.get(option::kLoggingLevel);
  altered_ = config.entries;
  auto together = initial_.altered(altered_);
  if (together.ok()) {
    current_ = std::move(*together);
  } else {
    // The server's own configuration has changed since: take what still goes with it.
    Options::Alterations usable;
    current_ = initial_;
    for (const auto& entry : config.entries) {
      usable.push_back(entry);
      auto options = initial_.altered(usable);
      if (options.ok()) {
        current_ = std::move(*options);
        continue;
      }
      usable.pop_back();
      log_warn("server", "failed to apply dynamic configuration key={} reason={}", entry.first,
               options.error().message);
    }
  }
  // The level is process-wide, so a program that embeds servers keeps its own unless the option changes.
  if (current_.get(option::kLoggingLevel) != previous_level)
    set_log_level(current_.get(option::kLoggingLevel));
  for (const auto& [key, value] : altered_)
    log_info("server", "applied dynamic configuration key={} value={}", key,
             value ? shown(key, *value) : "(not set)");
}

std::vector<DescribedOption> DynamicOptions::describe() const {
  std::map<std::string, DescribedOption> all;
  for (const auto& [key, setting] : initial_.settings())
    all[key] = {key, described_value(key, setting.value), false};
  for (const auto& [key, value] : altered_) {
    all[key] = {key, value ? std::optional(described_value(key, *value)) : std::nullopt, true};
  }
  std::vector<DescribedOption> list;
  for (auto& [key, option] : all) list.push_back(std::move(option));
  return list;
}

}  // namespace strom::server
