#include "coordinator/coordinator.h"

#include <algorithm>

#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/dropped/nodes.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/event_subject.h"
#include "coordinator/load.h"
#include "coordinator/release_guard.h"
#include "coordinator/removal_commit.h"
#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"
#include "coordinator/replace/switch.h"
#include "coordinator/restore_election.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using async::Task;
using metastore::Operation;
using namespace std::chrono_literals;
namespace node_paths = model::node_paths;

namespace {

constexpr size_t kMaxQueuedEvents = 1024;
constexpr async::Duration kToldWithin = 5s;  // how long an answer waits for the servers to have heard
constexpr async::Duration kLayoutConfirmedWithin = 25s;  // below the request timeout of clients
constexpr async::Duration kRefillAwaitedFor = 20s;       // likewise
// Paths and data of one part. ZooKeeper takes a megabyte at most, and has as much again to say of small
// nodes.
constexpr size_t kMaxCommitBytes = 256 * 1024;
constexpr std::string_view kDefaultDatabase = "fluss";

Error not_leader() {
  return make_error(ErrorCode::kNotCoordinatorLeader,
                    "this is not the active coordinator; refresh the metadata and retry");
}

double milliseconds(async::Duration duration) {
  return std::chrono::duration<double, std::milli>(duration).count();
}

template <class... Kinds>
bool is_one_of(const Event& event) {
  return (std::holds_alternative<Kinds>(event) || ...);
}

// Snapshots come all the time, and in-sync replicas come and go; whoever asks for it logs it.
bool is_routine(const Event& event) {
  return is_one_of<CommitKvSnapshot, CommitRemoteLog, CommitLakeSnapshot, AdjustIsr, GarbageDeleted,
                   DeleteRecords, AttachSpans>(event);
}

// Whoever asks relies on what there is, also when nothing has to be done, or can be.
bool asks_for_metadata(const Event& event) {
  return is_one_of<CreateDatabase, AlterDatabase, DropDatabase, CreateTable, AlterTable, DropTable,
                   CreatePartition, DropPartition, AlterClusterConfigs, DeleteRecords, AttachSpans,
                   UndropTable, ChangeDropped, ReserveTable, AttachTable, CreateView, DropView,
                   ReleaseReplacements, BeginRefill, DecideRefill, AdvanceRefill, SwitchTable>(event);
}

// A leader that has not heard of a new layout would apply projections to the wrong columns.
bool may_change_layout(const Event& event) {
  const auto* alter = std::get_if<AlterTable>(&event);
  if (alter == nullptr) return false;
  const auto positioned = [](const model::AddColumn& add) { return add.position.has_value(); };
  return !alter->columns.drop.empty() || !alter->columns.modify.empty() ||
         std::ranges::any_of(alter->columns.add, positioned);
}

// Such a leader may still serve clients, although it gets no control requests.
bool has_silent_leader(const State& state, const TablePath& path) {
  bool found = false;
  state.each_bucket([&](const BucketPlace& place, const TableBucket&) {
    found = found || (state.is_silent(place.bucket->leadership.leader) && place.table->path == path);
  });
  return found;
}

// The operator must hear of it: rows that were acknowledged may be gone. INV-12.
void log_loss(const State& before, const Change& change) {
  const auto* news = std::get_if<PutLeadership>(&change);
  if (news == nullptr || news->leadership.loss_epoch != news->leadership.leader_epoch) return;
  const TableState& table = before.tables.at(news->path);
  const Buckets& buckets =
      news->partition_name.empty() ? table.buckets : table.partitions.at(news->partition_name).buckets;
  const LeaderAndIsr& was = buckets.at(news->bucket).leadership;
  if (was.loss_epoch == news->leadership.loss_epoch || awaits_restore_election(was)) return;
  const ServerId leader = news->leadership.leader;
  std::optional<model::PartitionId> partition;
  if (!news->partition_name.empty())
    partition = table.partitions.at(news->partition_name).registration.partition_id;
  if (contains(was.isr, leader) && !before.is_incomplete(leader, {table.id(), partition, news->bucket})) {
    log_warn("coordinator",
             "loss accepted for an in-sync leader table={} partition={} bucket={} leader={} epoch={}",
             news->path, news->partition_name, news->bucket, leader, news->leadership.leader_epoch);
    return;
  }
  log_error("coordinator",
            "unclean leader election: all ISR members lost data, acknowledged rows may be lost table={} "
            "partition={} bucket={} leader={} epoch={}",
            news->path, news->partition_name, news->bucket, news->leadership.leader,
            news->leadership.leader_epoch);
}

}  // namespace

