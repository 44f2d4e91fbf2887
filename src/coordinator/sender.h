// Sender: carries what plan() says to the tablet servers: to each one in order, to all at once. A server that
// takes long to lead a bucket, since it has to open a state, gets what follows meanwhile. Replicas are
// stopped last, a few at a time: thousands that are to be deleted hold up no leader. What a server did not
// answer is sent again while it lives, so that an order is lost only with the server, which learns all when
// it registers. Lives on: the coordinator's loop. Upstream counterpart:
// coordinator/CoordinatorChannelManager.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "async/scope.h"
#include "coordinator/event.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

// The sends of one event, on their way.
class Delivery {
 public:
  explicit Delivery(async::EventLoop& loop) : done_(loop) {}
  void add() { ++left_; }
  void finish() {
    if (--left_ == 0) done_.notify_all();
  }
  bool finished() const { return left_ == 0; }
  // Until all have been answered, or the deadline.
  async::Task<void> wait(async::Deadline deadline);

 private:
  size_t left_ = 0;
  async::WaitList done_;
};

class Sender {
 public:
  // Queues an event. The callback may be null, and is called when the event has been handled or refused.
  using Report = std::function<void(Event, std::function<void()>)>;

  // `report` hears what servers answer: ReplicasStopped, ReplicasFailed; `leads` of the buckets that their
  // leader has taken.
  Sender(async::EventLoop& loop, ControlClient& control, Report report,
         std::function<void(const BucketLeadership&)> leads);

  // Queues the sends with the live servers and the epoch as they are in `state` now.
  std::shared_ptr<Delivery> send(const State& state, std::vector<Send> sends);
  // Forgets what is queued for a server that started anew: it was meant for the process before. INV-4.
  void forget(ServerId server);
  // Forgets what is queued for servers that are gone.
  void keep_only(const std::map<ServerId, model::TabletServerRegistration>& live);
  async::Task<void> stop();

 private:
  struct Order {
    Send send;
    CoordinatorEpoch epoch;
    std::map<ServerId, model::TabletServerRegistration> live_servers;
    std::shared_ptr<Delivery> delivery;
    bool to_stalled = false;
    bool done = false;
  };
  struct Queue {
    Queue(async::EventLoop& loop, Receiver to) : to(to), changed(loop) {}
    const Receiver to;
    std::deque<Order> orders;
    std::deque<Order> stops;  // StopReplicas, when there are no other orders
    size_t notices = 0;       // NotifyLeaders that the server has not answered yet
    bool reporting = false;   // Its last ReplicasStopped is still in the event queue.
    bool gone = false;
    async::WaitList changed;
  };

  void enqueue(Receiver to, Order order);
  async::Task<void> run(std::shared_ptr<Queue> queue);
  async::Task<void> send_notice(std::shared_ptr<Queue> queue);
  async::Task<void> insist(std::shared_ptr<Queue> queue, std::shared_ptr<Order> notice);
  enum class Progress { kDone, kSome, kNone };
  async::Task<Progress> deliver(std::shared_ptr<Queue> queue, Order& order);
  async::Task<Status> deliver_notice(Receiver to, const NotifyLeaders& notice, CoordinatorEpoch epoch);
  async::Task<void> deliver_snapshot(Receiver to, const NotifySnapshot& news, CoordinatorEpoch epoch);
  async::Task<Progress> deliver_stop(std::shared_ptr<Queue> queue, CoordinatorEpoch epoch,
                                     StopReplicas& stop);

  async::EventLoop& loop_;
  ControlClient& control_;
  Report report_;
  std::function<void(const BucketLeadership&)> leads_;
  std::map<ServerId, std::shared_ptr<Queue>> queues_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
