#include "server/wal/restore_fence.h"

#include "coordinator/wal/rules.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kRestoreFenceTimeout = std::chrono::seconds(15);

Task<Status> check_fence_at_home(Home& home, fs::FileSystem& files, model::TableBucket bucket) {
  const auto active = home.coordinator;
  if (active == nullptr) co_return no_coordinator();
  STROM_CO_TRY(co_await active->until_leads());
  const auto place = active->state().find_bucket(bucket);
  if (!place || !coordinator::is_diskless(*place->table)) co_return Status();
  const Status checked = co_await check_restore_fence(
      {files, home.loop, async::Deadline::after(home.loop, kRestoreFenceTimeout)}, active->state().epoch);
  co_return checked.ok() ? Status() : Error{ErrorCode::kRequestTimeOut, checked.error().message};
}

}  // namespace

Task<Status> check_restore_fence(remote::wal::Store store, model::CoordinatorEpoch epoch) {
  if (STROM_CO_TRY(co_await store.last_restore()) <= epoch) co_return Status();
  co_return make_error(ErrorCode::kStorage,
                       "`strom cluster restore` has given {} to a newer copy of this cluster; stop this one",
                       store.directory());
}

Task<Status> check_may_replace_files(const Services& services, model::TableBucket bucket) {
  return services.home([files = services.facts().remote, bucket](Home& home) {
    return check_fence_at_home(home, *files, bucket);
  });
}

}  // namespace strom::server