Coordinator::Coordinator(async::Runtime& runtime, async::EventLoop& loop, metastore::Metastore& store,
                         fs::FileSystem& files, ControlClient& control, Config config)
    : runtime_(runtime),
      loop_(loop),
      store_(store),
      files_(files),
      control_(control),
      config_(std::move(config)),
      took_part_signal_(loop),
      resigned_(loop),
      queued_(loop),
      changed_(loop),
      servers_changed_signal_(loop),
      scope_(loop),
      sender_(
          loop, control_,
          [this](Event answer, std::function<void()> on_reply) {
            queue_.push_back(std::make_shared<Pending>(loop_, std::move(answer)));
            queue_.back()->on_reply = std::move(on_reply);
            queued_.notify_all();
          },
          [this](const BucketLeadership& told) {
            confirm_leader(told.bucket, told.leadership.leader_epoch);
          }) {}

Task<Status> Coordinator::take_leadership() {
  const std::string path(node_paths::kCoordinatorEpoch);
  auto node = STROM_CO_TRY(co_await store_.get(path));
  CoordinatorEpoch epoch(0);
  std::vector<Operation> writes;
  if (node) {
    epoch = STROM_CO_TRY(model::decode_coordinator_epoch(as_text(node->data))).next();
    writes.push_back(Operation::set(path, to_buffer(model::encode_coordinator_epoch(epoch)), node->version));
    epoch_node_version_ = node->version + 1;
  } else {
    writes.push_back(Operation::create(path, to_buffer(model::encode_coordinator_epoch(epoch))));
    epoch_node_version_ = 0;
  }
  writes.push_back(Operation::create_ephemeral(std::string(node_paths::kActiveCoordinator),
                                               to_buffer(config_.address.to_json())));
  for (Operation& write : STROM_CO_TRY(co_await continue_keeping(store_, epoch)))
    writes.push_back(std::move(write));
  auto outcome = STROM_CO_TRY(co_await store_.commit(std::move(writes)));
  if (!outcome.committed()) co_return not_leader();
  state_.epoch = epoch;
  state_ = STROM_CO_TRY(co_await load_state(store_, files_, loop_));
  state_.epoch = epoch;
  if (scope_.stopping()) co_return not_leader();
  leads_ = true;
  if (!next_tables(state_).empty()) ++switch_steps_;
  log_info("coordinator", "became active coordinator epoch={} databases={} tables={} deletions={}", epoch,
           state_.databases.size(), state_.tables.size(), state_.deletions.size());
  co_return Status();
}

Task<Status> Coordinator::start() {
  const Status taken = co_await take_leadership();
  took_part_ = true;
  took_part_signal_.notify_all();
  STROM_CO_TRY(taken);
  STROM_CO_TRY(co_await remove_abandoned_tables());
  STROM_CO_TRY(co_await await_leaders());
  // Before the requests that have come meanwhile: they need servers, and the database that is always there.
  auto servers = std::make_shared<Pending>(loop_, STROM_CO_TRY(co_await news_of_servers()));
  auto database = std::make_shared<Pending>(loop_, CreateDatabase{std::string(kDefaultDatabase), {}, true});
  queue_.push_front(database);
  queue_.push_front(servers);
  if (!scope_.spawn(run())) co_return not_leader();
  STROM_CO_TRY(co_await outcome_of(servers));
  scope_.spawn(watch_servers());
  STROM_CO_TRY(co_await answer_of(servers));
  STROM_CO_TRY(co_await answer_of(database));
  scope_.spawn(keep_auto_partitions());
  scope_.spawn(retry_replicas());
  scope_.spawn(keep_rebalancing());
  co_return Status();
}

