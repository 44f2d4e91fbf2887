// The steps of a pass. It looks up the source's rows in the target, and the target's keys in the source.
//
//   counting    finds how many keys the source lacks, and stops the table if they are too many
//   comparing   writes missing and different rows
//   deleting    removes the keys that the source lacks
//
// Counting precedes the first write, so a pass that finds no difference defers it. It is then needless if the
// target's row count shows that every key was met.
//
// The table keeps following the stream, and the source may be ahead of it. A batch is therefore settled only
// when the stream has reached the position after its query, without the values that changes have overwritten.
#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

// Changes wait while a page is read, so pages are smaller for a while after one has arrived.
constexpr size_t kBusyPageBytes = 512 << 10;
constexpr Millis kBusyPeriod{5000};

}  // namespace

async::Task<Status> Driver::advance_pass(Table& table) {
  Pass& pass = *table.pass;
  if (table.following && table.columns.settles_at) {
    repeat_batch(table);
    pass.position = std::max(pass.position, *table.columns.settles_at);
    co_return Status();
  }
  const model::SchemaId schema = table.mirror.writer().table().schema_id;
  if (std::exchange(pass.schema, schema) != schema) repeat_batch(table);
  if (!pass.batch) {
    if (pass.kind == Pass::Kind::kRepair && may_write(table) && !std::exchange(pass.claimed, true)) {
      const Status claimed = co_await table.mirror.begin_repair(table.state.count);
      if (!claimed.ok()) co_return absorb(table, claimed);
    }
    if (table.following) STROM_CO_TRY(co_await ask_paced(pass, &Source::await_visible));
    STROM_CO_TRY(co_await (pass.step == Pass::Step::kComparing ? compare_page(table) : compare_keys(table)));
    if (!pass.batch || !table.in_pass()) co_return Status();
    if (table.following && !table.mirror.differences().empty()) {
      pass.position = STROM_CO_TRY(co_await ask_paced(pass, &Source::current_position));
      co_return Status();
    }
  }
  co_return co_await (pass.step == Pass::Step::kComparing ? settle_page(table) : settle_keys(table));
}

bool Driver::may_write(const Table& table) const {
  return table.pass->kind != Pass::Kind::kVerification && worker_.can_repair() &&
         table.state.doubts().allow_writes(worker_.rules());
}

bool Driver::limits_deletions(const Table& table) const {
  return table.state.held || !table.state.doubts().lift_deletion_limit(worker_.rules());
}

void Driver::repeat_batch(Table& table) {
  table.pass->batch.reset();
  table.pass->prefetched.reset();
  table.mirror.differences() = {};
}

async::Task<Status> Driver::compare_page(Table& table) {
  Pass& pass = *table.pass;
  SourceTable wanted = table.described;
  if (pass.kind == Pass::Kind::kRepair) wanted.only_partitions = table.state.unverified.partitions;
  const size_t bytes = worker_.loop().now() < last_change_ + kBusyPeriod ? kBusyPageBytes : kPageBytes;
  Result<CopyPage> read = CopyPage();
  if (pass.prefetched && pass.prefetched_columns == wanted.columns &&
      table.mirror.differences().is_recording()) {
    read = *std::exchange(pass.prefetched, std::nullopt);
  } else {
    repeat_batch(table);
    read = co_await ask_paced(pass, &Source::copy_page, wanted, pass.last_key, bytes);
  }
  const async::Instant read_end = worker_.loop().now();
  std::optional<CopyPage> page = STROM_CO_TRY(co_await accept_page(table, std::move(read)));
  if (!pass.full_speed) charge_query(read_end);  // That may have read the catalog.
  if (!page || !table.in_pass()) co_return Status();
  if (page->rows.empty() && !page->last) {
    retry_read(table);
    co_return Status();
  }
  pass.blocked_reads = 0;
  Pass::Batch batch{
      .size = std::ssize(page->rows), .last_key = std::move(page->last_key), .last = page->last};
  std::optional<async::Started<Result<CopyPage>>> next;
  if (pass.full_speed && !batch.last)
    next = async::start(worker_.loop(), ask(&Source::copy_page, wanted, batch.last_key, bytes));
  const Result<int64_t> found = co_await table.mirror.compare(wanted, std::move(page->rows));
  if (next) {
    read = co_await next->join();
    if (!read.ok() && read.code() != kTableBroken) co_return read.error();
    if (read.ok()) pass.prefetched = *std::move(read);
    pass.prefetched_columns = std::move(wanted.columns);
    table.mirror.differences().start_recording();
  }
  if (!found.ok()) co_return absorb(table, found.error());
  batch.found = *found;
  pass.batch = std::move(batch);
  co_return Status();
}

