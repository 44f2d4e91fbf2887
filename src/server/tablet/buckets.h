// A request about buckets of one table: each bucket's part goes to the shard that owns it and has an outcome
// of its own. Used by handlers, on the shard of their connection.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "async/join.h"
#include "rpc/context.h"
#include "server/core/context.h"

namespace strom::server {

// Serves one part, on the owner's shard. A Part is a value with a member `bucket`, a model::TableBucket.
template <class Part, class T>
using ServeBucket = async::Task<Result<T>> (*)(TabletShard& shard, Part part);

// What one shard says. Nothing: it is stopping and took none of the parts.
template <class T>
using ShardResults = std::optional<std::vector<Result<T>>>;

template <class Part, class T>
async::Task<ShardResults<T>> serve_all(TabletShard& shard, async::EventLoop& loop, std::vector<Part> parts,
                                       ServeBucket<Part, T> serve) {
  std::vector<async::Task<Result<T>>> tasks;
  tasks.reserve(parts.size());
  for (Part& part : parts) tasks.push_back(serve(shard, std::move(part)));
  co_return co_await async::when_all(loop, std::move(tasks));
}

template <class Part, class T>
async::Task<ShardResults<T>> serve_on(const Services& services, size_t shard, std::vector<Part> parts,
                                      ServeBucket<Part, T> serve) {
  async::EventLoop& loop = services.runtime().loop(shard);
  co_return co_await services.tablet(
      shard,
      [&loop, parts = std::move(parts), serve](TabletShard& tablet) mutable {
        return serve_all(tablet, loop, std::move(parts), serve);
      },
      std::nullopt);
}

template <class Part, class T>
async::Task<std::vector<Result<T>>> on_several_owners(const Services& services,
                                                      const rpc::RequestContext& context,
                                                      std::vector<Part> parts, ServeBucket<Part, T> serve) {
  struct Group {
    std::vector<size_t> places;
    std::vector<Part> parts;
  };
  std::map<size_t, Group> shards;
  std::vector<Result<T>> results;
  results.reserve(parts.size());
  for (Part& part : parts) {
    Group& group = shards[services.owner(part.bucket)];
    group.places.push_back(results.size());
    group.parts.push_back(std::move(part));
    results.emplace_back(Error());
  }
  std::vector<async::Started<ShardResults<T>>> started;
  for (auto& [shard, group] : shards) {
    context.goes_to(shard);
    started.push_back(
        async::start(services.loop(), serve_on(services, shard, std::move(group.parts), serve)));
  }
  size_t next = 0;
  for (auto& [shard, group] : shards) {
    auto served = co_await started[next++].join();
    for (size_t i = 0; i < group.places.size(); ++i) {
      results[group.places[i]] = served ? std::move((*served)[i]) : Result<T>(Services::stopping());
    }
  }
  co_return results;
}

// Most writers send one bucket at a time: it needs none of the lists that several do.
template <class Part, class T>
async::Task<Result<T>> on_owner(const Services& services, const rpc::RequestContext& context, Part part,
                                ServeBucket<Part, T> serve) {
  const size_t owner = services.owner(part.bucket);
  context.goes_to(owner);
  auto work = [part = std::move(part), serve](TabletShard& shard) mutable {
    return serve(shard, std::move(part));
  };
  return services.tablet(owner, std::move(work), Services::stopping);
}

template <class T>
async::Task<std::vector<Result<T>>> alone(async::Task<Result<T>> task) {
  std::vector<Result<T>> results;
  results.push_back(co_await std::move(task));
  co_return results;
}

// What becomes of each part, in their order. Parts enter their owners' queues in that order, before the first
// wait: as long as a handler does not wait before this call, requests follow in the order of their connection
// (INV-5 depends on it). `context`, that of the request, outlives the task.
template <class Part, class T>
async::Task<std::vector<Result<T>>> on_owners(const Services& services, const rpc::RequestContext& context,
                                              std::vector<Part> parts, ServeBucket<Part, T> serve) {
  if (parts.size() == 1) return alone(on_owner(services, context, std::move(parts.front()), serve));
  return on_several_owners(services, context, std::move(parts), serve);
}

}  // namespace strom::server