Task<void> Coordinator::stop() {
  leads_ = false;
  watch_.reset();
  co_await sender_.stop();
  co_await scope_.stop();
  refuse_waiting();  // start() may have failed before run()
}

Task<Status> Coordinator::submit(Event event, std::string client) {
  const Answer answer = STROM_CO_TRY(co_await decide(std::move(event), std::move(client)));
  if (!std::holds_alternative<LakeDdl>(answer)) co_return Status();
  co_return make_error(ErrorCode::kLakeStorageNotConfigured, "this request needs the lake catalog");
}

Task<Result<Answer>> Coordinator::decide(Event event, std::string client) {
  if (leads_ && awaits_refill(state_, event)) STROM_CO_TRY(co_await await_refill(event));
  if (leads_ && is_one_of<CreateTable, CreatePartition, StartRebalance, TagServers, UndropTable, AttachTable,
                          BeginRefill, SwitchTable>(event))
    co_await await_server_changes();
  auto pending = STROM_CO_TRY(enqueue(std::move(event)));
  pending->client = std::move(client);
  co_return co_await answer_of(std::move(pending));
}

Task<Status> Coordinator::await_refill(const Event& event) {
  const async::Deadline limit = scope_.deadline_after(kRefillAwaitedFor);
  while (leads_ && awaits_refill(state_, event) && !limit.passed(loop_) && !limit.stopped())
    co_await changed_.wait(limit);
  STROM_CO_TRY(check_leads());
  co_return check_refill_guard(state_, event);
}

Result<std::shared_ptr<Coordinator::Pending>> Coordinator::enqueue(Event event) {
  // Clients find this coordinator from the moment on that it has its epoch. What they ask while it still
  // reads the state has to wait.
  if (scope_.stopping() || state_.epoch == kNoCoordinatorEpoch) return not_leader();
  if (queue_.size() >= kMaxQueuedEvents) {
    return make_error(ErrorCode::kRequestTimeOut,
                      "the coordinator's event queue is full ({} requests); retry later", queue_.size());
  }
  auto pending = std::make_shared<Pending>(loop_, std::move(event));
  queue_.push_back(pending);
  queued_.notify_all();
  return pending;
}

Task<Status> Coordinator::outcome_of(std::shared_ptr<Pending> pending) {
  while (!pending->reply) co_await pending->answered.wait(async::Deadline{});
  co_return *pending->reply;
}

Task<Result<Answer>> Coordinator::answer_of(std::shared_ptr<Pending> pending) {
  const bool adjusts_isr = is_one_of<AdjustIsr, StallVerdicts>(pending->event);
  STROM_CO_TRY(co_await outcome_of(pending));
  if (pending->awaits_copies) co_await config_.await_copies();
  if (may_change_layout(pending->event)) {
    co_await pending->told->wait(scope_.deadline_after(kLayoutConfirmedWithin));
    if (pending->told->finished() && !has_silent_leader(state_, std::get<AlterTable>(pending->event).path))
      co_return std::move(pending->answer);
    co_return make_error(ErrorCode::kUnknownServerError,
                         "the new schema of table {} is committed, but a tablet server has not confirmed it; "
                         "restart readers once `strom doctor` shows that all servers respond",
                         std::get<AlterTable>(pending->event).path);
  }
  // A leader's writes wait for an ISR shrink, so it must not wait for the cache of the lagging server.
  const async::Deadline limit = scope_.deadline_after(kToldWithin);
  if (!adjusts_isr) co_await pending->told->wait(limit);
  if (pending->told_next) co_await pending->told_next->wait(limit);
  co_return std::move(pending->answer);
}

Task<Status> Coordinator::until_leads() {
  while (!took_part_) co_await took_part_signal_.wait(async::Deadline{});
  while (switch_steps_ % 2 == 1 && leads_ && !scope_.stopping())
    co_await changed_.wait(scope_.until_stopped());
  co_return check_leads();
}

