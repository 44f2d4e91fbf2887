// Options that are altered while the servers run.
#include <algorithm>
#include <array>

#include <fmt/ranges.h>

#include "auth/lockout.h"
#include "auth/security_config.h"
#include "base/options_dynamic.h"
#include "base/remote_dirs.h"
#include "coordinator/admission.h"
#include "coordinator/plan.h"
#include "coordinator/settlement.h"
#include "model/node_paths.h"
#include "model/store_settings.h"

namespace strom::coordinator {

using metastore::Operation;
using Entries = Options::Alterations;

namespace {

auto find_entry(const Entries& entries, std::string_view key) {
  return std::ranges::find(entries, key, [](const auto& entry) -> std::string_view { return entry.first; });
}

Status change_credentials(Entries& entries, const Settings& settings,
                          const AlterClusterConfigs::Change& change) {
  const auto altered = settings.options.altered(entries);
  const auto value =
      auth::change_credentials((altered.ok() ? *altered : settings.options).get(option::kSaslCredentials),
                               *change.value, change.kind == AlterClusterConfigs::Change::Kind::kAppend);
  if (!value.ok()) return Error{ErrorCode::kConfig, value.error().message};
  std::erase_if(entries, [&change](const auto& entry) { return entry.first == change.key; });
  entries.emplace_back(change.key, *value);
  return {};
}

// Of remote.data.dirs.
Status change_list(Entries& entries, const Settings& settings, const AlterClusterConfigs::Change& change) {
  const auto altered = settings.options.altered(entries);
  const auto dirs = remote_dirs(altered.ok() ? *altered : settings.options);
  std::vector<std::string> paths;
  for (const RemoteDir& dir : dirs.ok() ? *dirs : std::vector<RemoteDir>()) paths.push_back(dir.path);
  // A directory that is listed keeps its place, because its weight has the same position.
  if (change.kind == AlterClusterConfigs::Change::Kind::kSubtract) {
    std::erase(paths, *change.value);
  } else if (std::ranges::count(paths, *change.value) == 0) {
    paths.push_back(*change.value);
  }
  std::erase_if(entries, [&change](const auto& entry) { return entry.first == change.key; });
  entries.emplace_back(change.key, fmt::format("{}", fmt::join(paths, ",")));
  return {};
}

Status change(Entries& entries, const Settings& settings, const AlterClusterConfigs::Change& change) {
  using Kind = AlterClusterConfigs::Change::Kind;
  STROM_TRY(check_alterable(change.key));
  if (change.key == "security.sasl.plain.credentials" && change.kind != Kind::kSubtract &&
      (change.value.value_or("") + ",").contains(":******,")) {
    return make_error(ErrorCode::kConfig,
                      "{} has the placeholder ****** for a password; give each user's real password",
                      change.key);
  }
  auto found = find_entry(entries, change.key);
  switch (change.kind) {
    case Kind::kSet:
      if (found != entries.end()) entries.erase(found);
      entries.emplace_back(change.key, change.value);
      return {};
    case Kind::kDelete:
      if (found != entries.end()) entries.erase(found);
      return {};
    case Kind::kAppend:
    case Kind::kSubtract:
      if (change.key == "remote.data.dirs" && change.value) return change_list(entries, settings, change);
      if (change.key == "security.sasl.plain.credentials" && change.value)
        return change_credentials(entries, settings, change);
      return make_error(ErrorCode::kConfig,
                        "option '{}' is not a list, so append and subtract are not supported; use set",
                        change.key);
  }
  return make_error(
      ErrorCode::kConfig,
      "invalid operation {} on option '{}'; valid values: 0 (set), 1 (delete), 2 (append), 3 (subtract)",
      static_cast<int32_t>(change.kind), change.key);
}

// Only a request that sets the type or the URI is checked, so that a stored mistake blocks no other change.
Status check_iceberg_catalog_change(const Options& altered, const AlterClusterConfigs& event) {
  constexpr std::string_view kTypeOption = "datalake.iceberg.type";
  constexpr std::string_view kUriOption = "datalake.iceberg.uri";
  // The Flink job can use every type that Iceberg's Java library knows.
  constexpr auto kCatalogTypes =
      std::to_array<std::string_view>({"hadoop", "rest", "hive", "glue", "nessie", "jdbc", "bigquery"});
  const bool is_set = std::ranges::any_of(event.changes, [&](const AlterClusterConfigs::Change& one) {
    return one.kind == AlterClusterConfigs::Change::Kind::kSet &&
           (one.key == kTypeOption || one.key == kUriOption);
  });
  const model::Properties values = model::lake_settings(altered);
  if (!is_set || !values.contains(kTypeOption)) return {};
  const std::string type = to_lower(*values.find(kTypeOption));
  if (std::ranges::count(kCatalogTypes, std::string_view(type)) == 0) {
    return make_error(ErrorCode::kConfig, "option '{}' is '{:.200}'; valid values: {}", kTypeOption, type,
                      fmt::join(kCatalogTypes, ", "));
  }
  const std::string* uri = values.find(kUriOption);
  if (type != "rest" || uri == nullptr || uri->starts_with("http://") || uri->starts_with("https://"))
    return {};
  return make_error(ErrorCode::kConfig, "option '{}' must be an http or https URL for a REST catalog",
                    kUriOption);
}

// A catalog's options for its store take the values of the server's options of the same meaning.
Status check_lake_store_changes(const AlterClusterConfigs& event) {
  for (const AlterClusterConfigs::Change& change : event.changes) {
    if (change.kind != AlterClusterConfigs::Change::Kind::kSet || !change.value) continue;
    for (const model::LakeFormat format : {model::LakeFormat::kPaimon, model::LakeFormat::kIceberg}) {
      for (const auto& [key, value] : model::store_settings({{change.key, *change.value}}, format)) {
        const auto parsed = Options::from_settings(std::vector<OptionSetting>{{key, value, change.key}});
        if (!parsed.ok()) return Error{ErrorCode::kConfig, parsed.error().message};
      }
    }
  }
  return {};
}

// With a lower minimum there may be enough in-sync replicas, so that nobody else needs to stay eligible.
void let_watermarks_go(const State& state, const Settings& settings, const Options& altered, Plan& plan) {
  const auto minimum = static_cast<size_t>(altered.get(option::kMinInSyncReplicas));
  if (minimum >= min_in_sync(state, settings)) return;
  Settlement settlement(state, minimum, plan);
  state.each_bucket([&](const BucketPlace& place, const TableBucket& bucket) {
    if (!place.bucket->leadership.eligible.empty()) settlement.decide(place, bucket);
  });
  settlement.tell_servers();
  plan.in_parts = true;
}

}  // namespace

Plan plan_alter_cluster_configs(const State& state, const Settings& settings,
                                const AlterClusterConfigs& event) {
  Plan plan;
  model::DynamicConfig config = state.config;
  for (const AlterClusterConfigs::Change& one : event.changes) {
    Status changed = change(config.entries, settings, one);
    if (changed.ok()) continue;
    plan.reply = std::move(changed);
    return plan;
  }
  if (config == state.config) return plan;
  const std::string json = config.to_json();
  plan.reply = check_document_size(ErrorCode::kConfig, "the dynamic configuration", json.size(),
                                   state.config.to_json().size());
  if (!plan.reply.ok()) return plan;
  // Together with what the file says: one option may bound another.
  const auto options = settings.options.altered(config.entries);
  if (!options.ok()) {
    plan.reply = make_error(ErrorCode::kConfig, "{}", options.error().message);
    return plan;
  }
  plan.reply = check_iceberg_catalog_change(*options, event);
  if (plan.reply.ok()) plan.reply = check_lake_store_changes(event);
  if (!plan.reply.ok()) return plan;
  const auto current = settings.options.altered(state.config.entries);
  // This also validates users and quotas.
  if (const Status security = auth::check_no_lockout(current.ok() ? *current : settings.options, *options);
      !security.ok()) {
    plan.reply = Error{ErrorCode::kConfig, security.error().message};
    return plan;
  }
  plan.writes.push_back(Operation::put(std::string(model::node_paths::kDynamicConfig), to_buffer(json)));
  plan.changes.push_back(PutConfig{std::move(config)});
  let_watermarks_go(state, settings, *options, plan);
  return plan;
}

// Each directory earns its weight with each table; the one that is due most pays for all. Equal weights take
// turns.
std::string take_remote_dir(const State& state, const Settings& settings, Plan& plan) {
  const auto altered = settings.options.altered(state.config.entries);
  const auto dirs = remote_dirs(altered.ok() ? *altered : settings.options);
  if (!dirs.ok() || dirs->empty()) return settings.remote_data_dir;
  std::map<std::string, int64_t> credits;
  int64_t all = 0;
  const RemoteDir* next = nullptr;
  for (const RemoteDir& dir : *dirs) {
    const auto before = state.remote_dir_credits.find(dir.path);
    credits[dir.path] = (before == state.remote_dir_credits.end() ? 0 : before->second) + dir.weight;
    all += dir.weight;
    if (dir.weight > 0 && (next == nullptr || credits[dir.path] > credits[next->path])) next = &dir;
  }
  credits[next->path] -= all;
  plan.changes.push_back(PutRemoteDirCredits{std::move(credits)});
  return next->path;
}

size_t min_in_sync(const State& state, const Settings& settings) {
  const std::string_view key = option_rows()[option::kMinInSyncReplicas.row].key;
  const auto altered = find_entry(state.config.entries, key);
  if (altered != state.config.entries.end()) {
    const auto options = settings.options.altered({*altered});
    if (options.ok()) return static_cast<size_t>(options->get(option::kMinInSyncReplicas));
  }
  return static_cast<size_t>(settings.options.get(option::kMinInSyncReplicas));
}

std::string lake_format(const State& state, const Settings& settings) {
  const std::string_view key = option_rows()[option::kDatalakeFormat.row].key;
  const auto altered = find_entry(state.config.entries, key);
  if (altered == state.config.entries.end()) return settings.options.get(option::kDatalakeFormat);
  return to_lower(trim(altered->second.value_or("")));
}

}  // namespace strom::coordinator
