// The driver's work on columns: keeping those of a target in step with the catalog and the log.
#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

// The log can show a schema change shortly before the catalog does.
constexpr int kCatalogAttempts = 10;
constexpr Millis kCatalogPause{200};

}  // namespace

void Driver::set_described(Table& table, SourceTable described) { table.described = std::move(described); }

async::Task<Status> Driver::follow_columns(Table& table) {
  Result<model::ColumnChanges> changes = changes_to_follow(table.mirror.schema(), table.described);
  if (!changes.ok()) {
    if (changes.code() != kTableBroken) co_return changes.error();
    stop_until_resync(table, changes.error().message);
    co_return Status();
  }
  co_return absorb(table, co_await table.mirror.alter(*std::move(changes)));
}

// Afterwards the mirror has adopted the definition, or the table is stopped.
async::Task<Status> Driver::adopt(Table& table, std::shared_ptr<const SourceTable> definition) {
  for (int attempt = 0; table.following; ++attempt) {
    const Status adopted = table.mirror.adopt(definition);
    if (adopted.ok()) break;
    if (attempt == kCatalogAttempts) {
      stop_until_resync(table, adopted.error().message);
      break;
    }
    if (attempt > 0) co_await async::sleep_for(worker_.loop(), kCatalogPause);
    STROM_CO_TRY(co_await read_catalog());
  }
  co_return Status();
}

}  // namespace strom::ingest::database
