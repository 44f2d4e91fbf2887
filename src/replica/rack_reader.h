// Readers that may be served by a follower in their own rack: docs/decisions/0076-zone-local-traffic.md.
// Values, any thread. Fluss has no counterpart; Kafka calls that follower the preferred read replica.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "async/event_loop.h"
#include "model/ids.h"

namespace strom::replica {

struct RackReader {
  std::string peer;                      // identifies its connection
  std::vector<model::ServerId> servers;  // the live ones in its rack
};

// The readers that the leader of one bucket has recently sent to a follower. If such a reader returns, the
// follower could not serve it or was out of its reach, and a second redirect would make it go in circles.
class RecentRedirects {
 public:
  static constexpr async::Duration kInterval = std::chrono::minutes(1);
  static constexpr size_t kMaxReaders = 1024;

  // Records a redirect, or returns false if the leader must serve the reader itself.
  bool admit(const std::string& peer, async::Instant now) {
    std::erase_if(times_, [now](const auto& entry) { return now - entry.second >= kInterval; });
    return times_.size() < kMaxReaders && times_.try_emplace(peer, now).second;
  }

 private:
  std::map<std::string, async::Instant> times_;
};

}  // namespace strom::replica
