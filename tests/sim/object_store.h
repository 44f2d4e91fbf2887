// SimObjectStore: one S3 store for all servers of a simulated cluster, which reach it through the real
// S3FileSystem. Requests can fail, be throttled, lose their response, respond late or arrive late, and their
// sender can crash at any of them.
#pragma once

#include <functional>
#include <set>

#include "async/sim.h"
#include "fs/file_system.h"
#include "objectstore/simulated_store_testing.h"

namespace strom::sim {

class SimObjectStore {
 public:
  // A machine whose link to this one is cut does not reach the store.
  static constexpr const char* kMachine = "object-store";

  explicit SimObjectStore(async::SimWorld& world);

  // Remote storage for one process, rooted at s3://bucket/root.
  Result<std::unique_ptr<fs::FileSystem>> open(
      async::SimRuntime& process, objectstore::Config config = objectstore::SimulatedStore::config());

  // --- faults; they nest
  void begin_outage() { ++outages_; }
  void end_outage() { --outages_; }
  void begin_errors() { ++error_periods_; }
  void end_errors() { --error_periods_; }
  struct CrashPoint {
    uint64_t requests_before = 0;  // counted from now, among those in `crash_scope`
    bool takes_effect = false;     // whether the request reaches the store
    std::function<void(const std::string& machine)> crash;
  };
  void set_crash_point(std::optional<CrashPoint> point) { crash_point_ = std::move(point); }
  std::string crash_scope = "root/log/";  // a part of the request's target
  // If set, it sees each request, and returns how long that takes to reach the store.
  std::function<async::Duration(const std::string& method, const std::string& uri)> travel_time;
  // If set, it returns the HTTP status with which a GET or HEAD fails, or 0.
  std::function<int(const std::string& uri)> read_status;

  // --- for auditors; takes no time
  const Buffer* find(std::string_view uri) const;
  std::vector<std::string> uris_under(std::string_view directory) const;
  // Called just before an object is deleted.
  std::function<void(const std::string& uri)> before_delete = [](const std::string&) {};
  // Called when a machine sends a write.
  std::function<void(const std::string& machine, const std::string& uri)> before_write;
  size_t faults() const { return faults_; }
  // Whether a write of this object was delayed, so that it may have taken effect after its sender gave up.
  bool was_written_late(const std::string& uri) const { return late_writes_.contains(uri); }

 private:
  class Link;
  using Done = objectstore::Transport::Done<objectstore::Response>;
  void send(const std::string& machine, objectstore::Request request, Done done);
  void deliver_after(async::Duration delay, objectstore::Request request, Done done);
  void deliver(objectstore::Request request, objectstore::SimulatedStore::Fault fault, Done done);

  async::SimWorld& world_;
  std::unique_ptr<async::SimRuntime> runtime_;
  objectstore::SimulatedStore store_;
  int outages_ = 0;
  int error_periods_ = 0;
  std::optional<CrashPoint> crash_point_;
  size_t faults_ = 0;
  std::set<std::string> late_writes_;
};

}  // namespace strom::sim
