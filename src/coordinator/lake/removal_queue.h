// RemovalQueue: the removals from lakes whose clients are waiting. Those of one table take turns, one per
// round. It is kept in memory only: after a failover, the clients start theirs again. Pure: the time comes
// with each call. Protocol: docs/formats/lake-nodes.md.
#pragma once

#include <list>
#include <map>
#include <optional>

#include "coordinator/lake/schedule.h"
#include "model/lake_removal.h"

namespace strom::coordinator {

struct RemovalKey {
  model::TableId table;
  int64_t id = 0;
  friend bool operator==(const RemovalKey&, const RemovalKey&) = default;
};

// What a waiting client is told. With no member set, it asks again.
struct RemovalProgress {
  std::optional<int64_t> rows = std::nullopt;  // It is complete.
  std::optional<Error> failure = std::nullopt;
  bool is_unknown = false;
};

class RemovalQueue {
 public:
  static constexpr size_t kMaxRemovals = 256;
  // A removal lapses this long after its client's last request.
  static constexpr async::Duration kLease = std::chrono::seconds(5);

  struct Removal {
    RemovalKey key;
    model::RemovalOrderPtr order;
    async::Instant expires;
    int64_t requests = 0;                         // of its client
    int64_t awaited_request = 0;                  // PREPARE waits until `requests` has reached this number.
    std::optional<int64_t> epoch = std::nullopt;  // of its latest round
    int32_t earlier_failures = 0;                 // of the table's rounds, before its first one
    int32_t ignored = 0;                          // by rounds that finished without it
    bool is_empty = false;                        // It is complete, and has removed no row.
  };

  // Does nothing to a removal that is known. kInvalidTable if the queue is full.
  Status add(model::TableId table, model::RemovalOrder order, async::Instant now);
  // These return null if there is none.
  Removal* find(RemovalKey key);
  Removal* renew(RemovalKey key, async::Instant now);
  Removal* first_of(model::TableId table);
  bool empties(model::TableId table, const std::string& partition) const;

  // The client has the outcome.
  void erase(RemovalKey key);
  // The client is gone, so the removal's round can end.
  void abandon(RemovalKey key);
  void abandon_lapsed(async::Instant now);
  // Returns true once for the round of an abandoned removal.
  bool take_abandoned(TieringRound round);

 private:
  std::list<Removal> removals_;  // in the order of their arrival
  std::map<model::TableId, int64_t> abandoned_epochs_;
};

}  // namespace strom::coordinator
