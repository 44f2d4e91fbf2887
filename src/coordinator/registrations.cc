#include "coordinator/registrations.h"

#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;

namespace {

struct RegistrationWatches final : metastore::Watch {
  std::unique_ptr<metastore::Watch> servers;
  std::unique_ptr<metastore::Watch> features;
};

std::optional<std::string> reason_to_refuse(const model::FeatureList& listed, const model::Features& used) {
  if (!listed.names)
    return "it is a Fluss server, which cannot be part of a Strom cluster; stop it, or replace it with Strom";
  for (const std::string& feature : used) {
    if (!listed.lists(feature))
      return fmt::format("it does not support the feature '{}', which the cluster uses; upgrade it", feature);
  }
  return std::nullopt;
}

}  // namespace

Task<Result<model::Features>> read_used_features(metastore::Metastore& store) {
  const auto names = STROM_CO_TRY(co_await store.children(std::string(model::kFeaturesNode)));
  co_return model::Features(names.begin(), names.end());
}

Task<Result<Registrations>> read_registrations(metastore::Metastore& store) {
  const model::Features used = STROM_CO_TRY(co_await read_used_features(store));
  const std::string parent(model::node_paths::kTabletServerIds);
  const auto names = STROM_CO_TRY(co_await store.children(parent));
  Registrations found;
  for (const std::string& name : names) {
    const std::string path = fmt::format("{}/{}", parent, name);
    const auto id = model::node_paths::parse_tablet_server(path);
    const auto node = STROM_CO_TRY(co_await store.get(path));
    if (!id || !node) continue;
    auto registration = STROM_CO_TRY(model::TabletServerRegistration::parse_json(as_text(node->data)));
    auto listed = STROM_CO_TRY(model::FeatureList::parse_json(as_text(node->data)));
    if (const auto reason = reason_to_refuse(listed, used)) {
      found.refused[*id] = fmt::format("tablet server {} ({}) gets no role: {}", *id,
                                       model::to_string(registration.endpoints), *reason);
      continue;
    }
    found.admitted[*id] = std::move(registration);
    found.features[*id] = std::move(listed);
  }
  co_return found;
}

std::unique_ptr<metastore::Watch> watch_registrations(metastore::Metastore& store,
                                                      const std::function<void()>& changed) {
  auto watches = std::make_unique<RegistrationWatches>();
  watches->servers = store.watch(std::string(model::node_paths::kTabletServerIds), changed);
  watches->features = store.watch(std::string(model::kFeaturesNode), changed);
  return watches;
}

}  // namespace strom::coordinator
