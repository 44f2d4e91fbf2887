// The pass over a primary-key table. It looks up the source's rows in the target, and the target's keys in
// the source.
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
#include "ingest/database/pass.h"

namespace strom::ingest::database {

namespace {

class KeyPass final : public Pass {
 public:
  KeyPass(Context& context, Table& table, bool full_speed) : Pass(context, table, full_speed) {
    if (kind_ != Kind::kRepair) return;
    last_key_ = state_.last_key;
    counted_ = table.admitted;
  }

 private:
  // Rows or keys that were compared, and whose differences may still be open.
  struct Batch {
    int64_t size = 0;
    int64_t found = 0;  // rows whose key the target had
    std::vector<std::string> last_key = {};
    bool last = false;
  };

  async::Task<Status> advance() override;
  bool has_batch() const override { return batch_.has_value(); }
  bool columns_changed() const {
    return (table_.pass && table_.pass->redefined) || schema_ != mirror_.writer().table().schema_id;
  }
  void repeat_batch();
  async::Task<Status> compare_page();
  async::Task<Status> settle_page();
  async::Task<Result<bool>> resolve_differences();
  async::Task<Status> compare_keys();
  async::Task<Result<std::optional<KeyValues>>> absent_keys(KeyValues keys);
  async::Task<Status> settle_keys();
  async::Task<Status> end_key_step();

