#include "coordinator/release_guard.h"

#include <charconv>

namespace strom::coordinator {

using async::Task;

namespace {

constexpr const char* kRestoresDir = "/wal/restores";

std::string restore_file_name(int32_t epoch) { return fmt::format("{:012}", epoch); }

}  // namespace

Error ReleaseGuard::superseded() const {
  return make_error(ErrorCode::kStorage,
                    "`strom cluster restore` has given {} to a newer copy of this cluster; stop this "
                    "one, and repeat the restore if it has failed",
                    files.root());
}

// The fence is reported first: after a restore, the remedy for outdated metadata would fence the new cluster.
Task<Result<fs::ReleasePermit>> ReleaseGuard::check(model::CoordinatorEpoch epoch, Status metadata) const {
  if (STROM_CO_TRY(co_await last_restore()) > epoch) co_return superseded();
  if (!metadata.ok()) co_return Error{ErrorCode::kStorage, metadata.error().message};
  co_return fs::ReleasePermit();
}

Task<Result<model::CoordinatorEpoch>> ReleaseGuard::last_restore() const {
  int32_t last = -1;
  for (const auto& file : STROM_CO_TRY(co_await files.list(loop, files.root() + kRestoresDir, deadline))) {
    int32_t epoch = 0;
    std::from_chars(file.name.data(), file.name.data() + file.name.size(), epoch);
    if (!file.is_directory && file.name == restore_file_name(epoch)) last = std::max(last, epoch);
  }
  co_return model::CoordinatorEpoch(last);
}

Task<Status> ReleaseGuard::record_restore(model::CoordinatorEpoch epoch) const {
  return files.write(loop, files.root() + kRestoresDir + "/" + restore_file_name(epoch.value), {}, deadline);
}

}  // namespace strom::coordinator
