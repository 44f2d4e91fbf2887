#include "http/api/embedded_loads.h"

#include "http/user_connections.h"

namespace strom::http {

namespace {

Json unstarted_load(int status, std::string_view reason) {
  return {{"error", {{"status", status}, {"message", fmt::format("{}; nothing was written", reason)}}},
          {"acknowledged", 0},
          {"bad_row", nullptr},
          {"warnings", Json::array()}};
}

}  // namespace

// Threads start on demand, so a server without writes has none. Returns null at the deadline.
async::Task<std::unique_ptr<async::Worker>> EmbeddedLoads::take_thread(async::Deadline deadline) {
  while (idle_.empty()) {
    if (threads_ < kMaxThreads) {
      ++threads_;
      co_return host_.runtime.make_writer("http-write");
    }
    if (co_await freed_.wait(deadline) != async::WaitResult::kReady) co_return nullptr;
  }
  std::unique_ptr<async::Worker> thread = std::move(idle_.back());
  idle_.pop_back();
  co_return thread;
}

async::Task<std::optional<Json>> EmbeddedLoads::run(Load load, async::Deadline queue_deadline) {
  const auto user = co_await users_.get(identity_of(load.request), queue_deadline);
  if (!user.ok()) co_return unstarted_load(503, user.error().message);
  Result<serve::UserLease> server = serve::UserLease();
  if (load.claims_key) server = co_await users_.get({}, queue_deadline);
  if (!server.ok()) co_return unstarted_load(503, server.error().message);
  std::unique_ptr<async::Worker> thread = co_await take_thread(queue_deadline);
  if (thread == nullptr)
    co_return unstarted_load(429, fmt::format("{} small writes are running; retry later", kMaxThreads));

  std::atomic<bool> cancelled = queue_deadline.stopped();
  async::StopCallback on_stop;
  if (!cancelled)
    on_stop.arm(
        queue_deadline.stop, [](void* flag) { *static_cast<std::atomic<bool>*>(flag) = true; }, &cancelled);
  const admin::EmbeddedUpload upload{
      .job = std::move(load.job),
      .descriptor = load.descriptor,
      .connection = &(*user)->connection(),
      .server_connection = load.claims_key ? &(*server)->connection() : nullptr,
      .stop = queue_deadline.stop,
      .cancelled = &cancelled};
  const auto work = [this, &upload] { return host_.load_upload(upload); };
  const std::optional<std::string> body = co_await async::run_on(*thread, freed_.loop(), work);
  idle_.push_back(std::move(thread));
  freed_.notify_one();
  if (!body) co_return std::nullopt;
  co_return json::parse_or_null<Json>(*body);
}

}  // namespace strom::http
