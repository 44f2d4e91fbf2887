#include "client/metadata.h"

#include "base/contains.h"
#include "rpc/proto/metadata.pb.h"
#include "rpc/typed.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

constexpr async::Duration kFirstConnectWait = std::chrono::milliseconds(500);
constexpr async::Duration kHandshakePatience = std::chrono::seconds(2);

async::Address address_of(const proto::PbServerNode& node) { return {node.host(), node.port()}; }

// Closes a connection that has reached another server, so that the next one resolves the name again. It stays
// open if that server has the same address in the metadata, and thus a use for it.
Error wrong_server(const Channel& channel, const async::Address& address, const Error& found,
                   const std::map<model::ServerId, async::Address>& servers) {
  const Error error = make_error(ErrorCode::kNetwork, "the address {} leads to the wrong server: {}",
                                 address.to_string(), found.message);
  const std::optional<int32_t> reached = channel->identity()->tablet_server;
  const auto listed = reached ? servers.find(model::ServerId(*reached)) : servers.end();
  if (listed == servers.end() || listed->second != address) channel->fail(error);
  return error;
}

template <class Buckets>
std::vector<std::optional<model::ServerId>> leaders_of(const Buckets& buckets) {
  std::vector<std::optional<model::ServerId>> leaders(static_cast<size_t>(buckets.size()));
  for (const proto::PbBucketMetadata& bucket : buckets) {
    const bool known = bucket.bucket_id() >= 0 && bucket.bucket_id() < buckets.size();
    if (!known || !bucket.has_leader_id() || bucket.leader_id() < 0) continue;
    leaders[static_cast<size_t>(bucket.bucket_id())] = model::ServerId(bucket.leader_id());
  }
  return leaders;
}

template <class Buckets>
std::vector<Placement::Replicas> replicas_of(const Buckets& buckets) {
  std::vector<Placement::Replicas> all(static_cast<size_t>(buckets.size()));
  for (const proto::PbBucketMetadata& bucket : buckets) {
    if (bucket.bucket_id() < 0 || bucket.bucket_id() >= buckets.size()) continue;
    Placement::Replicas& replicas = all[static_cast<size_t>(bucket.bucket_id())];
    for (const int32_t server : bucket.replica_id()) replicas.assigned.emplace_back(server);
    for (const int32_t server : bucket.isr()) replicas.isr.emplace_back(server);
  }
  return all;
}

proto::MetadataRequest request_for(const std::optional<model::PhysicalTablePath>& path) {
  proto::MetadataRequest request;
  if (!path) return request;
  if (path->partition) {
    auto* partition = request.add_partitions_path();
    partition->set_database_name(path->path.database);
    partition->set_table_name(path->path.table);
    partition->set_partition_name(*path->partition);
  } else {
    auto* table = request.add_table_path();
    table->set_database_name(path->path.database);
    table->set_table_name(path->path.table);
  }
  return request;
}

// The placement of the one table or partition that was asked for.
Result<Placement> placement_in(const proto::MetadataResponse& response,
                               const model::PhysicalTablePath& path) {
  for (const auto& partition : response.partition_metadata()) {
    if (path.partition != partition.partition_name()) continue;
    return Placement{model::TableId(partition.table_id()), model::PartitionId(partition.partition_id()),
                     leaders_of(partition.bucket_metadata()), replicas_of(partition.bucket_metadata())};
  }
  for (const auto& table : response.table_metadata()) {
    if (path.partition || table.table_path().table_name() != path.path.table) continue;
    if (table.bucket_metadata().empty()) {
      return make_error(ErrorCode::kPartitionSpecInvalid, "table {} is partitioned: specify a partition",
                        path.path);
    }
    return Placement{model::TableId(table.table_id()), std::nullopt, leaders_of(table.bucket_metadata()),
                     replicas_of(table.bucket_metadata())};
  }
  return make_error(ErrorCode::kUnknownTableOrBucket, "the metadata response is missing {}", path);
}

}  // namespace

Task<Result<std::shared_ptr<const Placement>>> Metadata::placement(model::PhysicalTablePath path,
                                                                   Deadline deadline) {
  while (asking_.contains(path)) {
    if (co_await asked_.wait(deadline) != async::WaitResult::kReady) {
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out fetching metadata of {}", path);
    }
  }
  if (auto known = placements_.find(path); known != placements_.end()) co_return known->second;
  asking_.insert(path);
  const Status status = co_await ask(path, deadline);
  asking_.erase(path);
  asked_.notify_all();
  if (!status.ok()) co_return status.error();
  co_return placements_.at(path);
}

Task<Result<std::shared_ptr<const Placement>>> Metadata::placement(model::PhysicalTablePath path,
                                                                   model::TableId table, Deadline deadline) {
  const auto known = placements_.find(path);
  if (known != placements_.end() && known->second->table != table) placements_.erase(known);
  auto found = STROM_CO_TRY(co_await placement(path, deadline));
  if (found->table == table) co_return found;
  co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", path.path);
}

Task<Status> Metadata::ask(std::optional<model::PhysicalTablePath> path, Deadline deadline) {
  // A bootstrap server may die or hang after the handshake. Later requests are retried by their callers.
  size_t attempts = servers_.empty() ? bootstrap_.size() : 1;
  while (true) {
    Channel channel = STROM_CO_TRY(co_await any_server(deadline));
    const async::Instant now = asked_.loop().now();
    const bool shares = attempts > 1 && deadline.at != async::Instant::never();
    const Deadline own =
        shares ? deadline.earlier(now + (deadline.at - now) / static_cast<int64_t>(attempts)) : deadline;
    Status asked = co_await ask_on(std::move(channel), path, own);
    const bool silent = asked.code() == ErrorCode::kNetwork || asked.code() == ErrorCode::kRequestTimeOut;
    if (!silent || --attempts == 0) co_return asked;
  }
}

