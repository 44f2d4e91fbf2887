// ServerTls: a server's TLS settings for its listeners and for its connections to other servers, and the
// periodic reload of the certificate files. Any thread, except where noted. Manual: docs/operations/tls.md.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "async/scope.h"
#include "base/metrics.h"
#include "base/options.h"
#include "rpc/client_security.h"
#include "rpc/tls_handshakes.h"

namespace strom::server {

class ServerTls {
 public:
  // Reads the files; blocks. kInvalidConfig names the option.
  static Result<std::unique_ptr<ServerTls>> open(const Options& options, const MetricScope& metrics);

  // Null for a listener without TLS.
  std::shared_ptr<const rpc::ListenerTls> listener(const std::string& name) const;
  // The server's certificate, without client authentication. Null if there is none.
  std::shared_ptr<tls::Context> http_context() const { return server_; }
  // TLS and login for connections to an internal listener.
  const rpc::ClientSecurity& peer_security() const { return peer_; }
  // TLS alone, for connections to a listener of this server.
  rpc::ClientSecurity security_for(const std::string& listener) const;

  // When the certificates and CAs in use expire, in seconds since the epoch, by the path of their file.
  // Parses the CA files, so it blocks briefly.
  std::map<std::string, int64_t> expiries() const;

  // Reloads changed files until `scope` stops. On the loop of `scope`.
  async::Task<void> watch(async::Runtime& runtime, async::TaskScope& scope);

 private:
  struct Watched {
    std::shared_ptr<tls::Context> context;
    Gauge expiry;
    std::string last_error = {};
    int64_t next_expiry_warning = 0;  // in seconds since the epoch
  };

  ServerTls() = default;
  Status open_listeners(const Options& options, const MetricScope& metrics);
  Status open_client(const Options& options);
  void report(Watched& watched, const Result<bool>& reloaded, int64_t now_seconds);

  std::shared_ptr<tls::Context> server_;
  std::map<std::string, std::shared_ptr<const rpc::ListenerTls>> listeners_;
  rpc::ClientSecurity client_;  // TLS alone
  rpc::ClientSecurity peer_;
  std::vector<Watched> watched_;
  async::Duration reload_interval_{};
  Counter reloads_;
  Counter reload_failures_;
};

}  // namespace strom::server