async::Task<Status> Driver::settle_page(Table& table) {
  Pass& pass = *table.pass;
  const int64_t missing = table.mirror.differences().count(Differences::Kind::kMissing);
  const int64_t different = table.mirror.differences().count(Differences::Kind::kDifferent);
  const bool repairs = pass.kind == Pass::Kind::kRepair;
  const bool ignores_keys = repairs && (table.state.keeps_rows || !table.state.unverified.partitions.empty());
  if (missing + different > 0) {
    if (may_write(table) && !pass.counted && !ignores_keys && limits_deletions(table)) {
      repeat_batch(table);
      pass.step = Pass::Step::kCounting;
      co_return Status();
    }
    if (!STROM_CO_TRY(co_await resolve_differences(table))) co_return Status();
  }
  Pass::Batch batch = *std::exchange(pass.batch, std::nullopt);
  pass.findings.compared += batch.size;
  pass.findings.missing += missing;
  pass.findings.different += different;
  pass.shared_keys += batch.found + (repairs ? missing : 0);
  if (batch.size > 0) pass.last_key = std::move(batch.last_key);
  if (repairs) table.state.last_key = pass.last_key;
  if (!batch.last) co_return Status();
  pass.compared_all = true;
  bool complete = ignores_keys || (pass.counted && pass.counted->absent == 0);
  // A key that the user has named may be repeated in the source, and was then met more than once.
  if (!complete && table.described.key_origin != KeyOrigin::kNamed) {
    const std::optional<int64_t> rows = co_await table.mirror.row_count();
    complete = rows == pass.shared_keys - (table.mirror.removals() - pass.earlier_removals);
  }
  if (complete) finish_pass(table);
  const bool deletes = may_write(table) && (pass.counted || !limits_deletions(table));
  pass.step = deletes ? Pass::Step::kDeleting : Pass::Step::kCounting;
  co_return Status();
}

async::Task<Result<bool>> Driver::resolve_differences(Table& table) {
  Pass& pass = *table.pass;
  Differences& differences = table.mirror.differences();
  if (pass.kind == Pass::Kind::kVerification) {
    if (pass.findings.request == 0 && worker_.rules().auto_repair)
      raise_doubt(table, {Doubt::Kind::kUnlogged, "a scheduled verification found differences"});
    differences.clear();
    co_return table.in_pass();
  }
  if (!may_write(table)) {
    const std::string first = differences.describe_first(table.mirror.schema());
    // A further change of the table restarts the pass, or gives a better reason.
    STROM_CO_TRY(co_await read_catalog());
    if (table.in_pass() && !may_write(table))
      stop_until_resync(table, fmt::format("{}, which changed {}", table.state.doubts().reason, first));
    co_return false;
  }
  if (differences.count(Differences::Kind::kMissing) > 0 && table.state.doubts().forbid_new_rows() &&
      !table.mirror.writer().table().options.kv_ttl) {
    stop_until_resync(table, kExcludedRowsReason);
    co_return false;
  }
  if (pass.claimed) {
    const int64_t rows = differences.size();
    const Result<bool> written = co_await table.mirror.repair(table.state.count);
    if (!written.ok()) STROM_CO_TRY(absorb(table, written.error()));
    pass.claimed = written.ok() && *written;
    if (pass.claimed) table.state.repaired_rows += rows;
  }
  if (!pass.claimed) repeat_batch(table);
  co_return pass.claimed;
}

async::Task<Status> Driver::compare_keys(Table& table) {
  Pass& pass = *table.pass;
  if (pass.keys.empty()) {
    // Rows that were kept on purpose cannot be told from others that the source lacks.
    if (table.state.keeps_rows && pass.kind != Pass::Kind::kVerification)
      co_return co_await end_key_step(table);
    Result<std::optional<KeyValues>> next = co_await table.mirror.next_keys();
    if (!next.ok()) co_return absorb(table, next.error());
    if (!next->has_value()) co_return co_await end_key_step(table);
    pass.keys = std::move(**next);
    if (pass.keys.empty()) co_return Status();
  }
  Result<std::optional<KeyValues>> absent = co_await absent_keys(table, pass.keys);
  if (absent.code() == kTableBroken) {
    const std::string marker = table.described.marker;
    STROM_CO_TRY(co_await read_catalog());
    if (table.in_pass() && table.described.marker == marker)
      stop_until_resync(table, "failed to compare the table's keys: " + absent.error().message);
    co_return Status();
  }
  if (!absent.ok()) co_return absent.error();
  if (!absent->has_value()) {
    retry_read(table);
    co_return Status();
  }
  pass.blocked_reads = 0;
  pass.batch = Pass::Batch{.size = std::ssize(pass.keys)};
  co_return absorb(table, co_await table.mirror.expect_absent(std::move(**absent)));
}

