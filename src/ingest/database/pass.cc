#include "ingest/database/pass.h"

namespace strom::ingest::database {

namespace {

// No source or target returns this code. It unwinds a step whose pass has ended.
constexpr ErrorCode kPassEnded = ErrorCode::kNoRebalanceInProgress;
// The load is averaged over this period, so that a small table is compared without a pause.
constexpr Millis kLoadWindow{250};
constexpr Millis kBlockedReadPause{100};
constexpr int kMaxBlockedReads = 30;
// Changes wait while a page is read, so pages are smaller for a while after one has arrived.
constexpr size_t kBusyPageBytes = 512 << 10;
constexpr Millis kBusyPeriod{5000};

}  // namespace

Pass::Pass(Context& context, Table& table, bool full_speed)
    : context_(context),
      worker_(context.tables.worker),
      table_(table),
      state_(table.state),
      mirror_(table.mirror),
      kind_(table.pass.value().kind),
      full_speed_(full_speed),
      step_(kind_ == Kind::kAdmission ? Step::kCounting : Step::kComparing),
      position_(table.pass_position.value_or(0)),
      findings_{.request = table.pass.value().request} {}

Millis Pass::time_to_step() const {
  if (table_.following() && !context_.tables.has_reached(table_, position_)) return Millis::max();
  const async::Instant next =
      full_speed_ || has_batch() || finished_ ? retry_at_ : std::max(retry_at_, context_.next_query);
  return std::max(Millis(0), std::chrono::ceil<Millis>(next - worker_.loop().now()));
}

async::Task<Result<std::optional<Event>>> Pass::step() {
  STROM_CHECK(!ended() && !outcome_, "a pass takes no step after its end");
  if (finished_) co_return finished_;
  const Status advanced = co_await advance();
  if (!advanced.ok() && advanced.code() != kPassEnded) co_return advanced.error();
  // ANS-2: rows that were found equal may be those of a commit that the stream has yet to reach.
  if (kind_ == Kind::kRepair && !ended() && outcome_ &&
      std::holds_alternative<event::PassFinished>(*outcome_)) {
    finished_ = std::exchange(outcome_, std::nullopt);
    position_ = STROM_CO_TRY(co_await context_.tables.ask(&Source::current_position));
  }
  // A checkpoint in the background may have stopped the table.
  co_return ended() ? std::nullopt : outcome_;
}

model::PassProgress Pass::progress() const {
  namespace name = model::pass_step;
  if (step_ == Step::kComparing) return {std::string(name::kComparing), may_write(), findings_.compared};
  return {std::string(step_ == Step::kCounting ? name::kCounting : name::kDeleting), may_write(),
          scanned_.keys};
}

Error Pass::end(std::optional<Event> outcome) {
  outcome_ = std::move(outcome);
  return {kPassEnded, ""};
}

Error Pass::finish() {
  findings_.time = model::Timestamp(worker_.wall_ms());
  findings_.repaired = may_write();
  return end(event::PassFinished{findings_});
}

async::Task<Status> Pass::read_catalog() {
  STROM_CO_TRY(co_await context_.catalog.read());
  co_return ended() ? end(std::nullopt) : Status();
}

async::Task<Result<std::optional<CopyPage>>> Pass::accept_page(Result<CopyPage> page) {
  const async::Instant start = worker_.loop().now();
  std::optional<CopyPage> accepted =
      STROM_CO_TRY(co_await context_.catalog.accept_page(table_, std::move(page)));
  charge_query(start);
  if (ended()) co_return end(std::nullopt);
  co_return accepted;
}

async::Task<Status> Pass::check_absent_keys(KeyCount count) {
  if (count.absent == 0 || state_.keeps_rows || state_.unverified.resynced) co_return Status();
  const model::OnTruncate on_truncate = worker_.rules().on_truncate;
  const auto too_many = [&] { return limits_deletions() && count.exceeds_deletion_limit(); };
  // Only the catalog may show that a partition was removed.
  if (on_truncate != model::OnTruncate::kDelete || too_many()) STROM_CO_TRY(co_await read_catalog());
  const Doubts doubts = state_.doubts();
  if (doubts.truncated && on_truncate == model::OnTruncate::kKeep) state_.keeps_rows = true;
  if (state_.keeps_rows) co_return Status();
  if (doubts.truncated && on_truncate == model::OnTruncate::kStop) co_return end(event::Broke{doubts.reason});
  if (!too_many()) co_return Status();
  state_.last_pass = {
      .time = model::Timestamp(worker_.wall_ms()), .compared = findings_.compared, .extra = count.absent};
  co_return end(event::Broke{
      fmt::format("{}, and the source lacks {} of the target's {} rows. Check that it is the right "
                  "source, because a resync deletes them",
                  doubts.reason, count.absent, count.keys)});
}

void Pass::charge_query(async::Instant start) {
  if (full_speed_) return;
  const auto share = std::chrono::duration_cast<async::Duration>((worker_.loop().now() - start) /
                                                                 worker_.rules().repair_load);
  context_.next_query =
      std::max(context_.next_query, async::Instant{start.ns - async::Duration(kLoadWindow).count()}) + share;
}

size_t Pass::page_bytes() const {
  return worker_.loop().now() < context_.stream.last_change() + kBusyPeriod ? kBusyPageBytes : kPageBytes;
}

void Pass::retry_read() {
  retry_at_ = worker_.loop().now() + kBlockedReadPause;
  stuck_ = ++blocked_reads_ % kMaxBlockedReads == 0;
}

bool Pass::may_write() const {
  return kind_ != Kind::kVerification && worker_.can_repair() &&
         state_.doubts().allow_writes(worker_.rules());
}

bool Pass::limits_deletions() const {
  return state_.held || !state_.doubts().lift_deletion_limit(worker_.rules());
}

}  // namespace strom::ingest::database
