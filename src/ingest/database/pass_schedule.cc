// The driver's schedule of passes: which tables are in doubt, whose turn it is, and how long the source
// rests.
#include "base/logging.h"
#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

constexpr Millis kTurnLength{1000};
// Doubts that keep arriving are collected for this long, unless a sync waits.
constexpr Millis kPassInterval{1000};
// The load is averaged over this period, so that a small table is compared without a pause.
constexpr Millis kLoadWindow{250};
constexpr Millis kBlockedReadPause{100};
constexpr int kMaxBlockedReads = 30;

}  // namespace

void Driver::raise_doubt(Table& table, const Doubt& doubt) {
  using enum Doubt::Kind;
  TableState& state = table.state;
  if (state.phase == Phase::kNew) return;
  if (doubt.kind == kIgnoredChange || (doubt.kind == kCascade && table.described.append_only)) {
    state.ignored_changes = true;
    return;
  }
  if (doubt.kind == kLogGap && !worker_.rules().auto_repair) return stop_until_resync(table, doubt.reason);
  if (doubt.kind == kSwapped || doubt.kind == kLogGap) return interrupt(table, doubt);
  if (doubt.kind == kTruncated && worker_.rules().on_truncate != model::OnTruncate::kStop)
    state.keeps_rows = worker_.rules().on_truncate == model::OnTruncate::kKeep;
  Pass* pass = table.in_pass() ? &*table.pass : nullptr;
  // A truncation also shows as a rewrite, and frequent ones must not keep their pass from ending.
  const bool restarts = doubt.kind == kDefinition && !(pass != nullptr && state.unverified.truncated);
  if (pass != nullptr) {
    pass->outdated = true;
    if (doubt.kind == kDefinition) pass->schema.reset();
    // A repair takes the place of a scheduled verification.
    pass->ended = restarts || (pass->kind == Pass::Kind::kVerification && pass->findings.request == 0);
  }
  if (restarts && state.phase == Phase::kCopied) {
    state.unverified.add(std::exchange(state.queued, {}));
    state.last_key.clear();
  }
  const bool begun = (table.in_pass() && table.pass->kind == Pass::Kind::kRepair) ||
                     (state.phase == Phase::kCopied && !state.last_key.empty());
  (begun ? state.queued : state.unverified).add(Doubts::of(doubt));
  table.pass_position.reset();
  table.admitted.reset();
}

void Driver::charge_query(async::Instant start) {
  const auto share = std::chrono::duration_cast<async::Duration>((worker_.loop().now() - start) /
                                                                 worker_.rules().repair_load);
  next_query_ =
      std::max(next_query_, async::Instant{start.ns - async::Duration(kLoadWindow).count()}) + share;
}

// A table that stays locked gives up its turn.
void Driver::retry_read(Table& table) {
  Pass& pass = *table.pass;
  pass.retry_at = worker_.loop().now() + kBlockedReadPause;
  if (++pass.blocked_reads % kMaxBlockedReads != 0) return;
  pass.ended = std::ranges::any_of(tables_, [&](const Table& other) { return wants_pass(other, pass.kind); });
}

// A verification waits for the doubts that precede its request, as a sync does.
async::Task<Status> Driver::take_verify_requests() {
  const auto is_new = [this](const Table& table) {
    const int64_t known = table.verify ? table.verify->request.number : table.state.answered_request();
    return table.following && worker_.verify_request(table.state.target).number > known;
  };
  std::vector<std::pair<Table*, model::VerifyRequest>> requests;
  for (Table& table : tables_) {
    if (is_new(table)) requests.emplace_back(&table, worker_.verify_request(table.state.target));
    if (table.verify && !table.verify->after_passes && has_reached(table, table.verify->position))
      table.verify->after_passes = table.passes_to_settle();
    if (worker_.rules().verify_every && table.following && table.state.verified_ms == 0)
      table.state.verified_ms = worker_.wall_ms();
  }
  if (requests.empty()) co_return Status();
  STROM_CO_TRY(co_await read_catalog());
  const LogPosition position = STROM_CO_TRY(co_await ask(&Source::current_position));
  for (const auto& [table, request] : requests) {
    table->verify = PendingVerify{.request = request, .position = position};
    if (table->pass && table->pass->kind == Pass::Kind::kVerification &&
        (request.full_speed && !table->pass->full_speed))
      table->pass->ended = true;
  }
  // A scheduled verification can take hours, and a user is waiting.
  Table* verified = passes_[static_cast<size_t>(Pass::Kind::kVerification)];
  if (verified != nullptr && verified->pass->findings.request == 0) verified->pass->ended = true;
  co_return Status();
}

bool Driver::wants_pass(const Table& table, Pass::Kind kind) const {
  const TableState& state = table.state;
  if (table.pass || !table.active() || table.drains_to) return false;
  if (kind == Pass::Kind::kAdmission) return state.held;
  if (!table.following) return false;
  if (kind == Pass::Kind::kRepair)
    return !state.unverified.empty() && (sync_ || worker_.loop().now() >= table.next_pass);
  if (table.verify) return table.verify->after_passes && table.has_settled(*table.verify->after_passes);
  const std::optional<Millis> interval = worker_.rules().verify_every;
  return interval && state.unverified.empty() && worker_.wall_ms() - state.verified_ms >= interval->count() &&
         std::ranges::none_of(tables_, [](const Table& other) { return other.following && other.verify; });
}

