// Transaction: a session's transaction status and savepoints. The port is read-only, so only settings are
// committed or rolled back. Pure.
#pragma once

#include <list>

#include "pg/memory.h"
#include "pg/settings.h"
#include "pgwire/worker_request.h"

namespace strom::pg {

// What the queries of one transaction share. Its portals may outlive the transaction.
struct TransactionReads {
  TransactionReads(SessionMemory& memory, int64_t now_ms) : began_ms(now_ms), charge(memory) {}

  // Adds what a worker has fixed. It fails if another open query has fixed the same thing differently.
  Failure merge(pgwire::CutFacts additions);

  const int64_t began_ms;
  size_t queries = 0;
  // The first query sets these two under REPEATABLE READ.
  std::optional<pgwire::CutFacts> cut;
  int64_t cut_ms = 0;
  size_t cut_bytes = 0;
  Charge charge;
};

class Transaction {
 public:
  Transaction(const SharedSettings& initial, SessionMemory& memory)
      : memory_(memory), initial_(initial), committed_(initial), lasting_(initial), current_(initial) {}

  pgwire::TransactionStatus status() const { return status_; }
  // Outside a block, the statements up to a Sync form an implicit transaction.
  bool in_block() const { return status_ != pgwire::TransactionStatus::kIdle; }
  bool failed() const { return status_ == pgwire::TransactionStatus::kFailed; }
  const SharedSettings& settings() const { return current_; }

  // Without a value, the setting returns to that of the login. A local change ends with the transaction.
  Failure set(std::string_view name, const std::optional<std::string>& value, bool local);
  void reset_all();
  std::string isolation() const { return current_->is_repeatable() ? "repeatable read" : "read committed"; }

  void begin(int64_t now_ms);
  // It is null outside a block, unless a query has begun under REPEATABLE READ.
  const std::shared_ptr<TransactionReads>& reads() const { return reads_; }
  // Call it before a query runs. The first one fixes the isolation level.
  void begin_query(int64_t now_ms);
  // A failed transaction is rolled back in either case.
  void end(bool commit);
  // To be called after any error.
  void fail();

  // Returns a number that orders cursors and savepoints by their creation.
  uint64_t next_serial() { return ++serials_; }
  // There must be a savepoint. It is that of the newest.
  uint64_t savepoint_serial() const { return savepoints_.front().serial; }
  Failure add_savepoint(const std::string& name);
  Failure release(std::string_view name);
  Failure roll_back_to(std::string_view name);

 private:
  struct Savepoint {
    explicit Savepoint(SessionMemory& memory) : charge(memory) {}
    std::string name;
    uint64_t serial = 0;
    SharedSettings lasting;
    SharedSettings current;
    Charge charge;
  };

  Failure change(SharedSettings& settings, std::string_view name, const std::optional<std::string>& value);
  void keep_isolation(const std::string& level);
  Failure drop_savepoints_after(std::string_view name);

  SessionMemory& memory_;
  const SharedSettings initial_;
  SharedSettings committed_;
  SharedSettings lasting_;  // as they would be after a commit
  SharedSettings current_;
  pgwire::TransactionStatus status_ = pgwire::TransactionStatus::kIdle;
  std::shared_ptr<TransactionReads> reads_;
  uint64_t serials_ = 0;
  std::list<Savepoint> savepoints_;  // the newest first
};

}  // namespace strom::pg