Task<Result<fs::ReleasePermit>> Coordinator::permit_release(async::Deadline deadline) {
  constexpr async::Duration kFenceTimeout = std::chrono::seconds(15);
  STROM_CO_TRY(co_await until_leads());
  Status metadata;
  if (config_.check_metadata) metadata = co_await config_.check_metadata();
  const ReleaseGuard guard{files_, loop_, deadline.earlier(loop_.now() + kFenceTimeout)};
  const auto permit = STROM_CO_TRY(co_await guard.check(state_.epoch, std::move(metadata)));
  STROM_CO_TRY(check_leads());
  co_return permit;
}

Status Coordinator::check_leads() const { return leads_ ? Status() : Status(not_leader()); }

Status Coordinator::check(const Event& event) const {
  if (!leads_) return not_leader();
  return plan(state_, config_.settings, {event, Timestamp(runtime_.clock().wall_ms())}).reply;
}

void Coordinator::reply(Pending& pending, Status status) {
  pending.reply = std::move(status);
  pending.answered.notify_all();
  if (pending.on_reply) pending.on_reply();
}

Task<void> Coordinator::run() {
  while (!scope_.stopping()) {
    if (queue_.empty()) {
      co_await queued_.wait(scope_.until_stopped());
      continue;
    }
    auto pending = std::move(queue_.front());
    queue_.pop_front();
    const async::Instant begin = loop_.now();
    config_.metrics.waited_ms.observe(milliseconds(begin - pending->since));
    co_await handle(std::move(pending));
    config_.metrics.worked_ms.observe(milliseconds(loop_.now() - begin));
  }
  // Among those that wait may be watch_servers(), for which stop() waits.
  refuse_waiting();
}

void Coordinator::refuse_waiting() {
  for (auto& pending : std::exchange(queue_, {})) reply(*pending, not_leader());
}

// No event comes between the two commits of a switch, or between a new term's servers and the second commit.
Task<void> Coordinator::handle(std::shared_ptr<Pending> pending) {
  Status outcome;
  if (const auto outdated = outdated_successor(state_, pending->event);
      outdated && !plan(state_, config_.settings, {pending->event, Timestamp(runtime_.clock().wall_ms())})
                       .writes.empty()) {
    Pending drop(loop_, *outdated);
    outcome = co_await decide_and_commit(drop);
  }
  if (outcome.ok()) outcome = co_await decide_and_commit(*pending);
  const bool is_switch = is_one_of<SwitchTable>(pending->event);
  if (outcome.ok() && (is_switch || is_one_of<ServersChanged>(pending->event))) {
    for (const TableId next : next_tables(state_)) {
      Pending undrop(loop_, UndropTable{next, true});
      const Status completed = co_await complete_switch(next, undrop);
      if (!is_switch || std::get<SwitchTable>(pending->event).next != next) continue;
      outcome = completed;
      pending->told_next = undrop.told;
      pending->awaits_copies = undrop.awaits_copies;
    }
  }
  if (switch_steps_ % 2 == 1) {
    ++switch_steps_;
    changed_.notify_all();
  }
  reply(*pending, std::move(outcome));
}

// Only a lack of servers for its buckets can make its plan fail.
Task<Status> Coordinator::complete_switch(TableId next, Pending& pending) {
  const Status planned = check(pending.event);
  const Status completed = planned.ok() ? co_await decide_and_commit(pending) : planned;
  if (planned.ok() && !completed.ok()) resign(completed.error().message);
  if (!planned.ok())
    log_error("coordinator", "failed to complete a switch table_id={} reason={}", next,
              planned.error().message);
  co_return completed;
}