async::Task<Status> Driver::start_pass(Table& table, Pass::Kind kind) {
  Pass pass{.kind = kind,
            .full_speed = worker_.rules().repair_load >= 1,
            .earlier_removals = table.mirror.removals()};
  if (table.following && !table.pass_position) {
    // Earlier changes have the old values, and must not be taken to resolve a difference.
    const LogPosition position = STROM_CO_TRY(co_await ask(&Source::current_position));
    for (Table& other : tables_) {
      if (other.following && !other.pass_position) other.pass_position = position;
    }
  }
  pass.position = table.pass_position.value_or(0);
  if (kind == Pass::Kind::kAdmission) {
    pass.step = Pass::Step::kCounting;
  } else if (kind == Pass::Kind::kRepair) {
    pass.full_speed = pass.full_speed || table.state.unverified.resynced;
    pass.last_key = table.state.last_key;
    pass.counted = std::exchange(table.admitted, std::nullopt);
  } else if (table.verify) {
    pass.full_speed = pass.full_speed || table.verify->request.full_speed;
    pass.findings.request = table.verify->request.number;
  }
  table.pass = std::move(pass);
  if (kind != Pass::Kind::kAdmission && !table.state.unverified.cascaded)
    log_info("ingest", "comparison started pipeline={} table={}", worker_.pipeline().name,
             table.state.target);
  co_return Status();
}

async::Task<Status> Driver::admit(Table& table) {
  table.pass->ended = true;
  table.state.held = false;
  if (!table.pass->outdated) table.admitted = table.pass->counted;
  co_return co_await follow_columns(table);
}

void Driver::finish_pass(Table& table) {
  if (!table.in_pass()) return;
  TableState& state = table.state;
  model::PassFindings& findings = table.pass->findings;
  const bool repairs = table.pass->kind == Pass::Kind::kRepair;
  const bool whole_table = !repairs || state.unverified.partitions.empty();
  findings.time = model::Timestamp(worker_.wall_ms());
  findings.repaired = may_write(table);
  table.pass->ended = true;
  // Cascades can cause a pass every second.
  if (!state.unverified.cascaded) {
    log_info("ingest",
             "comparison finished pipeline={} table={} rows={} missing={} different={} extra={} repaired={}",
             worker_.pipeline().name, state.target, findings.compared, findings.missing, findings.different,
             findings.extra, findings.repaired);
  }
  if (whole_table || !state.last_pass || state.last_pass->repaired || state.last_pass->equal())
    state.last_pass = findings;
  if (whole_table && state.verified_ms != 0) state.verified_ms = worker_.wall_ms();
  if (findings.request != 0) {
    state.last_verify = findings;
    if (table.verify && table.verify->request.number == findings.request) table.verify.reset();
  }
  if (!repairs) return;
  if (state.unverified.resynced) state.copied_rows = findings.compared;
  state.unverified = std::exchange(state.queued, {});
  state.last_key.clear();
  ++table.passes;
  table.next_pass = worker_.loop().now() + kPassInterval;
}

// Replaces the passes that have ended. The search goes round the tables, so that each gets its turn.
async::Task<Status> Driver::schedule_passes() {
  for (Table*& table : passes_) {
    if (table == nullptr || table->in_pass()) continue;
    co_await table->mirror.end_comparison();
    std::exchange(table, nullptr)->pass.reset();
  }
  STROM_CO_TRY(co_await take_verify_requests());
  for (size_t kind = 0; kind < Pass::kKinds; ++kind) {
    for (size_t tried = 0; passes_[kind] == nullptr && tried < tables_.size(); ++tried) {
      Table& table = tables_[next_table_[kind]++ % tables_.size()];
      if (!wants_pass(table, static_cast<Pass::Kind>(kind))) continue;
      STROM_CO_TRY(co_await start_pass(table, static_cast<Pass::Kind>(kind)));
      passes_[kind] = &table;
    }
  }
  if (passes_[turn_] != nullptr && worker_.loop().now() < turn_end_) co_return Status();
  turn_end_ = worker_.loop().now() + kTurnLength;
  for (size_t tried = 0; tried < Pass::kKinds; ++tried) {
    turn_ = (turn_ + 1) % Pass::kKinds;
    if (passes_[turn_] != nullptr) break;
  }
  co_return Status();
}

Millis Driver::time_to_pass_step() const {
  const Table* table = passes_[turn_];
  if (table == nullptr) return Millis::max();
  if (!table->in_pass()) return Millis(0);
  const Pass& pass = *table->pass;
  if (table->following && !has_reached(*table, pass.position)) return Millis::max();
  const async::Instant next =
      pass.full_speed || pass.batch ? pass.retry_at : std::max(pass.retry_at, next_query_);
  return std::max(Millis(0), std::chrono::ceil<Millis>(next - worker_.loop().now()));
}

async::Task<Status> Driver::compare_some() {
  STROM_CO_TRY(co_await schedule_passes());
  if (time_to_pass_step() > Millis(0) || !passes_[turn_]->in_pass()) co_return Status();
  Table& table = *passes_[turn_];
  co_return co_await (table.mirror.is_log() ? advance_log_pass(table) : advance_pass(table));
}

}  // namespace strom::ingest::database
