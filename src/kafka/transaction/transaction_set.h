// TransactionSet: the transactional IDs of one bucket of the internal table, as far as they are in memory:
// all with an unfinished transaction, and those that were used in the last seconds.
//
//     Empty, Complete* --join--> Ongoing --end, timeout, init--> Prepare* --markers committed--> Complete*
//
// Every call changes memory at once. The owner stores take_changes(), and delivers take_deliveries().
// Pure; any one thread. Design: docs/decisions/0103-transaction-coordinator.md.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "kafka/error.h"
#include "kafka/transaction/transaction_values.h"

namespace strom::kafka {

// Timeouts use the monotonic time, but start from the wall time after a change of the coordinator.
struct TransactionTime {
  Millis monotonic{0};
  model::Timestamp wall;
};

inline constexpr model::Producer kNoProducer{-1, -1};

struct ProducerInit {
  std::string transactional_id;
  Millis timeout{0};                                      // 1 ms to 2^31 - 1 ms
  std::optional<model::Producer> current = std::nullopt;  // of a producer that recovers from an error
  std::optional<int64_t> unused_id = std::nullopt;        // taken if a new producer ID is needed
};

struct TransactionEnd {
  std::string transactional_id;
  model::Producer producer;
  bool commits = false;
  bool raises_epoch = false;                        // protocol version 2
  std::optional<int64_t> unused_id = std::nullopt;  // needed in version 2 at kLastProducerEpoch
};

struct TransactionReply {
  Code code = Code::kNone;
  // Unless this is set, the owner must hold the reply back until all changes so far are stored, and it is
  // confirmed as the leader (TXN-5).
  bool is_certain = false;
  model::Producer producer = kNoProducer;         // of init() and end(): for the next transaction
  model::TransactionNumber number{0};             // of join()
  AbortOutcome outcome = AbortOutcome::kNotOpen;  // of abort()
};

// A stored decision, whose marker all participants must commit.
struct MarkerDelivery {
  std::string transactional_id;
  model::TransactionMarker marker;
  Participants participants;
};

class TransactionSet {
 public:
  // Called exactly once, possibly during a later call, and must not call the set.
  using Reply = std::move_only_function<void(TransactionReply)>;
  // A request waits this long for the markers of its transaction, and then gets CONCURRENT_TRANSACTIONS.
  static constexpr Millis kMarkerPatience = std::chrono::seconds(5);
  static constexpr Millis kCacheTime = std::chrono::seconds(5);

  struct Config {
    model::LeaderEpoch loss_epoch{-1};  // of the bucket
    size_t max_bytes = 64 << 20;        // of the unfinished transactions
    size_t max_cached = 4096;           // Above this many finished IDs, a tick drops them sooner.
  };
  explicit TransactionSet(const Config& config) : config_(config) {}
  TransactionSet(const TransactionSet&) = delete;
  TransactionSet& operator=(const TransactionSet&) = delete;

  // Adds a stored row whose ID is not in memory. The unfinished ones come before all other calls. A request
  // takes an ID that is not in memory for unused, so the owner first restores its row, if there is one.
  void restore(TransactionRow row, TransactionTime now);
  // Returns null if the ID is not in memory.
  const TransactionRow* find(std::string_view id) const;
  void for_each(const std::function<void(const TransactionRow&)>& visit) const;
  size_t size() const { return entries_.size(); }

  // Transactional IDs are valid. Kafka's requests have the codes of their newest versions.
  void init(ProducerInit request, TransactionTime now, Reply reply);
  void join(TransactionJoin request, TransactionTime now, Reply reply);
  void end(TransactionEnd request, TransactionTime now, Reply reply);
  // Keeps the ID's ongoing transaction from timing out during the next `period`.
  void postpone_timeout(const std::string& id, Millis period, TransactionTime now);
  // Aborts and fences the ongoing transaction, unless `started` is given and is not its start time.
  void abort(const std::string& id, std::optional<model::Timestamp> started, TransactionTime now,
             Reply reply);

  // Aborts the transactions that have timed out, and returns their IDs. It also ends waits, and drops
  // finished IDs from memory, so it is needed about twice a second even before next_deadline().
  std::vector<std::string> tick(TransactionTime now);
  Millis next_deadline() const { return next_deadline_; }
  // Replies to all waiting requests with `error`. The set must not be used afterwards.
  void abort_requests(Code error);

  bool has_changes() const { return !changed_.empty(); }
  // Returns the current value of each row that has changed since the last call.
  std::vector<TransactionRow> take_changes();
  // All rows that take_changes() has returned are stored.
  void confirm_changes() { stored_write_ = next_write_ - 1; }
  // Returns each decision once, when it is stored (TXN-2).
  std::vector<MarkerDelivery> take_deliveries();
  // All participants of that delivery have committed its marker.
  void complete(const std::string& id, TransactionTime now);

 private:
  struct Waiter {
    Millis until;
    Reply reply;
    std::move_only_function<void(TransactionTime, Reply)> resume;
  };
  struct Entry {
    TransactionRow row;
    Millis deadline = Millis::max();  // of an ongoing transaction
    Millis last_use{0};
    size_t bytes = 0;
    // The writes that have the row's last change, and the last change that a new coordinator could not
    // repeat.
    uint64_t last_write = 0;
    uint64_t needed_write = 0;
    bool has_unwritten_completion = false;
    std::vector<Waiter> waiters = {};
  };

  Entry* use(std::string_view id, TransactionTime now);
  bool is_stored(const Entry& entry) const { return entry.needed_write <= stored_write_; }
  bool predates_loss(const TransactionRow& row) const { return row.loss_epoch != config_.loss_epoch; }
  void account(Entry& entry);
  void queue_write(Entry& entry);
  void change(Entry& entry, TransactionTime now);
  void wait(Entry& entry, TransactionTime now, Reply reply, decltype(Waiter::resume) resume);
  void reply_when_complete(Entry& entry, TransactionTime now, Reply reply, TransactionReply result);
  void decide(Entry& entry, bool commits, TransactionTime now);
  void fence(Entry& entry, std::optional<model::Producer> previous, TransactionTime now);
  void set_deadline(Entry& entry, Millis deadline);
  void end_waits(Entry& entry, TransactionTime now);

  // transaction_requests.cc
  Code check_join(const Entry* entry, const TransactionJoin& request) const;
  Code check_end(const Entry* entry, const TransactionEnd& request) const;

  const Config config_;
  std::map<std::string, Entry, std::less<>> entries_;
  std::vector<Entry*> changed_;  // those whose last_write is next_write_
  std::vector<Entry*> decided_;  // prepared, and not yet given to the owner
  uint64_t next_write_ = 1;
  uint64_t stored_write_ = 0;
  size_t bytes_ = 0;
  Millis next_deadline_ = Millis::max();
};

}  // namespace strom::kafka
