#include "http/session.h"

#include "auth/access_control.h"
#include "auth/session.h"
#include "http/user_connections.h"
#include "rpc/context.h"
#include "rpc/proto/metadata.pb.h"

namespace strom::http {

using async::Deadline;
using async::Task;

namespace {

// Short, so that a hung server leaves time to try another one.
constexpr async::Duration kConnectTimeout = std::chrono::seconds(1);

// The session is the one that STROM_ACT_AS makes. Without a user, the internal listener decides the
// principal.
serve::LocalServer local_server_for(const serve::Host& host, const serve::ClientIdentity& identity) {
  if (host.look_up == nullptr || (identity.user.empty() && host.access.authorizes())) return {};
  rpc::ConnectionInfo info{.peer = "this process",
                           .listener = host.options.get(option::kInternalListenerName),
                           .client_software = "strom"};
  if (!identity.user.empty()) info.session = {.principal_name = identity.user, .host = identity.host};
  return {*host.tablet_server,
          [&host, connection = std::make_shared<const rpc::ConnectionInfo>(std::move(info))](
              async::EventLoop& loop, model::TableBucket bucket, Slice request) {
            // Only a connection applies quotas.
            if (host.access.quotas().active()) return async::ready<Result<Slice>>(Error{});
            return host.look_up(loop, connection, bucket, std::move(request));
          }};
}

}  // namespace

rpc::ClientSecurity login_of(const serve::Host& host, const Request& request) {
  rpc::ClientSecurity login = host.login;
  if (request.user == nullptr) return login;
  login.act_as = request.user->principal_name;
  login.act_as_address = request.peer;
  return login;
}

// The process's runtime, except that connections to its own advertised address go to the bind address.
// Behind a container's port mapping, a server cannot reach the former.
class LocalRuntime final : public async::Runtime, public async::Network {
 public:
  explicit LocalRuntime(const serve::Host& host) : host_(host) {}

  Result<std::unique_ptr<async::Listener>> listen(async::EventLoop& loop,
                                                  const async::Address& address) override {
    return host_.runtime.network().listen(loop, address);
  }
  Task<Result<std::unique_ptr<async::Connection>>> connect(async::EventLoop& loop, async::Address address,
                                                           Deadline deadline) override {
    if (address == host_.advertised_address()) address = host_.local_address();
    return host_.runtime.network().connect(loop, std::move(address), deadline);
  }

  async::Network& network() override { return *this; }
  size_t shards() const override { return host_.runtime.shards(); }
  async::EventLoop& loop(size_t shard) override { return host_.runtime.loop(shard); }
  async::Disk& disk() override { return host_.runtime.disk(); }
  async::Worker& pool() override { return host_.runtime.pool(); }
  async::Worker& remote_pool() override { return host_.runtime.remote_pool(); }
  std::unique_ptr<async::Worker> make_writer(const std::string& name) override {
    return host_.runtime.make_writer(name);
  }
  const Clock& clock() const override { return host_.runtime.clock(); }
  uint64_t random() override { return host_.runtime.random(); }

 private:
  const serve::Host& host_;
};

serve::UserConnectionOptions user_connection_options(const serve::Host& host) {
  // An attempt may wait for a quota or for replicas, so it has more time than one of a Session.
  return {.runtime = std::make_shared<LocalRuntime>(host),
          .connection = {.servers = {host.advertised_address()},
                         .software_version = host.version,
                         .connect_timeout = kConnectTimeout,
                         .request_timeout = std::chrono::seconds(5),
                         .security = host.login},
          .metadata_version = host.metadata_version,
          .local_server = std::bind_front(local_server_for, std::cref(host))};
}

serve::ClientIdentity identity_of(const Request& request) {
  if (request.user == nullptr) return {};
  return {.user = request.user->principal_name, .host = request.peer};
}

Session::Session(const serve::Host& host, async::EventLoop& loop, rpc::ClientSecurity login,
                 async::Duration attempt_timeout)
    : loop_(loop),
      version_(host.version),
      login_(std::move(login)),
      attempt_timeout_(attempt_timeout),
      own_(host.advertised_address()),
      runtime_(std::make_unique<LocalRuntime>(host)),
      channels_(*runtime_, loop,
                {.channel = {.software_version = version_, .security = login_},
                 .connect_timeout = kConnectTimeout}) {}

Session::~Session() = default;

Task<void> Session::close() {
  if (connection_ != nullptr) co_await connection_->close();
  co_await channels_.close();
}

Task<Result<std::map<model::ServerId, async::Address>>> Session::tablet_servers(Deadline deadline) {
  const auto metadata = STROM_CO_TRY(co_await call<rpc::ApiKey::kGetMetadata>({}, deadline));
  std::map<model::ServerId, async::Address> servers;
  for (const auto& node : metadata.tablet_servers())
    servers[model::ServerId(node.node_id())] = {node.host(), node.port()};
  co_return servers;
}

Task<Result<client::Connection*>> Session::connection(Deadline deadline) {
  if (connection_ == nullptr) {
    client::ConnectionOptions options{.servers = {own_},
                                      .software_version = version_,
                                      .connect_timeout = kConnectTimeout,
                                      .request_timeout = attempt_timeout_,
                                      .security = login_};
    connection_ =
        STROM_CO_TRY(co_await client::Connection::open(*runtime_, loop_, std::move(options), deadline));
  }
  co_return connection_.get();
}

}  // namespace strom::http
