#include "server/coordinator/recorded_log.h"

#include <algorithm>
#include <map>

#include "base/contains.h"
#include "model/node_paths.h"
#include "replica/log_record.h"

namespace strom::server {

namespace {

async::Task<Result<replica::InventoryPage>> read_whole_inventory(metastore::Metastore& store,
                                                                 model::ServerId server) {
  replica::InventoryPage all;
  const std::string path = fmt::format("{}/{}", model::node_paths::kInventory, server);
  for (const std::string& name : STROM_CO_TRY(co_await store.children(path))) {
    const auto node = STROM_CO_TRY(co_await store.get(fmt::format("{}/{}", path, name)));
    if (!node) continue;
    auto page = STROM_CO_TRY(replica::InventoryPage::parse_json(as_text(node->data)));
    all.records.merge(page.records);
  }
  co_return all;
}

}  // namespace

async::Task<Result<coordinator::LogEnds>> read_recorded_ends(metastore::Metastore& store,
                                                             model::ServerId server) {
  const replica::InventoryPage inventory = STROM_CO_TRY(co_await read_whole_inventory(store, server));
  coordinator::LogEnds ends;
  for (const auto& [bucket, record] : inventory.records)
    ends[bucket] = {.offset = record.committed, .epoch = record.served_in};
  co_return ends;
}

async::Task<Result<std::optional<RecordedLog>>> read_recorded_log(metastore::Metastore& store,
                                                                  model::TableBucket bucket,
                                                                  coordinator::BucketState state) {
  const model::LeaderAndIsr& leadership = state.leadership;
  std::map<model::ServerId, replica::LogRecord> records;
  for (const model::ServerId server : state.replicas) {
    const replica::InventoryPage inventory = STROM_CO_TRY(co_await read_whole_inventory(store, server));
    if (inventory.records.contains(bucket)) records.emplace(server, inventory.records.at(bucket));
  }
  if (records.empty()) co_return std::optional<RecordedLog>();
  // What a replica recorded before the last unclean election has been given up already.
  const auto is_outdated = [&](const auto& entry) { return entry.second.served_in < leadership.loss_epoch; };
  if (!std::ranges::all_of(records, is_outdated)) std::erase_if(records, is_outdated);
  RecordedLog log;
  for (const auto& [server, record] : records) {
    log.start = std::max(log.start, record.start);
    log.end = std::max(log.end, record.committed);
    // No row was committed without these replicas.
    const bool had_all =
        contains(leadership.isr, server) || contains(leadership.eligible, server) ||
        (leadership.isr.empty() && !leadership.unclean.empty() && leadership.unclean.back() == server);
    log.is_exact = log.is_exact || (record.sealed && (had_all || state.replicas.size() == 1));
  }
  co_return std::optional(log);
}

}  // namespace strom::server
