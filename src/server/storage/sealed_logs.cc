#include "server/storage/sealed_logs.h"

#include <string>

#include "model/node_paths.h"
#include "replica/log_record.h"

namespace strom::server {

async::Task<Result<std::map<model::TableBucket, model::Offset>>> read_sealed_ends(metastore::Metastore& store,
                                                                                  model::ServerId server) {
  const std::string path = fmt::format("{}/{}", model::node_paths::kInventory, server);
  std::map<model::TableBucket, model::Offset> ends;
  const auto pages = STROM_CO_TRY(co_await store.children(path));
  for (const std::string& name : pages) {
    const auto node = STROM_CO_TRY(co_await store.get(fmt::format("{}/{}", path, name)));
    if (!node) continue;
    const auto page = STROM_CO_TRY(replica::InventoryPage::parse_json(as_text(node->data)));
    for (const auto& [bucket, record] : page.records) {
      if (record.sealed) ends[bucket] = record.committed;
    }
  }
  co_return ends;
}

}  // namespace strom::server
