#include "async/sim.h"

#include <map>

#include "async/sim_disk.h"
#include "async/sim_net.h"

namespace strom::async {
namespace {

class WorldClock final : public Clock {
 public:
  explicit WorldClock(const SimWorld& world) : world_(world) {}
  int64_t wall_ms() const override { return 1'700'000'000'000 + world_.now().ns / 1'000'000; }
  int64_t monotonic_ns() const override { return world_.now().ns; }

 private:
  const SimWorld& world_;
};

class SimLoop final : public EventLoop {
 public:
  SimLoop(SimWorld& world, SimMachine& machine) : world_(world), machine_(machine) {}
  // Events that are left belong to nobody: a loop goes away after all that used it.
  ~SimLoop() override { *alive_ = false; }

  void post(Callback work) override {
    if (machine_.call_hangs()) {
      return machine_.wait_for_disk([this, alive = alive_, work = std::move(work)]() mutable {
        if (*alive) post(std::move(work));
      });
    }
    schedule(world_.now(), std::move(work));
  }
  TimerId schedule(Instant when, Callback work) override {
    return world_.schedule(std::max(when, world_.now()),
                           [this, alive = alive_, work = std::move(work)]() mutable {
                             if (!*alive) return;
                             if (!machine_.holds()) return run(work);
                             machine_.hold([this, alive, work = std::move(work)]() mutable {
                               if (*alive) run(work);
                             });
                           });
  }
  void cancel(TimerId timer) override {
    world_.cancel(timer);
    machine_.cancel_held(timer);
  }
  Instant now() const override { return world_.now(); }
  bool is_current() const override { return world_.current() == this; }

 private:
  void run(Callback& work) {
    world_.set_current(this);
    work();
    world_.set_current(nullptr);
  }

  SimWorld& world_;
  SimMachine& machine_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// Runs each piece of work at a later virtual time; in order of submission when `ordered`.
class SimWorker final : public Worker {
 public:
  SimWorker(SimWorld& world, SimMachine& machine, bool ordered)
      : world_(world), machine_(machine), ordered_(ordered) {}
  // A real worker also finishes its calls before its thread is joined.
  ~SimWorker() override {
    while (!pending_->empty()) pending_->extract(pending_->begin()).mapped()();
  }
  void submit(Callback work) override {
    const auto longest = std::chrono::duration_cast<std::chrono::microseconds>(machine_.longest_call());
    Instant when =
        world_.now() + std::chrono::microseconds(world_.random(1, static_cast<uint64_t>(longest.count())));
    if (ordered_) when = last_ = std::max(when, last_ + Duration(1));
    pending_->emplace(++submitted_, std::move(work));
    auto call = [pending = pending_, number = submitted_] {
      if (auto waiting = pending->extract(number)) waiting.mapped()();
    };
    world_.schedule(when, [&machine = machine_, ordered = ordered_, call = std::move(call)]() mutable {
      auto run = [&machine, ordered, call = std::move(call)]() mutable {
        machine.run_call(std::move(call), ordered);
      };
      if (!machine.holds()) return run();
      machine.hold(std::move(run));
    });
  }

