// Coordinator: the shell around plan(). It takes leadership, loads the state, and then handles one event at a
// time: plan, commit with the fence of its epoch, apply, tell the servers, answer. Whoever submits an event
// gets the answer when the servers that live have heard of it, or after a few seconds at most: a table that
// was created can be written at once. Lives on: one loop. Upstream counterparts: CoordinatorServer,
// CoordinatorLeaderElection, event/CoordinatorEventManager.
#pragma once

#include <deque>
#include <memory>

#include "async/runtime.h"
#include "async/scope.h"
#include "coordinator/health.h"
#include "coordinator/metrics.h"
#include "coordinator/plan.h"
#include "coordinator/sender.h"
#include "fs/file_system.h"
#include "fs/release_permit.h"

namespace strom::coordinator {

class Coordinator {
 public:
  struct Config {
    Settings settings;
    model::CoordinatorAddress address;
    async::Duration auto_partition_interval = std::chrono::minutes(10);  // auto-partition.check.interval
    EventMetrics metrics = {};
    // Called with the writes of each event once it is applied. If it returns true, the event's response waits
    // for await_copies(). Both may be null.
    std::function<bool(const std::vector<metastore::Operation>&)> on_commit = nullptr;
    std::function<async::Task<void>()> await_copies = nullptr;
    // Fails unless remote storage is known to be no newer than the metadata. It may be null.
    std::function<async::Task<Status>()> check_metadata = nullptr;
  };
  // All outlive the coordinator. `files` is the remote directory.
  Coordinator(async::Runtime& runtime, async::EventLoop& loop, metastore::Metastore& store,
              fs::FileSystem& files, ControlClient& control, Config config);

  // Takes leadership, loads the state, and gives roles to the tablet servers that are registered. Events are
  // handled from then on. Errors: the store can't be read or written.
  async::Task<Status> start();
  // Refuses new events, answers those that wait with kNotCoordinatorLeader, returns when all work has ended.
  async::Task<void> stop();

  // The answer to a request: kNotCoordinatorLeader when this coordinator does not lead (any more),
  // kRequestTimeOut when too many wait. An answer that comes late leaves it open whether the event took
  // place. `client` says in the log who asked.
  async::Task<Status> submit(Event event, std::string client = {});
  // The same for an event that has an answer of its own.
  template <class Asked>
  async::Task<Result<typename Asked::Answer>> ask(Asked event) {
    Answer answer = STROM_CO_TRY(co_await answer_of(STROM_CO_TRY(enqueue(std::move(event)))));
    co_return std::get<typename Asked::Answer>(std::move(answer));
  }
  // The same for an event that may be answered with a LakeDdl, which submit() treats as an error.
  async::Task<Result<Answer>> decide(Event event, std::string client = {});
  // Waits a limited time for the refill that the event must not disturb, if there is one, and then refuses
  // it.
  async::Task<Status> await_refill(const Event& event);
  // It rises at both commits of a switch, so it is odd while the name has no table.
  uint64_t switch_steps() const { return switch_steps_; }
  // What the answer would be now, without doing anything.
  Status check(const Event& event) const;
  // Sends the table's metadata to all live servers; kRequestTimeOut unless each confirms it in time.
  async::Task<Status> announce_table(TablePath path);

  // Sets the test for leaders whose ISR shrinks are refused for now. It may be null.
  void defer_shrinks_if(std::function<bool(ServerId)> test) { defers_shrinks_ = std::move(test); }

  // Unless `reason` is ok, new tables and partitions fail with it: their IDs may belong to others already.
  void refuse_creation(Status reason) { creation_refusal_ = std::move(reason); }

  // Leads no more: somebody else may. Answers those that wait with kNotCoordinatorLeader.
  void resign(const std::string& reason);
  // Returns when it does not lead any more, or `stop` ends the wait.
  async::Task<void> until_resigned(async::StopSource& stop);

  // Returns when start() has taken leadership, or failed. kNotCoordinatorLeader when it does not lead then.
  async::Task<Status> until_leads();
  // Asks the ReleaseGuard, before a deletion or a commit that replaces files. An error is no rejection of
  // that commit, which an earlier coordinator may have applied. The caller keeps all files, and retries
  // later.
  async::Task<Result<fs::ReleasePermit>> permit_release(async::Deadline deadline = {});