Task<Status> Coordinator::decide_and_commit(Pending& pending) {
  STROM_CO_TRY(check_leads());
  if (is_one_of<DropTable, UndropTable, SwitchTable>(pending.event))
    STROM_CO_TRY(co_await read_moved_nodes(store_, loop_, state_, pending.event));
  const Timestamp now(runtime_.clock().wall_ms());
  if (auto* adjust = std::get_if<AdjustIsr>(&pending.event); adjust != nullptr && defers_shrinks_)
    adjust->defer_shrinks = defers_shrinks_(adjust->leader);
  Plan made = plan(state_, config_.settings, {pending.event, now, runtime_.random()});
  if (made.reply.ok() && !made.writes.empty() &&
      is_one_of<CreateTable, CreatePartition, ReserveTable, AttachTable, BeginRefill>(pending.event))
    made.reply = creation_refusal_;
  // A write would show whether another coordinator leads by now. One that stood still for a while does not
  // know it, and would answer from what was true then.
  if (made.writes.empty() && asks_for_metadata(pending.event)) {
    const Status leads = co_await commit_at_once({});
    if (!leads.ok()) made.reply = leads;
  }
  STROM_CO_TRY(std::move(made.reply));
  pending.answer = std::move(made.answer);
  std::vector<Operation> writes = config_.on_commit ? made.writes : std::vector<Operation>();
  if (config_.on_commit) writes.insert(writes.end(), made.removals.begin(), made.removals.end());
  STROM_CO_TRY(co_await commit_plan(made, pending.event));
  if (is_one_of<SwitchTable>(pending.event)) ++switch_steps_;
  pending_leaders_.note(state_, made);
  for (const Change& change : made.changes) {
    log_loss(state_, change);
    if (const auto* left = std::get_if<EraseServer>(&change);
        left != nullptr && state_.servers.contains(left->id))
      departed_[left->id] = state_.servers.at(left->id);
    apply(state_, change);
  }
  pending.awaits_copies = !writes.empty() && config_.on_commit(writes);
  queue_auto_partitions(pending.event);
  if (!made.changes.empty()) {
    const bool routine = is_routine(pending.event);
    log_at(routine ? LogLevel::kDebug : LogLevel::kInfo, "coordinator", "{} done{}{}{} sends={}",
           event_name(pending.event), event_subject(pending.event),
           pending.client.empty() ? "" : " client=", pending.client, made.sends.size());
    // A rebalance waits for replicas that come in sync.
    if (!routine || state_.is_rebalancing()) {
      ++changes_;
      changed_.notify_all();
    }
  }
  sender_.keep_only(state_.servers);
  for (const auto& [server, registration] : state_.servers) {
    if (state_.is_cut_off(server)) sender_.forget(server);
  }
  if (const auto* servers = std::get_if<ServersChanged>(&pending.event)) {
    for (const auto& [server, registration] : servers->joined) sender_.forget(server);
  }
  pending.told = sender_.send(state_, std::move(made.sends));
  co_return Status();
}

Task<Status> Coordinator::commit_plan(Plan& made, const Event& event) {
  STROM_CO_TRY(co_await (made.removes_in_steps ? remove_in_steps(std::move(made.writes))
                                               : commit(std::move(made.writes), made.in_parts,
                                                        made.preparations, made.ends_at_once)));
  const auto* switched = std::get_if<SwitchTable>(&event);
  if (made.removals.empty() || !node_paths::parse_table(made.removals[0].path))
    co_return co_await remove_in_steps(std::move(made.removals));
  for (const Operation& removal : made.removals) {
    const TablePath path = node_paths::parse_table(removal.path).value();
    STROM_CO_TRY(co_await remove_table_nodes(path, switched != nullptr && switched->path == path));
  }
  co_return Status();
}

// The table's own node is empty. The state has the table during its drop, and its entry after a restart.
// Requests for a name wait while its empty node stays.
Task<Status> Coordinator::remove_table_nodes(TablePath path, bool keeps_name) {
  std::optional<TableId> kept;
  if (const TableState* table = state_.find_table(path)) {
    kept = table->id();
  } else {
    // A successor's entry has the public name, and follows that of the table which it replaces.
    for (const DroppedState* dropped : dropped_named(state_, model::public_path(path))) {
      if (!kept && dropped->entry.is_next == model::successor_number(path.table).has_value())
        kept = dropped->entry.id;
    }
  }
  Result<std::vector<Operation>> counters = std::vector<Operation>();
  if (kept) counters = co_await copy_final_counters(store_, path, *kept);
  Status copied = counters.ok() ? Status() : Status(counters.error());
  if (copied.ok()) copied = co_await commit(*std::move(counters), false);
  if (!copied.ok()) resign(copied.error().message);
  STROM_CO_TRY(copied);
  std::vector<Operation> tree;
  if (!keeps_name) tree.push_back(Operation::remove_tree(node_paths::table(path)));
  for (std::string child :
       {node_paths::schemas(path), node_paths::partitions(path), node_paths::auto_increment_counters(path)}) {
    if (keeps_name) tree.push_back(Operation::remove_tree(std::move(child)));
  }
  co_return co_await remove_in_steps(std::move(tree));
}