async::Task<Result<std::optional<KeyValues>>> Driver::absent_keys(Table& table, KeyValues keys) {
  const model::Schema& schema = table.mirror.schema();
  const SourceTable wanted{table.state.name, table.state.id, source_key_columns(schema, table.described)};
  if (wanted.columns.size() != schema.primary_key().size())
    co_return make_error(kTableBroken, "the source lacks a column of the key");
  KeyValues unfit = convert_keys(keys, wanted.columns, schema, KeySide::kSource);
  if (keys.empty()) co_return std::optional(std::move(unfit));
  std::optional<KeyValues> absent =
      STROM_CO_TRY(co_await ask_paced(*table.pass, &Source::missing_keys, wanted, std::move(keys)));
  if (!absent) co_return absent;
  convert_keys(*absent, wanted.columns, schema, KeySide::kTarget);
  std::ranges::move(unfit, std::back_inserter(*absent));
  co_return absent;
}

async::Task<Status> Driver::settle_keys(Table& table) {
  Pass& pass = *table.pass;
  const int64_t absent = table.mirror.differences().size();
  const bool deletes = pass.step == Pass::Step::kDeleting;
  if (absent > 0 && pass.kind != Pass::Kind::kVerification && (deletes || !may_write(table))) {
    // A pass without a limit has not counted, and a pass that may not write stops in any case.
    const KeyCount count{deletes && pass.counted ? pass.counted->keys : INT64_MAX,
                         pass.scanned.absent + absent};
    STROM_CO_TRY(co_await check_absent_keys(table, count));
    if (!table.in_pass() || pass.schema != table.mirror.writer().table().schema_id) co_return Status();
  }
  if (table.state.keeps_rows) {
    pass.findings.kept += absent;
  } else if (absent > 0 && (deletes || !may_write(table))) {
    if (!STROM_CO_TRY(co_await resolve_differences(table))) co_return Status();
    pass.findings.extra += absent;
  }
  table.mirror.differences().clear();
  pass.scanned.keys += std::exchange(pass.batch, std::nullopt)->size;
  pass.scanned.absent += absent;
  pass.keys.clear();
  co_return Status();
}

async::Task<Status> Driver::check_absent_keys(Table& table, KeyCount count) {
  TableState& state = table.state;
  if (count.absent == 0 || state.keeps_rows || state.unverified.resynced) co_return Status();
  const model::OnTruncate on_truncate = worker_.rules().on_truncate;
  const auto too_many = [&] { return limits_deletions(table) && count.exceeds_deletion_limit(); };
  // Only the catalog may show that a partition was removed.
  if (on_truncate != model::OnTruncate::kDelete || too_many()) STROM_CO_TRY(co_await read_catalog());
  if (!table.in_pass() || state.keeps_rows) co_return Status();
  const Doubts doubts = state.doubts();
  if (doubts.truncated && on_truncate == model::OnTruncate::kKeep) {
    state.keeps_rows = true;
  } else if (doubts.truncated && on_truncate == model::OnTruncate::kStop) {
    stop_until_resync(table, doubts.reason);
  } else if (too_many()) {
    state.last_pass = {.time = model::Timestamp(worker_.wall_ms()),
                       .compared = table.pass->findings.compared,
                       .extra = count.absent};
    stop_until_resync(table, fmt::format("{}, and the source lacks {} of the target's {} rows. Check that it "
                                         "is the right source, because a resync deletes them",
                                         doubts.reason, count.absent, count.keys));
  }
  co_return Status();
}

async::Task<Status> Driver::end_key_step(Table& table) {
  Pass& pass = *table.pass;
  if (pass.step == Pass::Step::kDeleting || pass.kind == Pass::Kind::kVerification) {
    finish_pass(table);
    co_return Status();
  }
  pass.counted = std::exchange(pass.scanned, {});
  STROM_CO_TRY(co_await check_absent_keys(table, *pass.counted));
  if (!table.in_pass()) co_return Status();
  if (pass.kind == Pass::Kind::kAdmission) co_return co_await admit(table);
  if (pass.compared_all && pass.counted->absent == 0) finish_pass(table);
  pass.step = pass.compared_all ? Pass::Step::kDeleting : Pass::Step::kComparing;
  co_return Status();
}

}  // namespace strom::ingest::database
