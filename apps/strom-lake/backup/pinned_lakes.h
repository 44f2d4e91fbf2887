// PinnedLakes: the lake snapshots that one copy of the backup has pinned, and the stores of their files.
// Calls block; one thread at a time, and no loop, except where noted.
#pragma once

#include <map>
#include <unordered_map>

#include "backup_copy/survey.h"
#include "backup_copy/transfer.h"
#include "tier/lake_copy.h"

namespace strom::app {

class PinnedLakes {
 public:
  // The references outlive it. `options` supply the secrets of the warehouses.
  PinnedLakes(async::Runtime& runtime, client::Connection& connection, model::Properties options)
      : runtime_(runtime), connection_(connection), options_(std::move(options)) {}

  // Whether a copy holds the table's lake table. Other formats than Paimon and Iceberg are left out.
  static bool is_copied(const backup_copy::TableNodes& table);

  // Pins the table's registered snapshot, in place of an earlier one.
  Status pin(const backup_copy::TableNodes& table);
  // Keeps the pins from lapsing. A failure shows when a file is missing.
  void renew();
  // Lists the files of the pinned snapshot.
  Result<backup_copy::LakeCopy> describe(model::TableId table);
  // Returns a reader for the runtime's first loop, which passes all but the described files to `others`.
  backup_copy::Reader reader(backup_copy::Reader others);
  // Returns a warning for each pin that stays until it lapses.
  std::vector<std::string> unpin_all();

 private:
  struct Pin {
    model::TableInfo table;
    model::LakeTableNode node;
    const tier::Warehouse* warehouse = nullptr;
    std::string description;
  };

  async::Runtime& runtime_;
  client::Connection& connection_;
  const model::Properties options_;
  std::map<model::LakeFormat, tier::Warehouse> warehouses_;
  std::map<model::TableId, Pin> pins_;
  std::unordered_map<std::string, lake::Store*> stores_;  // by the path of a file
};

}  // namespace strom::app
