// LookupSender: brings keys to the servers and values back: keys that wait for the same server go there
// together, in several requests at a time. How many may wait is bounded. It does not try again; Lookuper
// does. Lives on: the connection's loop. Upstream counterparts: client/lookup/{LookupQueue,LookupSender}.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/connection.h"

namespace strom::client {

// What is asked together and waited for together. Requests that nobody waits for any more keep it.
struct LookupRound {
  LookupRound(async::EventLoop& loop, size_t keys) : values(keys), answered(loop) {}

  std::vector<std::optional<std::vector<Slice>>>
      values;                    // of each key, as they are stored; nothing: not known yet
  size_t open = 0;               // keys that were sent and not answered
  std::optional<Error> failure;  // why one of them has no values
  async::WaitList answered;      // nothing is open any more
};

class LookupSender {
 public:
  struct BucketKeys {
    model::TableBucket bucket;
    std::vector<Slice> keys;
    int32_t bucket_count = 0;                                      // that the keys were routed with
    std::optional<std::string> original_partition = std::nullopt;  // of keys in the historical partition
  };
  struct BucketValues {
    std::optional<model::PartitionId> partition;
    model::BucketId bucket;
    std::optional<Error> error;
    std::vector<std::vector<Slice>> values;  // in the order of the keys
    std::optional<std::string> original_partition = std::nullopt;
  };
  // One request. Must be made by a named coroutine that takes values.
  using Ask = std::function<async::Task<Result<std::vector<BucketValues>>>(
      Channel channel, std::vector<BucketKeys> keys, async::Deadline deadline)>;
  struct Limits {      // at least 1 each
    size_t keys;       // of a request
    size_t in_flight;  // requests to one server
    size_t waiting;    // keys for one server
  };
  LookupSender(Connection& connection, Ask ask, Limits limits);

  struct Question {
    model::TableBucket bucket;
    Slice key;
    std::shared_ptr<LookupRound> round;
    size_t index;  // of the key in the round
    int32_t bucket_count = 0;
    std::optional<std::string> original_partition = std::nullopt;
  };
  // Only while the leader is not full; else await room() first.
  void add(model::ServerId leader, Question question);
  bool is_full(model::ServerId leader) const;
  // kRequestTimeOut.
  async::Task<Status> room(model::ServerId leader, async::Deadline deadline);

  // Must run to its end before the sender goes away.
  async::Task<void> close();

 private:
  struct Server {
    std::deque<Question> waiting;
    size_t in_flight = 0;
  };
  async::Task<void> run();
  void send_waiting();
  async::Task<void> send(model::ServerId leader, std::vector<Question> questions);
  async::Task<Result<std::vector<BucketValues>>> ask(model::ServerId leader, std::vector<BucketKeys> keys);

  Connection& connection_;
  const Ask ask_;
  const Limits limits_;
  std::map<model::ServerId, Server> servers_;
  bool woken_ = false;
  async::TaskScope scope_;
  async::WaitList work_;   // for run()
  async::WaitList taken_;  // for room()
};

}  // namespace strom::client
