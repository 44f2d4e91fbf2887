// Portals: a session's portals and cursors by name, with their limits and lifetimes. Lives on: the port's
// loop.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "async/alarm.h"
#include "pg/statement.h"

namespace strom::pg {

class Portals {
 public:
  static constexpr size_t kMaxPortals = 100;
  static constexpr size_t kMaxOpenQueries = 16;  // portals whose worker has not finished
  static constexpr size_t kMaxNameBytes = 1024;

  explicit Portals(async::EventLoop& loop) : loop_(loop), alarm_(loop) {}

  // These say whether a portal of this name may be added, and whether one may start a query.
  Failure admit(std::string_view name) const;
  Failure admit_query() const;
  void add(std::string_view name, std::shared_ptr<Portal> portal) {
    portals_.emplace(name, std::move(portal));
  }
  Failure find(std::string_view name, std::shared_ptr<Portal>& portal) const;
  Failure find_cursor(std::string_view name, std::shared_ptr<Portal>& cursor) const;

  // The portal now waits for the client, until its statement times out.
  Failure park(Portal& portal);
  // The next fetch of each parked query fails.
  void cancel_queries();

  bool close(const std::string& name) { return portals_.erase(name) > 0; }
  void close_all() { portals_.clear(); }
  // A cursor WITH HOLD outlasts the transaction that declared it, if that commits.
  void end_transaction(bool commits);
  void close_cursors_after(uint64_t serial);

 private:
  void expire();

  async::EventLoop& loop_;
  std::map<std::string, std::shared_ptr<Portal>, std::less<>> portals_;
  async::Alarm alarm_;
};

}  // namespace strom::pg
