// The startup checks of S3FileSystem, and their repetition while they fail.

#include "base/crc32c.h"
#include "base/logging.h"
#include "objectstore/s3_file_system.h"

namespace strom::objectstore {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr async::Duration kVerifyTime = std::chrono::seconds(10);

}  // namespace

Task<Status> S3FileSystem::verify(EventLoop& loop) {
  for (const Location& root : config().roots) STROM_CO_TRY(co_await verify_root(loop, root));
  co_return co_await verify_tokens(loop);
}

Task<Status> S3FileSystem::probe_root(EventLoop& loop, Location root, Deadline deadline, bool at_startup) {
  Objects store = main_.objects(loop, deadline);
  const Location probe = root.with_key(fmt::format("{}{}{:016x}", root.prefix(), kProbePrefix, probe_id_));
  const auto listed = co_await store.list(probe, false, "");
  // The rest of the startup would wait for the same store again.
  if (at_startup && !listed.ok() && fs::is_transient(listed.error()))
    main_.client.fail_fast(listed.error(), loop.now() + kVerifyTime / 2);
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
  main_.client.set_verified(failed_roots_.empty());
}

Status S3FileSystem::root_status() const {
  const std::scoped_lock lock(roots_mutex_);
  return failed_roots_.empty() ? Status() : failed_roots_.front().second;
}

Task<Status> S3FileSystem::verify_tokens(EventLoop& loop) {
  if (config().roots.empty() || !config().client_tokens) co_return Status();
  const Status probed = co_await main_.identity.probe_token(loop, Deadline::after(loop, kVerifyTime));
  co_return config().role_arn.empty() && !config().azure_reader ? Status() : probed;
}

Task<Status> S3FileSystem::try_conditional_writes(EventLoop& loop, std::string directory, Deadline deadline) {
  if (!is_object_uri(directory)) co_return Status();
  const auto [store, parent] = STROM_CO_TRY(locate(directory));
  co_return co_await store.probes.require_conditional_writes(
      store.objects(loop, deadline), parent.with_key(parent.prefix() + "trial"), Probes::Use::kTrial);
}

std::vector<std::string> S3FileSystem::weaknesses() const {
  std::vector<std::string> all;
  for (const Store* store : open_stores()) {
    for (std::string& weakness : store->probes.weaknesses()) all.push_back(std::move(weakness));
  }
  return all;
}

Task<void> S3FileSystem::recheck(EventLoop& loop, async::StopSource& stop) {
  for (Store* store : open_stores())
    co_await store->probes.refresh(store->objects(loop, Deadline::after(loop, kVerifyTime, &stop)));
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
  if (!failed.empty() && root_status().ok() && config().client_tokens) {
    (void)co_await main_.identity.probe_token(loop, Deadline::after(loop, kVerifyTime, &stop));
  } else {
    co_await main_.identity.retry_token(loop, Deadline::after(loop, kVerifyTime, &stop));
  }
}

}  // namespace strom::objectstore
