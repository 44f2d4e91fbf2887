// How a KvTablet looks for corruption in its store, and reports it.
#include "kv/kv_tablet_call.h"

namespace strom::kv {

using async::Task;

void KvTablet::on_corruption(std::function<void(Error)> handler) {
  store_->on_corruption(
      [&loop = around_.loop, weak = weak_from_this(), handler = std::move(handler)](const Error& reason) {
        loop.post([weak, handler, reason] {
          const auto tablet = weak.lock();
          if (tablet == nullptr || tablet->closing_) return;
          tablet->broken_ = reason;
          handler(reason);
        });
      });
}

Task<Result<StoreScrubStep>> KvTablet::scrub(StoreScrubStep last) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  co_return co_await async::run_on(around_.runtime.pool(), around_.loop,
                                   [this, last] { return store_->scrub(last); });
}

Task<Status> KvTablet::verify_checkpoint_file(std::string path) {
  auto self = shared_from_this();
  Call call(*this);
  STROM_CO_TRY(usable());
  co_return co_await async::run_on(around_.runtime.pool(), around_.loop, [this, &path] {
    Status verified = around_.stores.verify_file(path);
    if (verified.code() == ErrorCode::kCorruptRecord) store_->mark_corrupt(verified.error().message);
    return verified;
  });
}

}  // namespace strom::kv
