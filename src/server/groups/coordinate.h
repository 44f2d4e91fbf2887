// Runs an operation on a group coordinator of this server, from the shard of a connection. The operation runs
// on the coordinator's shard, so it must own what it uses.
#pragma once

#include <type_traits>

#include "server/groups/group_shard.h"

namespace strom::server {

// Where an operation runs, and how long its caller waits. The deadline's stop source is the caller's.
struct GroupCall {
  const Services& services;
  model::TableBucket bucket;  // of the internal table
  GroupConsistency consistency;
  async::Deadline deadline;
};

// Returns what GroupRequest::release gets, or kRequestTimeOut. The operation may run after a timeout.
async::Task<Status> coordinate(GroupCall call, decltype(GroupRequest::operation) operation);

// For an operation `void(GroupSet&, GroupTime, reply)` that calls `reply(T)` once, then or later.
template <class T, class Operation>
async::Task<Result<T>> await_group_reply(GroupCall call, Operation operation) {
  const auto result = std::make_shared<std::optional<T>>();
  auto run = [result, operation = std::move(operation)](kafka::GroupSet& groups, kafka::GroupTime now,
                                                        GroupRequest::Finish finish) mutable {
    operation(groups, now, [result, finish = std::move(finish)](T value) mutable {
      result->emplace(std::move(value));
      finish();
    });
  };
  STROM_CO_TRY(co_await coordinate(call, std::move(run)));
  co_return std::move(**result);
}

// For an operation `T(GroupSet&, GroupTime)`.
template <class Operation, class T = std::invoke_result_t<Operation&, kafka::GroupSet&, kafka::GroupTime>>
async::Task<Result<T>> on_groups(GroupCall call, Operation operation) {
  return await_group_reply<T>(
      call, [operation = std::move(operation)](kafka::GroupSet& groups, kafka::GroupTime now,
                                               auto reply) mutable { reply(operation(groups, now)); });
}

}  // namespace strom::server
