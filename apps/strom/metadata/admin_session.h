// AdminSession: blocking calls of metastore::EtcdAdmin, for a command's main thread.
#pragma once

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "cli/output/listing.h"
#include "metastore/etcd/admin.h"

namespace strom::app {

class AdminSession {
 public:
  explicit AdminSession(Options options) : options_(std::move(options)) {}

  const Options& options() const { return options_; }
  // Asks strom.etcd.endpoints, or else the members in strom.etcd.members.
  Result<metastore::StoreStatus> status();

  // Runs `call(admin)`, which returns a Task, on the healthy voters of `store` other than `except`.
  template <class F, class R = typename std::invoke_result_t<F&, metastore::EtcdAdmin&>::value_type>
  R change(const metastore::StoreStatus& store, F call, uint64_t except = 0) {
    const std::string endpoints = STROM_TRY(healthy_voters(store, except));
    return async::run_blocking(runtime_.loop(0), [&] { return with_admin<R>(endpoints, call); });
  }

 private:
  static Result<std::string> healthy_voters(const metastore::StoreStatus& store, uint64_t except);

  template <class R, class F>
  async::Task<R> with_admin(std::string endpoints, F call) {
    metastore::EtcdConfig config = metastore::EtcdConfig::from(options_);
    config.endpoints = std::move(endpoints);
    const auto admin = STROM_CO_TRY(co_await metastore::EtcdAdmin::open(runtime_, runtime_.loop(0), config));
    co_return co_await call(*admin);
  }

  const Options options_;
  async::SystemRuntime runtime_{{.shards = 1, .pool_threads = 1}};
};

// Returns whether most voters are healthy, not counting the member `except`.
bool has_quorum(const metastore::StoreStatus& store, uint64_t except = 0);
void print_members(const metastore::StoreStatus& store, Output output);

}  // namespace strom::app
