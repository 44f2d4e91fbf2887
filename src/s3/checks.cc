// The startup checks of S3FileSystem, and their repetition while they fail.

#include "base/crc32c.h"
#include "base/logging.h"
#include "s3/s3_file_system.h"

namespace strom::s3 {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr async::Duration kVerifyTime = std::chrono::seconds(10);

}  // namespace

Task<Status> S3FileSystem::verify(EventLoop& loop) {
  for (const Location& root : config_.roots) STROM_CO_TRY(co_await verify_root(loop, root));
  co_return co_await verify_tokens(loop);
}

Task<Status> S3FileSystem::probe_root(EventLoop& loop, Location root, Deadline deadline, bool at_startup) {
  Objects store = objects(loop, deadline);
  const Location probe = root.with_key(fmt::format("{}.strom-probe-{:016x}", root.prefix(), probe_id_));
  const auto listed = co_await store.list(probe, false, "");
  // The rest of the startup would wait for the same store again.
  if (at_startup && !listed.ok() && fs::is_transient(listed.error()))
    client_.fail_fast(listed.error(), loop.now() + kVerifyTime / 2);
  if (!listed.ok()) co_return listed.error();
  STROM_CO_TRY(co_await store.put(probe, Slice(), crc32c(ByteView())));
  const auto read = co_await store.get(probe, 0, 1, "");
  const Status removed = co_await store.remove(probe);
  co_return read.ok() ? removed : read.error();
}

Task<Status> S3FileSystem::verify_root(EventLoop& loop, Location root) {
  const Status probed = co_await probe_root(loop, root, Deadline::after(loop, kVerifyTime), true);
  record_probe(root, probed);
  co_return probed;
}

void S3FileSystem::record_probe(const Location& root, const Status& outcome) {
  const std::scoped_lock lock(roots_mutex_);
  const size_t had_failed = std::erase_if(failed_roots_, [&](const auto& one) { return one.first == root; });
  if (!outcome.ok()) failed_roots_.emplace_back(root, outcome.error());
  if (outcome.ok() && had_failed > 0) log_info("s3", "remote storage is available again root={}", root.uri());
  client_.set_verified(failed_roots_.empty());
}

Status S3FileSystem::root_status() const {
  const std::scoped_lock lock(roots_mutex_);
  return failed_roots_.empty() ? Status() : failed_roots_.front().second;
}

Task<Status> S3FileSystem::verify_tokens(EventLoop& loop) {
  if (config_.roots.empty() || !config_.client_tokens) co_return Status();
  const Status probed = co_await identity_.probe_token(loop, Deadline::after(loop, kVerifyTime));
  co_return config_.role_arn.empty() ? Status() : probed;
}

Task<void> S3FileSystem::recheck(EventLoop& loop, async::StopSource& stop) {
  std::vector<std::pair<Location, Error>> failed;
  {
    const std::scoped_lock lock(roots_mutex_);
    failed = failed_roots_;
  }
  for (const auto& entry : failed) {
    const Status probed =
        co_await probe_root(loop, entry.first, Deadline::after(loop, kVerifyTime, &stop), false);
    if (stop.stop_requested()) co_return;
    record_probe(entry.first, probed);
  }
  // An outage at startup has kept the tokens from being checked.
  if (!failed.empty() && root_status().ok() && config_.client_tokens) {
    (void)co_await identity_.probe_token(loop, Deadline::after(loop, kVerifyTime, &stop));
  } else {
    co_await identity_.retry_token(loop, Deadline::after(loop, kVerifyTime, &stop));
  }
}

}  // namespace strom::s3