Task<Status> Coordinator::commit(std::vector<Operation> writes, bool in_parts, size_t preparations,
                                 bool ends_at_once) {
  std::vector<Operation> part;
  size_t bytes = 0;
  Status committed;
  bool began = false;
  for (Operation& write : writes) {
    const size_t more = write.path.size() + write.data.size();
    const bool is_full =
        bytes + more > kMaxCommitBytes && (!ends_at_once || &write < writes.data() + preparations);
    if (in_parts && !part.empty() && (is_full || &write == writes.data() + preparations)) {
      committed = co_await commit_at_once(std::exchange(part, {}));
      if (!committed.ok()) break;
      began = true;
      bytes = 0;
    }
    bytes += more;
    part.push_back(std::move(write));
  }
  if (committed.ok() && !part.empty()) committed = co_await commit_at_once(std::move(part));
  if (!committed.ok() && began) resign(committed.error().message);  // the state lacks what the store has
  co_return committed;
}

Task<Status> Coordinator::remove_in_steps(std::vector<Operation> writes) {
  const CommitTransaction fenced = [this](std::vector<Operation> step) {
    return commit_at_once(std::move(step));
  };
  Status removed = co_await commit_removals(store_, fenced, std::move(writes));
  if (!removed.ok()) resign(removed.error().message);  // some steps may have been committed
  co_return removed;
}

// Before any event: a new table of the same name would inherit their schemas and partitions.
Task<Status> Coordinator::remove_abandoned_tables() {
  std::vector<Operation> writes;
  for (const TablePath& path : std::exchange(state_.abandoned_tables, {})) {
    log_info("coordinator", "removing nodes of an interrupted create or drop table={}", path);
    STROM_CO_TRY(co_await remove_table_nodes(path, next_table(state_, path).has_value()));
  }
  for (std::string& path : std::exchange(state_.abandoned_entries, {}))
    writes.push_back(Operation::remove_tree(std::move(path)));
  co_return co_await remove_in_steps(std::move(writes));
}

Task<Status> Coordinator::commit_at_once(std::vector<Operation> writes) {
  writes.insert(writes.begin(),
                Operation::check(std::string(node_paths::kCoordinatorEpoch), epoch_node_version_));
  auto outcome = co_await store_.commit(std::move(writes));
  if (outcome.code() == ErrorCode::kRecordTooLarge) co_return outcome.error();  // not tried
  if (!outcome.ok()) {
    // It is not known what the store holds now: another coordinator, or this one after a restart, reads it
    // anew.
    resign(outcome.error().message);
    co_return outcome.error();
  }
  if (outcome->committed()) co_return Status();
  if (outcome->failed == 0) {
    resign("another coordinator has a higher epoch");
    co_return not_leader();
  }
  resign("the metadata store and this coordinator's state differ");
  co_return make_error(ErrorCode::kUnknownServerError,
                       "the metadata store rejected operation {} of a transaction", outcome->failed);
}

void Coordinator::resign(const std::string& reason) {
  if (!std::exchange(leads_, false)) return;
  log_warn("coordinator", "resigned as active coordinator epoch={} reason={}", state_.epoch, reason);
  resigned_.notify_all();
}

Task<void> Coordinator::until_resigned(async::StopSource& stop) {
  while (leads_ && !stop.stop_requested()) co_await resigned_.wait(async::Deadline::until_stopped(stop));
}

}  // namespace strom::coordinator
