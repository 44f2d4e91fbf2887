// SharedLoad: a value that several parts of a scan need. The first of them loads it while the others wait,
// and it is freed when the last one is done with it. Any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "base/result.h"

namespace strom::scan {

template <class T>
class SharedLoad {
 public:
  using Pointer = std::shared_ptr<const T>;

  explicit SharedLoad(std::function<Result<Pointer>()> load) : load_(std::move(load)) {}

  // Announces one call of take(). All users must be added before the first of those calls.
  void add_user() { ++users_; }

  // Every user gets the same pointer, which may be null. An error is not kept.
  Result<Pointer> take() {
    const std::lock_guard lock(mutex_);
    if (!loaded_) loaded_ = STROM_TRY(load_());
    Pointer value = *loaded_;
    if (++taken_ % users_ == 0) loaded_.reset();
    return value;
  }

 private:
  const std::function<Result<Pointer>()> load_;
  std::mutex mutex_;
  std::optional<Pointer> loaded_;
  size_t users_ = 0;
  size_t taken_ = 0;
};

}  // namespace strom::scan