  std::optional<model::SchemaId> schema_;  // of the target, while `batch_` and `prefetched_` are valid
  std::optional<Batch> batch_;
  std::vector<std::string> last_key_;  // of the last settled page
  std::optional<CopyPage> prefetched_;
  std::vector<SourceColumn> prefetched_columns_;
  bool compared_all_ = false;
  int64_t shared_keys_ = 0;  // that both sides were seen to have
  const int64_t earlier_removals_ = mirror_.removals();
  KeyValues keys_;                   // of the target, yet to be settled
  std::optional<KeyCount> counted_;  // the result of Step::kCounting
};

async::Task<Status> KeyPass::advance() {
  if (table_.following() && table_.columns.settles_at) {
    repeat_batch();
    position_ = std::max(position_, *table_.columns.settles_at);
    co_return Status();
  }
  if (columns_changed()) repeat_batch();
  schema_ = mirror_.writer().table().schema_id;
  table_.pass.value().redefined = false;
  if (!batch_) {
    if (kind_ == Kind::kRepair && may_write() && !std::exchange(claimed_, true))
      STROM_CO_TRY(from_target(co_await mirror_.begin_repair(state_.count)));
    if (table_.following()) STROM_CO_TRY(co_await ask_paced(&Source::await_visible));
    STROM_CO_TRY(co_await (step_ == Step::kComparing ? compare_page() : compare_keys()));
    if (!batch_) co_return Status();
    if (kind_ != Kind::kAdmission && !mirror_.differences().empty()) {
      position_ = STROM_CO_TRY(co_await ask_paced(&Source::current_position));
      co_return Status();
    }
  }
  co_return co_await (step_ == Step::kComparing ? settle_page() : settle_keys());
}

void KeyPass::repeat_batch() {
  batch_.reset();
  prefetched_.reset();
  mirror_.differences() = {};
}

async::Task<Status> KeyPass::compare_page() {
  SourceTable wanted = table_.described;
  if (kind_ == Kind::kRepair) wanted.only_partitions = state_.unverified.partitions;
  const size_t bytes = page_bytes();
  Result<CopyPage> read = CopyPage();
  if (prefetched_ && prefetched_columns_ == wanted.columns && mirror_.differences().is_recording()) {
    read = *std::exchange(prefetched_, std::nullopt);
  } else {
    repeat_batch();
    read = co_await ask_paced(&Source::copy_page, wanted, last_key_, bytes);
  }
  std::optional<CopyPage> page = STROM_CO_TRY(co_await accept_page(std::move(read)));
  if (!page) co_return Status();
  if (page->rows.empty() && !page->last) {
    retry_read();
    co_return Status();
  }
  blocked_reads_ = 0;
  Batch batch{.size = std::ssize(page->rows), .last_key = std::move(page->last_key), .last = page->last};
  std::optional<async::Started<Result<CopyPage>>> next;
  if (full_speed_ && !batch.last)
    next =
        async::start(worker_.loop(), context_.tables.ask(&Source::copy_page, wanted, batch.last_key, bytes));
  Result<int64_t> found = co_await mirror_.compare(wanted, std::move(page->rows));
  if (next) {
    read = co_await next->join();
    if (!read.ok() && read.code() != kTableBroken) co_return read.error();
    if (read.ok()) prefetched_ = *std::move(read);
    prefetched_columns_ = std::move(wanted.columns);
    mirror_.differences().start_recording();
  }
  batch.found = STROM_CO_TRY(from_target(std::move(found)));
  batch_ = std::move(batch);
  co_return Status();
}

async::Task<Status> KeyPass::settle_page() {
  const int64_t missing = mirror_.differences().count(Differences::Kind::kMissing);
  const int64_t different = mirror_.differences().count(Differences::Kind::kDifferent);
  const bool repairs = kind_ == Kind::kRepair;
  const bool ignores_keys = repairs && (state_.keeps_rows || !state_.unverified.partitions.empty());
  if (missing + different > 0) {
    if (may_write() && !counted_ && !ignores_keys && limits_deletions()) {
      repeat_batch();
      step_ = Step::kCounting;
      co_return Status();
    }
    if (!STROM_CO_TRY(co_await resolve_differences())) co_return Status();
  }
  Batch batch = std::exchange(batch_, std::nullopt).value();
  findings_.compared += batch.size;
  findings_.missing += missing;
  findings_.different += different;
  shared_keys_ += batch.found + (repairs ? missing : 0);
  if (batch.size > 0) last_key_ = std::move(batch.last_key);
  if (repairs) state_.last_key = last_key_;
  if (!batch.last) co_return Status();
  compared_all_ = true;
  if (ignores_keys || (counted_ && counted_->absent == 0)) co_return finish();
  // A key that the user has named may be repeated in the source, and was then met more than once.
  if (table_.described.key_origin != KeyOrigin::kNamed) {
    const std::optional<int64_t> rows = co_await mirror_.row_count();
    if (rows == shared_keys_ - (mirror_.removals() - earlier_removals_)) co_return finish();
  }
  step_ = may_write() && (counted_ || !limits_deletions()) ? Step::kDeleting : Step::kCounting;
  co_return Status();
}

// Writes the differences or drops them. Returns whether the batch is settled.
async::Task<Result<bool>> KeyPass::resolve_differences() {
  Differences& differences = mirror_.differences();
  if (kind_ == Kind::kVerification) {
    differences.clear();
    if (findings_.request != 0 || !worker_.rules().auto_repair) co_return true;
    co_return end(event::Doubted{{Doubt::Kind::kUnlogged, "a scheduled verification found differences"}});
  }
  if (!may_write()) {
    const std::string first = differences.describe_first(mirror_.schema());
    // A further change of the table restarts the pass, or gives a better reason.
    STROM_CO_TRY(co_await read_catalog());
    if (may_write()) co_return false;
    co_return end(event::Broke{fmt::format("{}, which changed {}", state_.doubts().reason, first)});
  }
  if (differences.count(Differences::Kind::kMissing) > 0 && state_.doubts().forbid_new_rows() &&
      !mirror_.writer().table().options.kv_ttl)
    co_return end(event::Broke{kExcludedRowsReason});
  if (claimed_) {
    STROM_CHECK(kind_ == Kind::kRepair && !state_.held, "only a repair of an admitted table writes");
    const int64_t rows = differences.size();
    claimed_ = STROM_CO_TRY(from_target(co_await mirror_.repair(state_.count)));
    if (claimed_) state_.repaired_rows += rows;
  }
  if (!claimed_) repeat_batch();
  co_return claimed_;
}

async::Task<Status> KeyPass::compare_keys() {
  if (keys_.empty()) {
    // Rows that were kept on purpose cannot be told from others that the source lacks.
    if (state_.keeps_rows && kind_ != Kind::kVerification) co_return co_await end_key_step();
    std::optional<KeyValues> next = STROM_CO_TRY(from_target(co_await mirror_.next_keys()));
    if (!next) co_return co_await end_key_step();
    keys_ = *std::move(next);
    if (keys_.empty()) co_return Status();
  }
  Result<std::optional<KeyValues>> absent = co_await absent_keys(keys_);
  if (absent.code() == kTableBroken) {
    const std::string marker = table_.described.marker;
    STROM_CO_TRY(co_await read_catalog());
    if (table_.described.marker != marker) co_return Status();
    co_return end(event::Broke{"failed to compare the table's keys: " + absent.error().message});
  }
  std::optional<KeyValues> keys = STROM_CO_TRY(std::move(absent));
  if (!keys) {
    retry_read();
    co_return Status();
  }
  blocked_reads_ = 0;
  batch_ = Batch{.size = std::ssize(keys_)};
  co_return from_target(co_await mirror_.expect_absent(*std::move(keys)));
}

// Calls Source::missing_keys() with keys of the target's types.
async::Task<Result<std::optional<KeyValues>>> KeyPass::absent_keys(KeyValues keys) {
  const model::Schema& schema = mirror_.schema();
  const SourceTable wanted{state_.name, state_.id, source_key_columns(schema, table_.described)};
  if (wanted.columns.size() != schema.primary_key().size())
    co_return make_error(kTableBroken, "the source lacks a column of the key");
  KeyValues unfit = convert_keys(keys, wanted.columns, schema, KeySide::kSource);
  if (keys.empty()) co_return std::optional(std::move(unfit));
  std::optional<KeyValues> absent =
      STROM_CO_TRY(co_await ask_paced(&Source::missing_keys, wanted, std::move(keys)));
  if (!absent) co_return absent;
  convert_keys(*absent, wanted.columns, schema, KeySide::kTarget);
  std::ranges::move(unfit, std::back_inserter(*absent));
  co_return absent;
}

async::Task<Status> KeyPass::settle_keys() {
  const int64_t absent = mirror_.differences().size();
  const bool deletes = step_ == Step::kDeleting;
  if (absent > 0 && kind_ != Kind::kVerification && (deletes || !may_write())) {
    // A pass without a limit has not counted, and a pass that may not write stops in any case.
    STROM_CO_TRY(co_await check_absent_keys(
        {deletes && counted_ ? counted_->keys : INT64_MAX, scanned_.absent + absent}));
    if (columns_changed()) co_return Status();
  }
  if (state_.keeps_rows) {
    findings_.kept += absent;
  } else if (absent > 0 && (deletes || !may_write())) {
    if (!STROM_CO_TRY(co_await resolve_differences())) co_return Status();
    findings_.extra += absent;
  }
  mirror_.differences().clear();
  scanned_.keys += std::exchange(batch_, std::nullopt).value().size;
  scanned_.absent += absent;
  keys_.clear();
  co_return Status();
}

async::Task<Status> KeyPass::end_key_step() {
  if (step_ == Step::kDeleting || kind_ == Kind::kVerification) co_return finish();
  const KeyCount counted = counted_.emplace(std::exchange(scanned_, {}));
  STROM_CO_TRY(co_await check_absent_keys(counted));
  if (kind_ == Kind::kAdmission) co_return end(event::Admitted{counted});
  if (compared_all_ && counted.absent == 0) co_return finish();
  step_ = compared_all_ ? Step::kDeleting : Step::kComparing;
  co_return Status();
}

}  // namespace

std::unique_ptr<Pass> Pass::of_keys(Context& context, Table& table, bool full_speed) {
  return std::make_unique<KeyPass>(context, table, full_speed);
}

}  // namespace strom::ingest::database
