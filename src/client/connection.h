// Connection: a client's way to a cluster of Strom or Fluss servers. Admin, AppendWriter and LogScanner work
// through one and must be gone before it.
//     auto connection = co_await Connection::open(runtime, loop, {.servers = {{"localhost", 9123}}},
//     deadline); Admin admin(**connection); auto tables = co_await admin.list_tables("fluss", deadline);
//     co_await (*connection)->close();
// A program without an event loop of its own: async/run_blocking.h. Many writers in one process share a
// connection as long as one thread is enough for them. Lives on: one loop. Upstream counterpart:
// client/Connection.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "client/metadata.h"
#include "client/retry.h"

namespace strom::fs {
class FileSystem;
struct AccessToken;
}  // namespace strom::fs

namespace strom::client {

// Opens the storage that holds `directory`, a URI, with a token from the server. Called again for each new
// token. objectstore::TokenFileSystems is one.
using FileSystemFactory = std::function<Result<std::unique_ptr<fs::FileSystem>>(
    async::Runtime& runtime, const std::string& directory, const fs::AccessToken& token)>;

struct ConnectionOptions {
  std::vector<async::Address> servers = {{"localhost", 9123}};  // any of the cluster; the rest is asked for
  std::string software_version = "0";                           // what the servers are told
  async::Duration connect_timeout = std::chrono::seconds(15);
  // Of one attempt; the deadline of a call holds for all attempts together.
  async::Duration request_timeout = std::chrono::seconds(30);
  RetryPolicy retry = {};
  // Lets a LogScanner download remote log segments from an object store. Without it, or once a download has
  // failed, the scanner asks the server to read them, which only Strom does. File paths need no factory.
  FileSystemFactory file_systems = nullptr;
  // TLS and login. rpc::parse_client_security() makes it from Fluss's client.security.* keys.
  rpc::ClientSecurity security = {};
  // Stay with the cluster of the first Strom server that is reached, unless security.cluster_id names one. A
  // server of another cluster, as behind a stale DNS answer, then counts as unreachable.
  bool pin_cluster = false;
};

// What to do when it is not known whether a request was executed.
enum class Repeat {
  kAlways,     // reading, or a change that is harmless when it is done twice
  kUnlessSent  // the caller gets the error, and looks
};

class Connection {
 public:
  // Asks one of the servers for the cluster's metadata, so that a wrong address is told here: kNetwork.
  // kAuthenticate for a rejected login or certificate; no call retries that. Reads the TLS files.
  static async::Task<Result<std::unique_ptr<Connection>>> open(async::Runtime& runtime,
                                                               async::EventLoop& loop,
                                                               ConnectionOptions options,
                                                               async::Deadline deadline);
  // After close().
  ~Connection() = default;
  async::Task<void> close();

  const ConnectionOptions& options() const { return options_; }
  async::Runtime& runtime() const { return runtime_; }
  async::EventLoop& loop() const { return loop_; }
  Metadata& metadata() { return metadata_; }
  uint64_t random() { return runtime_.random(); }

  // One request, repeated with growing pauses as long as the failure may pass and the deadline has not. The
  // error is that of the last attempt. client/call.h has the same in terms of messages.
  async::Task<Result<Slice>> ask_any(rpc::ApiKey key, rpc::Payload body, async::Deadline deadline);
  async::Task<Result<Slice>> ask_coordinator(rpc::ApiKey key, rpc::Payload body, Repeat repeat,
                                             async::Deadline deadline);

  // Metadata::placement(), repeated likewise.
  async::Task<Result<std::shared_ptr<const Placement>>> placement(model::PhysicalTablePath path,
                                                                  model::TableId table,
                                                                  async::Deadline deadline);

  // Until when one attempt may last.
  async::Deadline attempt(async::Deadline whole) const {
    return whole.earlier(loop_.now() + options_.request_timeout);
  }
  // What servers are told that an attempt may last: less, so that their answer comes while it is waited for.
  Millis server_timeout() const {
    return std::chrono::duration_cast<Millis>(options_.request_timeout * 3 / 4);
  }
  // Waits before the next attempt; false when the deadline passes before.
  async::Task<bool> pause(async::Duration duration, async::Deadline deadline);

 private:
  Connection(async::Runtime& runtime, async::EventLoop& loop, ConnectionOptions options);
  async::Task<Result<Slice>> ask(bool coordinator, rpc::ApiKey key, rpc::Payload body, Repeat repeat,
                                 async::Deadline deadline);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  ConnectionOptions options_;
  ChannelPool channels_;
  Metadata metadata_;
};

}  // namespace strom::client