 private:
  SimWorld& world_;
  SimMachine& machine_;
  bool ordered_;
  Instant last_{};
  uint64_t submitted_ = 0;
  std::shared_ptr<std::map<uint64_t, Callback>> pending_ = std::make_shared<std::map<uint64_t, Callback>>();
};

}  // namespace

SimMachine::SimMachine(SimWorld& world, std::string name, size_t shards)
    : world_(world), name_(std::move(name)), shards_(shards), disk_(std::make_unique<SimDiskImage>(world)) {}

SimMachine::~SimMachine() = default;

std::unique_ptr<SimRuntime> SimMachine::boot() {
  STROM_CHECK(running_ == nullptr, "{} still runs a process", name_);
  auto runtime = std::make_unique<SimRuntime>(*this, world_, shards_);
  running_ = runtime.get();
  return runtime;
}

void SimMachine::crash(Crash kind) {
  if (running_ != nullptr) *running_->crashed_ = true;
  resume();
  release_disk();
  world_.fabric().cut_machine(name_);
  disk_->unlock_all();
  if (kind == Crash::kReboot) disk_->sync_all();
  if (kind != Crash::kProcess) disk_->lose_power();
}

void SimMachine::pause() {
  if (running_ != nullptr && !running_->crashed()) paused_ = true;
}

void SimMachine::resume() {
  if (!std::exchange(paused_, false)) return;
  for (size_t i = 0; i < held_.size(); ++i) world_.schedule(world_.now(), [this] { run_held(); });
}

bool SimMachine::responds(uint64_t process) const {
  return running_ != nullptr && running_->process() == process && !running_->crashed() && !paused_;
}

void SimMachine::hold(Callback work) {
  held_.emplace_back(world_.event(), std::move(work));
  if (!paused_) world_.schedule(world_.now(), [this] { run_held(); });
}

void SimMachine::cancel_held(TimerId event) {
  std::erase_if(held_, [event](const auto& held) { return held.first == event; });
}

void SimMachine::run_call(Callback call, bool of_writer) {
  if (disk_hangs_ && of_writer) return wait_for_disk(std::move(call));
  writes_before_call_ = disk_->writes();
  call();
  writes_before_call_.reset();
}

bool SimMachine::call_hangs() const {
  return disk_hangs_ && writes_before_call_ && *writes_before_call_ != disk_->writes();
}

void SimMachine::release_disk() {
  disk_hangs_ = false;
  // These calls run at once, because they precede everything that their writers have scheduled.
  for (Callback& work : std::exchange(waiting_for_disk_, {})) work();
}

void SimMachine::run_held() {
  if (paused_ || held_.empty()) return;
  Callback work = std::move(held_.front().second);
  held_.pop_front();
  work();
}

SimWorld::SimWorld(uint64_t seed)
    : seed_(seed),
      random_(seed),
      clock_(std::make_unique<WorldClock>(*this)),
      fabric_(std::make_unique<SimFabric>(*this)) {}

SimWorld::~SimWorld() = default;

SimMachine& SimWorld::add_machine(const std::string& name, size_t shards) {
  auto& machine = machines_[name];
  STROM_CHECK(machine == nullptr, "there is a machine {} already", name);
  machine = std::make_unique<SimMachine>(*this, name, shards);
  return *machine;
}

const Clock& SimWorld::clock() const { return *clock_; }

uint64_t SimWorld::random(uint64_t low, uint64_t high) { return low + random_() % (high - low + 1); }

bool SimWorld::chance(double probability) {
  return static_cast<double>(random_() >> 11) * 0x1.0p-53 < probability;
}

bool SimWorld::step(Instant limit) {
  if (events_.empty() || events_.next() > limit) return false;
  now_ = std::max(now_, events_.next());
  event_ = events_.first();
  events_.pop_due(now_)();
  return true;
}

bool SimWorld::run_until(const std::function<bool()>& done, Duration limit) {
  const Instant end = now_ + limit;
  while (!done()) {
    if (step(end)) continue;
    now_ = std::max(now_, events_.empty() ? now_ : end);
    return done();
  }
  return true;
}

void SimWorld::run_for(Duration duration) {
  const Instant end = now_ + duration;
  while (step(end)) {
  }
  now_ = end;
}

SimRuntime::SimRuntime(SimMachine& machine, SimWorld& world, size_t shards)
    : machine_(machine), world_(world), process_(++machine.processes_) {
  for (size_t i = 0; i < shards; ++i) loops_.push_back(std::make_unique<SimLoop>(world, machine));
  disk_ = machine.disk_->open_for(crashed_);
  network_ = world.fabric().network_of(machine.name(), crashed_);
  pool_ = std::make_unique<SimWorker>(world, machine, false);
}

SimRuntime::~SimRuntime() {
  if (machine_.running_ == this) machine_.running_ = nullptr;
}

std::unique_ptr<Worker> SimRuntime::make_writer(const std::string&) {
  return std::make_unique<SimWorker>(world_, machine_, true);
}

}  // namespace strom::async
