#include "replica/transaction_recovery.h"

#include <algorithm>

#include "async/worker.h"
#include "base/logging.h"
#include "base/parse_integer.h"
#include "log/log_directory.h"
#include "replica/inventory.h"
#include "replica/lake_source.h"
#include "replica/replica.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

constexpr std::string_view kLossOffsetFile = "loss-offset";
constexpr size_t kMaxLossOffsetBytes = 4096;
// A transaction may be this much older than its coordinator says, since the request takes time.
constexpr Millis kTransactionAgeMargin = std::chrono::seconds(5);

// Otherwise the open transaction may be an earlier one, whose abort is lost.
bool is_commit_of(const DecidedCommit& commit, const model::OpenTransaction& open,
                  const log::LastMarker* last) {
  if (commit.producer != open.producer || (last != nullptr && last->covers(commit.number))) return false;
  const model::TransactionNumber previous(commit.number.value - 1);
  return commit.has_own_epoch || previous.value == 0 || (last != nullptr && last->covers(previous));
}

}  // namespace

std::optional<LossOffset> LossOffset::parse(std::string_view text) {
  const size_t space = text.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  const auto loss_epoch = parse_integer<int32_t>(text.substr(0, space), 0);
  const auto lost_at = parse_integer<int64_t>(text.substr(space + 1), 0);
  if (!loss_epoch || !lost_at) return std::nullopt;
  return LossOffset{model::LeaderEpoch(*loss_epoch), Offset(*lost_at)};
}

std::string LossOffset::to_string() const { return fmt::format("{} {}", epoch, offset); }

Task<Status> TransactionRecovery::prepare(const model::LeaderAndIsr& role) {
  if (role.loss_epoch <= loss_epoch_ || role.leader == model::kNoServer) co_return Status();
  loss_epoch_ = role.loss_epoch;
  learned_ = replica_.loop().now();
  if (!replica_.table().is_topic()) co_return Status();
  const Offset lost_at = STROM_CO_TRY(co_await replica_.durability_->find_loss(role));
  replica_.log().set_lost_at(lost_at);
  co_return Status();
}

// The file is written before the first append of a loss epoch. A leader without it is therefore the first
// one, unless the inventory shows that an earlier release has served here.
Task<Result<Offset>> TransactionRecovery::record_loss(const model::LeaderAndIsr& role) const {
  const Replica::Config& config = replica_.config_;
  const log::Log& log = replica_.log();
  const bool leads = role.leader == config.server;
  const bool begins = leads && role.loss_epoch == role.leader_epoch;
  const auto record = config.inventory != nullptr ? config.inventory->find(replica_.bucket()) : std::nullopt;
  const bool has_served = !begins && record && record->served_in >= role.loss_epoch;
  Offset found = leads && !has_served ? log.next_offset() : Offset(0);
  // A leader that succeeds itself has lost no marker, so the coordinators can still decide.
  if (begins && replica_.leads_ && role.leader_epoch == replica_.leader_epoch().next()) found = log.lost_at();
  async::Runtime& runtime = log.directory().runtime();
  const std::string path = async::join_path(log.path(), kLossOffsetFile);
  const auto load_or_store = [&, end = log.next_offset()]() -> Status {
    if (!begins && runtime.disk().may_exist(path)) {
      const Buffer text = STROM_TRY(runtime.disk().read_file(path, kMaxLossOffsetBytes));
      const std::optional<LossOffset> known = LossOffset::parse(as_text(text));
      if (known && known->epoch == role.loss_epoch) {
        found = known->offset;
        return {};
      }
      if (!known) found = end;  // Any open transaction may be cut off.
    }
    return runtime.disk().replace_file(path, as_bytes(LossOffset{role.loss_epoch, found}.to_string()));
  };
  STROM_CO_TRY(co_await async::run_on(runtime.pool(), replica_.loop(), load_or_store));
  co_return std::min(found, log.next_offset());
}

bool TransactionRecovery::may_have_lost_within(Millis period) const {
  return loss_epoch_.value >= 0 && replica_.loop().now() - learned_ <= period + kTransactionAgeMargin;
}

Result<bool> TransactionRecovery::can_commit(model::Producer producer, Millis age) const {
  STROM_TRY(replica_.check_leads());
  if (loss_epoch_.value < 0) return true;
  const log::Log& log = replica_.log();
  if (!log.transactions().is_known()) {
    return make_error(ErrorCode::kNotEnoughReplicas,
                      "bucket {} is rebuilding its lost writer snapshots; retry", replica_.bucket());
  }
  const model::OpenTransaction* open = log.transactions().find_open(producer.id);
  // Either the producer has written nothing here, or its batches are lost or aborted.
  if (open == nullptr || open->producer != producer) return !may_have_lost_within(age);
  if (open->is_resumed && may_have_lost_within(age)) return false;
  // A log with an intact end may still have lost remote segments.
  const bool began_with_loss = loss_epoch_ == replica_.leader_epoch();
  return open->first_offset >= (began_with_loss ? replica_.leader_start() : log.lost_at());
}

