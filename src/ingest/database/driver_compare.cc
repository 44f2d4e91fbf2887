// The driver's comparison of a table with its source, after a change that may have altered rows without
// logging them. It looks up the source's rows in the target, and then the target's keys in the source. The
// table keeps following the stream, and the source may be ahead of it, so a difference counts only if the
// stream has not overwritten it by the position at which it was found.
#include "base/logging.h"
#include "ingest/database/driver.h"

namespace strom::ingest::database {

void Driver::raise_doubt(Table& table, const Doubt& doubt) {
  table.state.unverified = doubt.reason;
  if (table.state.phase == Phase::kCopied) table.state.last_key.clear();
  table.comparison.reset();
  table.mirror.forget_differences();
}

// Tables are compared one after the other, which bounds the memory for differences.
Driver::Table* Driver::next_to_compare() {
  for (Table& table : tables_) {
    if (!table.following || table.state.unverified.empty()) continue;
    return !table.comparison || reached_ >= table.comparison->position ? &table : nullptr;
  }
  return nullptr;
}

async::Task<Status> Driver::compare_some(Table& table) {
  TableState& state = table.state;
  if (!table.comparison) {
    // Earlier changes have the old values, and must not be taken to resolve a difference.
    const LogPosition position = STROM_CO_TRY(co_await ask(&Source::current_position));
    table.comparison = RowComparison{.position = position, .last_key = state.last_key};
    log_info("ingest", "comparison started pipeline={} table={}", worker_.pipeline().name, state.target);
    co_return Status();
  }
  if (!table.mirror.differences().empty()) {
    // A further change of the table restarts the comparison, or gives a better reason.
    STROM_CO_TRY(co_await read_catalog());
    if (table.comparison) {
      stop_until_resync(table, fmt::format("{}, which changed {}", state.unverified,
                                           table.mirror.differences().describe_first(table.mirror.schema())));
    }
    co_return Status();
  }
  state.last_key = table.comparison->last_key;
  STROM_CO_TRY(co_await ask(&Source::await_visible));
  if (table.comparison->scans_target) {
    STROM_CO_TRY(co_await compare_keys(table));
  } else {
    STROM_CO_TRY(co_await compare_page(table));
  }
  if (!table.mirror.differences().empty())
    table.comparison->position = STROM_CO_TRY(co_await ask(&Source::current_position));
  co_return Status();
}

async::Task<Status> Driver::compare_page(Table& table) {
  std::optional<CopyPage> page = STROM_CO_TRY(co_await read_page(table));
  if (!page) co_return Status();
  STROM_CHECK(table.comparison.has_value(), "read_page() returns nothing if the marker has changed");
  if (!page->rows.empty()) table.comparison->last_key = std::move(page->last_key);
  table.comparison->scans_target = page->last;
  co_return absorb(table, co_await table.mirror.compare(table.described, std::move(page->rows)));
}

async::Task<Status> Driver::compare_keys(Table& table) {
  KeyValues& keys = table.comparison->keys;
  if (keys.empty()) {
    Result<std::optional<KeyValues>> next = co_await table.mirror.next_keys();
    if (!next.ok()) co_return absorb(table, next.error());
    if (!next->has_value()) {
      table.state.unverified.clear();
      table.state.last_key.clear();
      table.comparison.reset();
      log_info("ingest", "comparison finished pipeline={} table={}", worker_.pipeline().name,
               table.state.target);
      co_return Status();
    }
    keys = std::move(**next);
  }
  const model::Schema& schema = table.mirror.schema();
  SourceTable wanted{.name = table.state.name, .id = table.state.id};
  for (const std::string& name : schema.primary_key())
    wanted.columns.push_back({name, schema.find(name)->type.with_nullable(true)});
  Result<std::optional<KeyValues>> missing = co_await ask(&Source::missing_keys, wanted, keys);
  if (missing.code() == kTableBroken) {
    stop_until_resync(table, fmt::format("{}, and comparing its keys failed: {}", table.state.unverified,
                                         missing.error().message));
    co_return Status();
  }
  if (!missing.ok()) co_return missing.error();
  if (!missing->has_value()) co_return Status();
  keys.clear();
  co_return absorb(table, co_await table.mirror.expect_absent(std::move(**missing)));
}

}  // namespace strom::ingest::database
