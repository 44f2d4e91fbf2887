// Source: the cluster and warehouse that queries read. Calls block; any thread except the connection's loop.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "async/run_blocking.h"
#include "async/runtime.h"
#include "client/admin.h"
#include "model/properties.h"

namespace strom::scan {

class LakePool;

struct Source {
  async::Runtime& runtime;
  client::Connection& connection;
  model::Properties options = {};  // `datalake.*` and `s3.*` keys, which supply the warehouse's secrets
  Millis timeout{60'000};          // of one metadata request or lookup
  bool use_lake = true;            // false: read only what the servers hold
  size_t merge_bytes = size_t{64} << 20;  // per thread, for the changelog tail of a primary-key bucket
  std::function<void(const std::string&)> warn = {};
  bool delegated = false;  // the warehouse's credentials are not those of the connection's user
  std::shared_ptr<LakePool> lakes = nullptr;  // Without it, each scan opens its lake and caches nothing.
  // For clients that may hide warnings: a condition that drops rows without a system column is an error.
  bool refuse_untimed_rows = false;
  // A statement keeps at most this many bytes of changed keys for direct scans, and four times `merge_bytes`.
  size_t changed_key_bytes = SIZE_MAX;
  // It is called once a scan has waited a second for an unavailable bucket. Any thread.
  std::function<void(const Error&)> on_wait = {};

  // Runs the task that `make(admin, arguments..., deadline)` returns on the connection's loop. `make` may be
  // a member function of Admin.
  template <class F, class... Arguments>
  auto ask(F make, const Arguments&... arguments) const {
    client::Admin admin(connection);
    async::EventLoop& loop = connection.loop();
    return async::run_blocking(
        loop, [&] { return std::invoke(make, admin, arguments..., async::Deadline::after(loop, timeout)); });
  }
};

}  // namespace strom::scan
