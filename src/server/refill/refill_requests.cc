// STROM_REFILL: the part of Refills that serves a statement's client.
#include "async/join.h"
#include "base/logging.h"
#include "coordinator/feature_gate.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "coordinator/replace/refill.h"
#include "model/partition.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/submit.h"
#include "server/refill/rebuilds.h"
#include "server/refill/refills.h"

namespace strom::server {

using async::Task;
using coordinator::AdvanceRefill;
using coordinator::TableState;
using model::Refill;
using proto::RefillRequest;
using proto::RefillResponse;

namespace {

constexpr async::Duration kRefillReportPause = std::chrono::milliseconds(250);
constexpr size_t kMaxRefillLeases = 100'000;

Task<Result<RefillResponse>> refill_at_home(Home& home, RefillRequest request, std::string client) {
  const auto refills = home.refills;
  if (refills == nullptr) co_return why_no_coordinator(home.metastore);
  if (const auto rebuilds = home.rebuilds; request.is_switch() && request.is_rebuild()) {
    if (request.action() != RefillRequest::DECIDE)
      co_return make_error(ErrorCode::kInvalidTable, "a rebuild takes only the action DECIDE");
    co_return co_await rebuilds->advance(table_path(request.table_path()), model::TableId(request.table_id()),
                                         model::ReplacementId(request.id()), std::move(client));
  }
  co_return co_await refills->serve(std::move(request), std::move(client));
}

Task<Result<RefillResponse>> handle_refill(Services& services, std::string client, RefillRequest request) {
  STROM_CO_TRY(check_change_count(request.scope_size()));
  auto response =
      co_await services.home([request, client](Home& home) { return refill_at_home(home, request, client); });
  ++*services.facts().table_changes;  // The response may overtake UPDATE_METADATA.
  co_return response;
}

// The spec gets the order of the table's keys.
Result<model::PartitionSpec> checked_scope(const TableState& table, const RefillRequest& request) {
  model::PartitionSpec ordered;
  for (const std::string& key : table.registration.partition_keys) {
    const auto entry = std::ranges::find(request.scope(), key, &proto::PbKeyValue::key);
    if (entry == request.scope().end()) continue;
    if (const auto reason = model::invalid_name_reason(entry->value()))
      return make_error(ErrorCode::kPartitionSpecInvalid, "invalid value for partition key {}: {}", key,
                        *reason);
    ordered.entries.emplace_back(key, entry->value());
  }
  if (std::ssize(ordered.entries) == request.scope_size()) return ordered;
  return make_error(ErrorCode::kPartitionSpecInvalid,
                    "the scope names a column that is no partition key of {}", table.path);
}

}  // namespace

void serve_refills(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with_client<rpc::ApiKey::kRefill>(dispatcher, services, handle_refill);
}

Task<Result<RefillResponse>> Refills::serve(RefillRequest request, std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const model::TablePath path = table_path(request.table_path());
  STROM_CO_TRY(model::validate_table_name(path.table));
  if (request.is_switch()) {
    Statement statement{.path = path, .id = model::ReplacementId(request.id()), .is_switch = true};
    if (request.has_successor_id()) statement.successor = model::TableId(request.successor_id());
    co_return co_await serve_switch(std::move(statement), request.action(), std::move(client));
  }
  const TableState* table = state_.find_table(path);
  if (table == nullptr || table->id().value != request.table_id())
    co_return make_error(ErrorCode::kTableNotExist,
                         "table {} was dropped, altered or recreated during the statement", path);
  const Statement statement{path,
                            table->id(),
                            model::SchemaId(request.schema_id()),
                            model::ReplacementId(request.id()),
                            coordinator::refill_scope(*table, STROM_CO_TRY(checked_scope(*table, request))),
                            request.with_rows()};
  if (request.action() == RefillRequest::BEGIN) co_return co_await begin(statement, std::move(client));
  if (request.action() == RefillRequest::WAIT) co_return co_await wait(statement);
  if (request.action() == RefillRequest::LEAVE) co_return co_await leave(statement);
  if (is_decided(statement)) co_return report(statement);
  STROM_CO_TRY(renew(statement));
  if (request.action() == RefillRequest::RENEW) co_return RefillResponse();
  co_return co_await decide(statement, std::move(client));
}

// The table of a refill exists at the call.
Task<Result<std::string>> Refills::find_obstacle(Statement statement) {
  if (!statement.is_switch) {
    const TableState& table = *state_.find_table(statement.table);
    if (table.registration.refill.step == Refill::Step::kLost) co_return model::lost_refill_error(table.path);
    if (std::string reason = coordinator::why_no_refill(table); !reason.empty()) co_return reason;
    Result<model::Schema> removable = table.schema;
    if (coordinator::is_lake_table(table))
      removable = co_await lake_.check_removal(table.path, table.id(), table.schema_id);
    if (removable.code() == ErrorCode::kNotCoordinatorLeader) co_return removable.error();
    if (!removable.ok()) co_return "its lake cannot be rewritten now; see `strom lake status`";
  }
  const Status supported = co_await coordinator::check_feature(coordinator_, model::feature::kRefills);
  if (supported.code() == ErrorCode::kUnsupportedVersion) co_return "a server runs an older release";
  STROM_CO_TRY(supported);
  co_return "";
}

Task<Result<RefillResponse>> Refills::begin(Statement statement, std::string client) {
  RefillResponse response;
  if (std::string obstacle = STROM_CO_TRY(co_await find_obstacle(statement)); !obstacle.empty()) {
    response.set_obstacle(std::move(obstacle));
    co_return response;
  }
  if (leases_.size() >= kMaxRefillLeases)
    co_return make_error(ErrorCode::kRequestTimeOut, "{} overwrites have begun in ten minutes; retry later",
                         leases_.size());
  STROM_CO_TRY(co_await coordinator::require_feature(coordinator_, model::feature::kRefills));
  statement.id = replacements_.begin_keeping().id;
  lease_of(statement.path, statement.id);
  const Status begun = co_await coordinator_.submit(
      coordinator::BeginRefill{statement.table, statement.schema, statement.id, statement.scope,
                               statement.with_rows, statement.is_switch},
      std::move(client));
  // The table itself can still be written.
  if (begun.code() == ErrorCode::kInvalidReplicationFactor) {
    response.set_obstacle(fmt::format("the new rows cannot be staged: {}", begun.error().message));
    co_return response;
  }
  STROM_CO_TRY(begun);
  response.set_id(statement.id.value);
  co_return response;
}

Refills::Lease* Refills::find_lease(const Statement& statement) {
  const bool may_be_inherited =
      statement.id.value > 0 && statement.id.value < first_own_id_ && leases_.size() < kMaxRefillLeases;
  const bool is_running = !statement.is_switch && state_.find_table(statement.table) != nullptr &&
                          state_.find_table(statement.table)->registration.refill.id == statement.id;
  return may_be_inherited || is_running || leases_.contains({statement.path, statement.id})
             ? &lease_of(statement.path, statement.id)
             : nullptr;
}

// A request that is delayed past the statement's end must decide nothing (REP-3).
Status Refills::renew(const Statement& statement) {
  Lease* lease = find_lease(statement);
  if (lease == nullptr || has_lapsed(*lease, kRefillLease))
    return make_error(ErrorCode::kInvalidTable,
                      "the coordinator has not heard of the statement for {} s, and has ended it",
                      std::chrono::duration_cast<std::chrono::seconds>(kRefillLease).count());
  lease->heard = scope_.loop().now();
  return {};
}

// Returns the end of the bucket's log.
Task<Result<int64_t>> Refills::fsync_bucket(model::TableBucket bucket) {
  const BucketLink link(site_, bucket, [this] { return coordinator_.check_leads(); });
  const BucketLink::Stored stored = STROM_CO_TRY(co_await link.stored());
  if (stored.end > model::Offset(0)) STROM_CO_TRY(co_await link.fsync(stored));
  co_return stored.end.value;
}

bool Refills::is_decided(const Statement& statement) const {
  const TableState* table = state_.find_table(statement.table);
  if (table == nullptr) return false;
  const Refill& refill = table->registration.refill;
  return refill.id == statement.id || refill.undoes == statement.id || replacements_.find(statement.id);
}

// REP-1.
Task<Result<Refills::Secured>> Refills::secure_successor(Statement statement) {
  const TableState* successor = state_.find_table(model::successor_path(statement.path, statement.id.value));
  if (successor == nullptr)
    co_return make_error(ErrorCode::kInvalidTable, "the new rows of {} are gone", statement.path);
  Secured secured{.successor = successor->id()};
  const std::vector<model::TableBucket> buckets = buckets_in(*successor, {});
  std::shared_ptr<BackupUploads>& kept = lease_of(statement.path, statement.id).uploads;
  if (kept == nullptr) kept = std::make_shared<BackupUploads>(home_, *successor, buckets);
  const std::shared_ptr<BackupUploads> uploads = kept;
  RefillResponse early;
  early.set_step(RefillResponse::BUILDING);
  if (!co_await uploads->poll(site_)) {
    co_await async::sleep_for(scope_.loop(), kRefillUploadPoll, &scope_.stop_source());
    early.set_progress(home_.now().value);
    co_return Secured{early};
  }
  if (!uploads->error().empty())
    log_warn("coordinator", "overwriting a table although the backup lacks its new rows table={} reason={}",
             statement.path, uploads->error());
  const auto fsync_one = [this](model::TableBucket bucket) { return fsync_bucket(bucket); };
  for (auto& end : co_await async::for_each(scope_.loop(), buckets, 4 * kRefilledBucketsAtOnce, fsync_one)) {
    if (!end.ok()) co_return Error{ErrorCode::kRequestTimeOut, end.error().message};
    secured.records += *end;
  }
  if (statement.is_switch || co_await has_room_for_copy(home_, site_, secured.successor) ||
      is_decided(statement))
    co_return secured;
  early.set_obstacle("the servers' disks lack room for two copies of the new rows");
  co_return Secured{early};
}

std::string Refills::backup_warning(const Statement& statement) const {
  const auto own = leases_.find({statement.path, statement.id});
  if (own == leases_.end() || !own->second.uploads || own->second.uploads->error().empty()) return "";
  return fmt::format(
      "a restore may find neither the old nor the new rows of {} until `strom backup now` succeeds: {}",
      statement.path, own->second.uploads->error());
}

Task<Result<RefillResponse>> Refills::decide(Statement statement, std::string client) {
  const TableState& table = *state_.find_table(statement.table);
  const auto running = jobs_.find(statement.table);
  const bool supersedes = running != jobs_.end() && !running->second->error().empty() &&
                          coordinator::can_supersede(table, statement.scope);
  Status turn = supersedes ? Status() : coordinator::check_refill_turn(table, std::nullopt);
  if (turn.ok()) turn = coordinator::check_lake_turn(table, statement.scope);
  if (!turn.ok()) {
    if (turn.code() != ErrorCode::kRequestTimeOut) co_return turn.error();
    ensure_job(table);
    co_await coordinator_.changed().wait(scope_.deadline_after(kRefillReportPause));
    RefillResponse waiting;
    waiting.set_step(RefillResponse::BUILDING);
    waiting.set_error(turn.error().message);
    if (const auto job = jobs_.find(statement.table); job != jobs_.end())
      waiting.set_progress(job->second->progress());
    co_return waiting;
  }
  coordinator::DecideRefill event{.table = statement.table,
                                  .schema = statement.schema,
                                  .scope = statement.scope,
                                  .is_forced = supersedes};
  if (statement.with_rows) {
    Secured secured = STROM_CO_TRY(co_await secure_successor(statement));
    if (secured.early) co_return *std::move(secured.early);
    event.successor = secured.successor;
    event.successor_records = secured.records;
  }
  event.keep = replacements_.begin_keeping(statement.id);
  co_await replacements_.measure_log(statement.table, event.keep);
  if (!is_decided(statement)) {
    STROM_CO_TRY(renew(statement));
    STROM_CO_TRY(co_await coordinator_.submit(std::move(event), std::move(client)));
  }
  co_return report(statement);
}

Result<RefillResponse> Refills::report(const Statement& statement) {
  const TableState* table = state_.find_table(statement.table);
  if (table == nullptr) return Error{ErrorCode::kTableNotExist, "the table was dropped during the statement"};
  ensure_job(*table);
  const Refill& refill = table->registration.refill;
  if (refill.step == Refill::Step::kLost) return model::lost_refill_error(table->path);
  RefillResponse response;
  response.set_step(RefillResponse::DONE);
  if (std::string warning = backup_warning(statement); !warning.empty())
    response.set_warning(std::move(warning));
  if (auto record = replacements_.find(statement.id); record && record->table_id() == statement.table.value)
    *response.mutable_record() = *std::move(record);
  if (refill.id == statement.id && refill.is_active()) {
    response.set_step(refill.step == Refill::Step::kFilled ? RefillResponse::FILLED
                                                           : RefillResponse::COPYING);
    if (const auto job = jobs_.find(statement.table); job != jobs_.end()) {
      response.set_progress(job->second->progress());
      if (!job->second->error().empty()) response.set_error(job->second->error());
    }
    return response;
  }
  if (refill.id == statement.id || response.record().has_filled_ms()) return response;
  const auto lease = leases_.find({statement.path, statement.id});
  std::string reason = lease != leases_.end() ? lease->second.failure : "";
  if (const auto job = jobs_.find(statement.table); job != jobs_.end() && job->second->id() == statement.id)
    reason = job->second->failure();
  if (reason.empty() && refill.undoes == statement.id) reason = "an undo has cancelled it";
  if (reason.empty())
    return make_error(ErrorCode::kInvalidTable,
                      "the coordinator no longer knows the outcome of replacement {} of {}", statement.id,
                      table->path);
  return make_error(ErrorCode::kInvalidTable,
                    "table {} gets back the rows that it had before replacement {}, because {}", table->path,
                    statement.id, reason);
}

Task<Result<RefillResponse>> Refills::wait(Statement statement) {
  const RefillResponse before = STROM_CO_TRY(report(statement));
  if (before.step() == RefillResponse::DONE) co_return before;
  Lease& lease = lease_of(statement.path, statement.id);
  lease.heard = scope_.loop().now();
  if (!lease.has_left && state_.find_table(statement.table)->registration.refill.is_abandoned)
    STROM_CO_TRY(co_await coordinator_.submit(
        AdvanceRefill{statement.table, statement.id, AdvanceRefill::Kind::kAttend}));
  const async::Deadline limit = scope_.deadline_after(kRefillReportPause);
  while (true) {
    RefillResponse now = STROM_CO_TRY(report(statement));
    if (now.step() != before.step() || limit.passed(scope_.loop()) || limit.stopped()) co_return now;
    co_await coordinator_.changed().wait(limit);
  }
}

Task<Result<RefillResponse>> Refills::leave(Statement statement) {
  if (Lease* lease = find_lease(statement)) lease->has_left = true;
  // The event also follows a decision that is being committed.
  STROM_CO_TRY(co_await coordinator_.submit(
      AdvanceRefill{statement.table, statement.id, AdvanceRefill::Kind::kAbandon}));
  if (is_decided(statement)) co_return report(statement);
  RefillResponse response;
  response.set_step(RefillResponse::BUILDING);
  co_return response;
}

}  // namespace strom::server
