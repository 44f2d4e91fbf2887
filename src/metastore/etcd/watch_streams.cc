#include "metastore/etcd/watch_streams.h"

#include "metastore/tree.h"

namespace strom::metastore::etcd {

using async::Task;

namespace {

constexpr size_t kMaxNodeStreams = 32;
// The gateway may stop reading a request once it has begun to respond. It reads this much at once.
constexpr size_t kMaxTwoWatchBytes = 512;
constexpr async::Duration kReconnectPause = std::chrono::milliseconds(100);
constexpr async::Duration kUseCheckInterval = std::chrono::seconds(10);
// A connection can die without a sign, so a stream that is silent for this many intervals is replaced.
constexpr int kMaxSilentIntervals = 30;

}  // namespace

std::string WatchStreams::Stream::request(int64_t start_revision) const {
  std::string body;
  for (const KeyRange& range : ranges) body += encode_watch(range, start_revision);
  return body;
}

std::unique_ptr<Watch> WatchStreams::watch(const std::string& path, std::function<void()> changed,
                                           int64_t revision) {
  std::string name = path;
  Stream wanted{.ranges = {{layout_.key(path)}, layout_.below(path, 1)}};
  if (!streams_.contains(name) &&
      (streams_.size() >= kMaxNodeStreams || wanted.request(revision + 1).size() > kMaxTwoWatchBytes)) {
    name = std::to_string(depth_of(path));
    wanted.ranges = {layout_.levels(depth_of(path), depth_of(path) + 1)};
  }
  const auto [stream, added] = streams_.try_emplace(name, std::move(wanted));
  auto watch = keep_watch(stream->second.watches, path, std::move(changed));
  if (added) scope_.spawn(run(name, revision + 1));
  return watch;
}

void WatchStreams::reconnect() {
  for (auto& [name, stream] : streams_) {
    if (stream.connection != nullptr) stream.connection->close();
  }
}

Task<void> WatchStreams::run(std::string name, int64_t start_revision) {
  Stream& stream = streams_.at(name);
  // No watch may be called before watch() has returned.
  co_await async::sleep_until(scope_.loop(), gateway_.after(async::Duration(1)));
  while (stream.in_use() && !gateway_.stopped()) {
    // During an outage, the session's renewals find the member that is back.
    if (gateway_.connected()) {
      const uint64_t generation = gateway_.generation();
      const Status ended = co_await listen(stream, std::exchange(start_revision, 0));
      stream.connection = nullptr;
      if (!ended.ok()) gateway_.fail_over(generation, ended.error());
    }
    co_await async::sleep_until(scope_.loop(), gateway_.after(kReconnectPause));
  }
  streams_.erase(name);
}

// Without a start revision changes may have been missed, so all watches are called once the stream is open.
Task<Status> WatchStreams::listen(Stream& stream, int64_t start_revision) {
  const uint64_t generation = gateway_.generation();
  stream.connection = STROM_CO_TRY(co_await gateway_.stream({"/v3/watch", stream.request(start_revision)}));
  ResponseParser parser;
  size_t unconfirmed = stream.ranges.size();
  async::Deadline check = gateway_.after(kUseCheckInterval);
  for (int silent = 0; generation == gateway_.generation() && !gateway_.stopped();) {
    const size_t searched = parser.body().size();
    const Status received = co_await receive(*stream.connection, parser, check);
    const bool due = check.passed(scope_.loop());
    if (!received.ok() && (!due || unconfirmed > 0)) co_return received;
    silent = received.ok() ? 0 : silent + 1;
    if (due && (!stream.in_use() || silent == kMaxSilentIntervals)) break;
    if (due) check = gateway_.after(kUseCheckInterval);
    std::string& body = parser.body();
    for (size_t end = body.find('\n', searched); end != std::string::npos && !gateway_.stopped();
         end = body.find('\n')) {
      const Response response = STROM_CO_TRY(decode_response(std::string_view(body).substr(0, end)));
      body.erase(0, end + 1);
      if (response.watch_canceled) co_return Status();  // Its revisions were compacted.
      if (response.watch_created && unconfirmed > 0) {
        --unconfirmed;
        if (unconfirmed == 0 && start_revision == 0) stream.watches->call_all();
      }
      deliver(stream, response.keys);
    }
    if (parser.done()) co_return make_error(ErrorCode::kNetwork, "the member ended a watch");
  }
  co_return Status();
}

void WatchStreams::deliver(Stream& stream, const KeyValues& events) const {
  for (const KeyValue& event : events) {
    const auto path = layout_.path_of(event.key);
    if (!path.ok()) continue;
    stream.watches->call(*path);
    // A deletion has no value. A node that one commit removes and creates has version 0 in an old key.
    const auto node = Layout::node_of(event);
    if (!node.ok() || node->version == 0 || event.created == event.modified)
      stream.watches->call(parent_of(*path));
  }
}

}  // namespace strom::metastore::etcd
