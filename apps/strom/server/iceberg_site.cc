#include "strom/server/iceberg_site.h"

#include "base/remote_dirs.h"
#include "base/strings.h"
#include "model/store_settings.h"
#include "server/access/token_scope.h"

namespace strom::app {

Result<catalog::TableSite> iceberg_site(const server::ServerFacts& facts, const Options& options,
                                        const model::TableInfo& table) {
  constexpr model::LakeFormat kFormat = model::LakeFormat::kIceberg;
  const coordinator::LakeConfig lake(options, facts.remote_data_dir, facts.standalone);
  std::vector<std::string> roots{facts.remote_data_dir};
  for (RemoteDir& dir : STROM_TRY(remote_dirs(options))) roots.push_back(std::move(dir.path));
  auto layout = server::StorageLayout::of(std::move(roots), lake);
  const std::string warehouse = lake.location(kFormat);
  layout.iceberg_warehouse = without_final_slashes(warehouse);
  // Only Paimon tables can have another name in the lake.
  const std::string directory =
      fmt::format("{}/{}/{}", layout.iceberg_warehouse, table.path.database, table.path.table);
  const model::Properties settings = lake.child_options();
  model::Properties store = model::store_settings(settings, kFormat);
  if (const std::string* token = settings.find("datalake.iceberg.s3.session-token"))
    store.set("s3.session-token", *token);
  return catalog::TableSite{.directory = directory,
                            .exclusive = layout.lake_directory(table.path, table.properties) == directory &&
                                         !layout.covers(facts.backup_dir),
                            .store = std::move(store)};
}

}  // namespace strom::app