  bool leads() const { return leads_; }
  Status check_leads() const;  // kNotCoordinatorLeader
  const State& state() const { return state_; }
  metastore::Metastore& store() { return store_; }  // for reads; events write
  const Settings& settings() const { return config_.settings; }
  // Notified when servers, tables, leaders or options have changed; not for what comes all the time.
  async::WaitList& changed() { return changed_; }
  ClusterHealth health() const { return cluster_health(state_, pending_leaders_); }
  size_t pending_leaders() const { return pending_leaders_.size(); }
  bool is_activating(const TableBucket& bucket) const { return pending_leaders_.contains(bucket); }
  void confirm_leader(const TableBucket& bucket, LeaderEpoch epoch) {
    pending_leaders_.confirm(bucket, epoch);
  }
  // The last registration of each server that left while this coordinator was active.
  const std::map<ServerId, model::TabletServerRegistration>& departed() const { return departed_; }
  size_t waiting_events() const { return queue_.size(); }

 private:
  struct Pending {
    explicit Pending(async::EventLoop& loop, Event e)
        : event(std::move(e)), since(loop.now()), answered(loop) {}
    Event event;
    async::Instant since;
    std::string client;
    std::optional<Status> reply;
    Answer answer;                        // once the reply is there
    std::shared_ptr<Delivery> told;       // likewise: to the servers
    std::shared_ptr<Delivery> told_next;  // of the second commit of a switch
    bool awaits_copies = false;
    async::WaitList answered;
    std::function<void()> on_reply;
  };

  Result<std::shared_ptr<Pending>> enqueue(Event event);
  // Returns when the event has taken place; answer_of() when the servers have heard of it, too.
  async::Task<Status> outcome_of(std::shared_ptr<Pending> pending);
  async::Task<Result<Answer>> answer_of(std::shared_ptr<Pending> pending);
  async::Task<Status> take_leadership();
  // Those in the metadata store; watches them from then on.
  using Servers = std::map<ServerId, model::TabletServerRegistration>;
  async::Task<Result<Servers>> registered_servers();
  async::Task<Status> await_leaders();
  async::Task<Result<ServersChanged>> news_of_servers();
  async::Task<Status> take_note_of_servers();
  // Returns when every registration that the store has announced is in the state or the queue.
  async::Task<void> await_server_changes();
  async::Task<void> run();
  void refuse_waiting();
  async::Task<void> watch_servers();
  async::Task<void> keep_auto_partitions();
  async::Task<void> retry_replicas();
  async::Task<void> keep_rebalancing();
  async::Task<ContinueRebalance> ask_next_leaders();
  // A table that was created or altered gets its partitions at once.
  void queue_auto_partitions(const Event& event);
  async::Task<void> handle(std::shared_ptr<Pending> pending);
  async::Task<Status> commit(std::vector<metastore::Operation> writes, bool in_parts, size_t preparations = 0,
                             bool ends_at_once = false);
  async::Task<Status> commit_plan(Plan& made, const Event& event);
  async::Task<Status> decide_and_commit(Pending& pending);
  async::Task<Status> complete_switch(TableId next, Pending& pending);
  async::Task<Status> remove_table_nodes(TablePath path, bool keeps_name);
  async::Task<Status> remove_in_steps(std::vector<metastore::Operation> writes);
  async::Task<Status> remove_abandoned_tables();
  async::Task<Status> commit_at_once(std::vector<metastore::Operation> writes);
  static void reply(Pending& pending, Status status);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  metastore::Metastore& store_;
  fs::FileSystem& files_;
  ControlClient& control_;
  Config config_;
  State state_;
  PendingLeaders pending_leaders_;
  Servers departed_;
  std::function<bool(ServerId)> defers_shrinks_;
  Status creation_refusal_;
  uint64_t switch_steps_ = 0;
  bool leads_ = false;
  bool took_part_ = false;  // leads, or never will
  async::WaitList took_part_signal_;
  async::WaitList resigned_;
  int32_t epoch_node_version_ = 0;
  std::deque<std::shared_ptr<Pending>> queue_;
  async::WaitList queued_;
  async::WaitList changed_;
  uint64_t changes_ = 0;  // how often that was notified
  std::unique_ptr<metastore::Watch> watch_;
  bool servers_changed_ = false;
  async::WaitList servers_changed_signal_;
  bool reading_servers_ = false;
  async::WaitList servers_read_{loop_};
  async::TaskScope scope_;
  Sender sender_;
};

}  // namespace strom::coordinator