bool TransactionRecovery::has_cut_off() const {
  const auto& open = replica_.log().transactions().open();
  return !open.empty() && open.begin()->first < replica_.log().lost_at();
}

Offset TransactionRecovery::isr_floor() const {
  const log::Log& log = replica_.log();
  Offset floor = replica_.high_watermark();
  if (log.lost_at() == Offset(0)) return floor;
  if (has_cut_off() || !log.transactions().is_known()) return Offset(INT64_MAX);
  for (const log::TransactionState::Ended& ended : log.transactions().history().ended) {
    if (ended.first_offset < log.lost_at()) floor = std::max(floor, ended.marker_offset.next());
  }
  return floor;
}

Task<Result<std::set<Offset>>> TransactionRecovery::committed_at_coordinators() {
  std::set<Offset> committed;
  const SettleTransactions& settle = replica_.config_.settle_transactions;
  if (!settle) co_return committed;
  const log::Log& log = replica_.log();
  std::vector<model::Producer> producers;
  for (const auto& [first, open] : log.transactions().open()) {
    if (first < log.lost_at()) producers.push_back(open.producer);
  }
  const auto commits = STROM_CO_TRY(co_await settle(replica_.bucket(), std::move(producers)));
  for (const DecidedCommit& commit : commits) {
    const model::OpenTransaction* open = log.transactions().find_open(commit.producer.id);
    if (open != nullptr && is_commit_of(commit, *open, log.writers().last_marker(commit.producer.id)))
      committed.insert(open->first_offset);
  }
  co_return committed;
}

// Tiering copies only committed records (TXN-4), so a first record in the lake proves a commit.
Task<Result<std::set<Offset>>> TransactionRecovery::committed_in_lake() {
  LakeSource* lake = replica_.config_.lake;
  if (lake == nullptr || !replica_.table().options.lake_enabled) co_return std::set<Offset>();
  const auto end = STROM_CO_TRY(co_await lake->registered_end(replica_.path().path, replica_.bucket()));
  if (!end) co_return std::set<Offset>();
  LakeSource::Records wanted;
  for (const auto& [first, open] : replica_.log().transactions().open()) {
    if (first < end->offset) wanted.emplace(first.value, open.started.value);
  }
  if (wanted.empty()) co_return std::set<Offset>();
  co_return co_await lake->find_records(replica_.table_, replica_.bucket().bucket, *end, std::move(wanted));
}

Task<Status> TransactionRecovery::end_cut_off() {
  const model::LeaderEpoch term = replica_.leader_epoch();
  const Offset lost_at = replica_.log().lost_at();
  const std::set<Offset> decided = STROM_CO_TRY(co_await committed_at_coordinators());
  const Result<std::set<Offset>> tiered = co_await committed_in_lake();
  if (!tiered.ok()) {
    co_return reword(tiered.error(),
                     "failed to look for commits in the lake: {}; if the lake is lost, set {}=false",
                     tiered.error().message, model::kLakeEnabledKey);
  }
  const log::Log& log = replica_.log();
  while (replica_.is_leader() && replica_.leader_epoch() == term && log.lost_at() == lost_at &&
         has_cut_off()) {
    const model::OpenTransaction open = log.transactions().open().begin()->second;
    const bool commits = decided.contains(open.first_offset) || tiered->contains(open.first_offset);
    log_warn("replica", "{} a transaction after data loss bucket={} table={} producer={} offset={}",
             commits ? "committing" : "aborting", replica_.bucket(), replica_.path(), open.producer.id,
             open.first_offset);
    // The next epoch keeps the producer from continuing as if the bucket still had its earlier batches.
    const auto epoch = static_cast<int16_t>(std::min(open.producer.epoch + 1, INT16_MAX));
    const model::TransactionMarker marker{{open.producer.id, epoch}, kNoTransactionNumber, commits};
    // A marker may need followers to be committed, and they join only once all markers are appended.
    const Status written = co_await replica_.transactions().write_marker(marker, replica_.loop().now());
    if (written.code() != ErrorCode::kRequestTimeOut || log.transactions().open().contains(open.first_offset))
      STROM_CO_TRY(written);
  }
  co_return Status();
}

}  // namespace strom::replica