Task<Status> Metadata::ask_on(Channel channel, std::optional<model::PhysicalTablePath> path,
                              Deadline deadline) {
  auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kGetMetadata>(*channel, request_for(path), deadline));
  servers_.clear();
  for (const auto& node : response.tablet_servers()) {
    servers_[model::ServerId(node.node_id())] = address_of(node);
    ever_listed_.insert(address_of(node));
  }
  if (response.has_coordinator_server()) coordinator_ = address_of(response.coordinator_server());
  if (path) {
    auto placement = STROM_CO_TRY(placement_in(response, *path));
    placements_[*path] = std::make_shared<const Placement>(std::move(placement));
  }
  co_return Status();
}

Task<Result<Channel>> Metadata::any_server(Deadline deadline) {
  if (!servers_.empty()) {
    auto reached = co_await first_of(servers(), deadline);
    if (reached.ok()) co_return reached;
  }
  co_return co_await first_of(bootstrap_, deadline);
}

Task<Result<Channel>> Metadata::coordinator(Deadline deadline) {
  if (!coordinator_) STROM_CO_TRY(co_await refresh(deadline));
  if (!coordinator_) {
    co_return make_error(ErrorCode::kLeaderNotAvailable, "the cluster has no active coordinator");
  }
  const async::Address address = *coordinator_;
  Channel channel = STROM_CO_TRY(co_await channels_.get(address, deadline));
  const Status right = channel->identity() ? rpc::check_coordinator(*channel->identity()) : Status();
  if (!right.ok()) co_return wrong_server(channel, address, right.error(), servers_);
  co_return channel;
}

Task<Result<Channel>> Metadata::any_tablet_server(Deadline deadline) {
  if (!servers_.empty()) {
    auto reached = co_await first_of(servers(), deadline);
    if (reached.ok()) co_return reached;
  }
  STROM_CO_TRY(co_await refresh(deadline));
  if (servers_.empty()) {
    co_return make_error(ErrorCode::kLeaderNotAvailable, "the cluster has no live tablet server");
  }
  co_return co_await first_of(servers(), deadline);
}

std::vector<async::Address> Metadata::servers() const {
  std::vector<async::Address> addresses;
  for (const auto& [id, address] : servers_) addresses.push_back(address);
  return addresses;
}

std::vector<async::Address> Metadata::known_servers() const {
  std::vector<async::Address> addresses = servers();
  const auto add = [&](const async::Address& address) {
    if (std::ranges::find(addresses, address) == addresses.end()) addresses.push_back(address);
  };
  if (coordinator_) add(*coordinator_);
  std::ranges::for_each(bootstrap_, add);
  return addresses;
}

Task<Result<Channel>> Metadata::first_of(std::vector<async::Address> candidates, Deadline deadline) {
  watch_for_stalls();
  const size_t first = turn_++;
  Error failure;  // a rejected login takes precedence: it is final, and it has a remedy
  // A server that hangs must not use up the deadline of the others. The pool keeps connecting to it
  // meanwhile.
  std::vector<async::Address> slow;
  for (size_t i = 0; i < candidates.size(); ++i) {
    const async::Address& address = candidates[(first + i) % candidates.size()];
    const Deadline brief = deadline.earlier(asked_.loop().now() + kFirstConnectWait);
    auto channel = co_await channels_.get(address, brief);
    if (channel.ok()) co_return channel;
    if (failure.code != ErrorCode::kAuthenticate) failure = std::move(channel).error();
    if (brief.passed(asked_.loop()) && !deadline.passed(asked_.loop())) slow.push_back(address);
  }
  for (const async::Address& address : slow) {
    auto channel = co_await channels_.get(address, deadline);
    if (channel.ok()) co_return channel;
    if (failure.code != ErrorCode::kAuthenticate) failure = std::move(channel).error();
  }
  co_return failure;
}

Task<Result<Channel>> Metadata::server(model::ServerId id, Deadline deadline) {
  auto found = servers_.find(id);
  if (found == servers_.end()) {
    co_return make_error(ErrorCode::kLeaderNotAvailable, "server {} is not a live member of the cluster", id);
  }
  watch_for_stalls();
  const async::Address address = found->second;
  const auto led_placements = [&] {
    return std::ranges::count_if(placements_,
                                 [id](const auto& one) { return contains(one.second->leaders, id); });
  };
  // A server that hangs accepts connections without a handshake, while others may take its buckets.
  Channel channel;
  while (true) {
    const Deadline brief = deadline.earlier(asked_.loop().now() + kHandshakePatience);
    auto connected = co_await channels_.get(address, brief);
    if (connected.code() == ErrorCode::kRequestTimeOut)
      co_return Error{ErrorCode::kNetwork, connected.error().message};
    if (connected.ok() || !brief.passed(asked_.loop()) || deadline.passed(asked_.loop())) {
      channel = STROM_CO_TRY(std::move(connected));
      break;
    }
    const auto led = led_placements();
    co_await check_membership({address});
    if (!servers_.contains(id) || led_placements() < led) co_return connected;
  }
  const Status right =
      channel->identity() ? rpc::check_tablet_server(*channel->identity(), id.value) : Status();
  if (!right.ok()) co_return wrong_server(channel, address, right.error(), servers_);
  co_return channel;
}

}  // namespace strom::client
