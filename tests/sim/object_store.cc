#include "tests/sim/object_store.h"

#include "async/sim_net.h"
#include "base/strings.h"
#include "objectstore/s3_file_system.h"

namespace strom::sim {

namespace {

constexpr std::string_view kStoreUri = "s3://bucket/";
constexpr std::chrono::milliseconds kStoreTimeout(300);

}  // namespace

// A crashed process sends nothing more.
class SimObjectStore::Link final : public objectstore::Transport {
 public:
  Link(SimObjectStore& store, async::SimRuntime& process) : store_(store), process_(process) {}

  Cancel send(objectstore::Request request, Done<objectstore::Response> done) override {
    if (process_.crashed()) {
      done(objectstore::Response{.status = 403});
    } else {
      store_.send(process_.machine_name(), std::move(request), std::move(done));
    }
    return [] {};
  }
  void find_credentials(Done<objectstore::Credentials> done) override {
    store_.store_.find_credentials(std::move(done));
  }

 private:
  SimObjectStore& store_;
  async::SimRuntime& process_;
};

SimObjectStore::SimObjectStore(async::SimWorld& world)
    : world_(world), runtime_(world.add_machine(kMachine).boot()), store_(*runtime_) {}

Result<std::unique_ptr<fs::FileSystem>> SimObjectStore::open(async::SimRuntime& process,
                                                             objectstore::Config config) {
  config.request_timeout = kStoreTimeout;
  return objectstore::S3FileSystem::open(process, fmt::format("{}root", kStoreUri), std::move(config),
                                         std::make_shared<Link>(*this, process));
}

void SimObjectStore::send(const std::string& machine, objectstore::Request request, Done done) {
  using Fault = objectstore::SimulatedStore::Fault;
  const std::string uri = "s3:/" + form_decode(request.target);
  const async::Duration travel = travel_time ? travel_time(request.method, uri) : async::Duration(0);
  if (before_write && request.method == "PUT") before_write(machine, uri);
  if (crash_point_ && uri.contains(crash_scope) && crash_point_->requests_before-- == 0) {
    const CrashPoint point = *std::exchange(crash_point_, std::nullopt);
    point.crash(machine);
    ++faults_;
    return deliver(std::move(request), point.takes_effect ? Fault::kResponseLost : Fault::kRefused,
                   std::move(done));
  }
  const bool is_down = outages_ > 0 || world_.fabric().is_cut(machine, kMachine);
  if (!is_down && (error_periods_ == 0 || world_.chance(0.5)))
    return deliver_after(travel, std::move(request), std::move(done));
  ++faults_;
  if (is_down) return deliver(std::move(request), Fault::kRefused, std::move(done));
  constexpr Fault kErrors[] = {Fault::kRefused, Fault::kThrottled, Fault::kResponseLost, Fault::kSlow};
  if (world_.chance(0.8)) return deliver(std::move(request), kErrors[world_.random(0, 3)], std::move(done));
  // It may take effect after its sender has given up and sent others.
  if (request.method == "PUT") late_writes_.insert(uri);
  const auto delay = kStoreTimeout * world_.random(1, 40) / 4;
  deliver_after(std::chrono::milliseconds(delay.count()), std::move(request), std::move(done));
}

void SimObjectStore::deliver_after(async::Duration delay, objectstore::Request request, Done done) {
  using Fault = objectstore::SimulatedStore::Fault;
  if (delay == async::Duration(0)) return deliver(std::move(request), Fault::kNone, std::move(done));
  world_.schedule(world_.now() + delay, [this, request = std::move(request), done = std::move(done)] {
    deliver(request, Fault::kNone, done);
  });
}

void SimObjectStore::deliver(objectstore::Request request, objectstore::SimulatedStore::Fault fault,
                             Done done) {
  using Fault = objectstore::SimulatedStore::Fault;
  if (request.method == "DELETE" && fault != Fault::kRefused && fault != Fault::kThrottled)
    before_delete("s3:/" + form_decode(request.target));
  store_.faults = [fault](const objectstore::Request&) { return fault; };
  const bool reads = read_status && (request.method == "GET" || request.method == "HEAD");
  if (const int status = reads ? read_status("s3:/" + form_decode(request.target)) : 0; status != 0)
    done = [status, answer = std::move(done)](const auto&) {
      answer(objectstore::Response{.status = status});
    };
  store_.send(std::move(request), std::move(done));
  store_.requests.clear();
}

const Buffer* SimObjectStore::find(std::string_view uri) const {
  return store_.find(std::string(uri.substr(kStoreUri.size())));
}

std::vector<std::string> SimObjectStore::uris_under(std::string_view directory) const {
  std::vector<std::string> uris;
  for (const std::string& key : store_.keys()) {
    if (key.starts_with(directory.substr(kStoreUri.size())))
      uris.push_back(fmt::format("{}{}", kStoreUri, key));
  }
  return uris;
}

}  // namespace strom::sim
