// Session: a lease, and a key attached to it that every read checks and every write rewrites. That gives
// etcd two properties of ZooKeeper: a session's writes apply in order, and none applies after its end.
// Lives on: the gateway's loop.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "async/wait_list.h"
#include "metastore/etcd/gateway.h"
#include "metastore/etcd/layout.h"

namespace strom::metastore::etcd {

class Session {
 public:
  // Both references outlive the session. Until begin(), it can only read.
  Session(Gateway& gateway, const Layout& layout)
      : gateway_(gateway), layout_(layout), doubted_(gateway.loop()) {}

  // Removes `previous_key`, so that no write of that session can apply any more.
  async::Task<Status> begin(std::string previous_key);
  // Renews the lease until the session ends.
  async::Task<void> keep_alive();
  void renew_now() { doubted_.notify_all(); }
  // Ends the session and, if etcd can be reached, its ephemeral nodes.
  async::Task<void> close();
  void on_expired(std::function<void()> expired) { expired_ = std::move(expired); }

  // Reads all ranges at one revision. The response has one range for each.
  async::Task<Result<Response>> read(std::vector<Read> reads, async::Deadline deadline);
  // Reads without a transaction, which a full etcd 3.4 refuses.
  async::Task<Result<KeyValues>> read_alone(Read read, async::Deadline deadline);

  enum class Outcome : uint8_t { kApplied, kConflict, kLost };
  // One call at a time. Unless the result is kApplied or the session has ended, the write can never apply.
  async::Task<Result<Outcome>> write(Transaction transaction, size_t round);

  const std::string& key() const { return key_; }
  int64_t lease() const { return lease_; }
  // The highest revision that a read or write has seen.
  int64_t revision() const { return known_.store; }
  // The revision of the last write that was applied.
  int64_t written_revision() const { return known_.key; }
  // The error of all calls once the session has ended.
  const std::optional<Error>& ended() const { return ended_; }

 private:
  struct Revisions {
    int64_t store = 0;
    int64_t key = 0;
  };

  async::Task<Result<Response>> call(Request request, async::Deadline deadline);
  Status check_store(Revisions before, int64_t revision, const KeyValues& own_key);
  Result<Request> with_own_key(Transaction transaction, std::string mark) const;
  Result<std::string> mark_after(const Response& response, const std::string& written, Revisions before);
  async::Task<Result<std::string>> settle(bool answered);
  Error end(std::string_view reason);

  Gateway& gateway_;
  const Layout& layout_;
  int64_t lease_ = 0;
  async::Duration lifetime_{};
  std::string key_;
  Revisions known_;
  uint64_t writes_ = 0;
  std::optional<Error> ended_;
  std::function<void()> expired_ = [] {};
  async::WaitList doubted_;
};

}  // namespace strom::metastore::etcd
