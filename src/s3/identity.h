// Identity: the server's own credentials, and temporary ones for clients from the security token service
// (STS). The server's credentials are never given to a client. Any loop. Written down in
// docs/remote-storage.md. Upstream counterpart: fs/s3/token/S3DelegationTokenProvider.
#pragma once

#include <map>

#include "fs/file_system.h"
#include "s3/client.h"
#include "s3/credential_cache.h"

namespace strom::s3 {

class Identity {
 public:
  // All outlive it.
  Identity(async::Runtime& runtime, const Config& config, Client& client)
      : runtime_(runtime), config_(config), client_(client) {}

  async::Task<Result<Credentials>> server_credentials(async::EventLoop& loop, async::Deadline deadline);
  // For reading below `roots`, of which there is at least one.
  async::Task<Result<fs::AccessToken>> client_token(async::EventLoop& loop, std::vector<Location> roots,
                                                    async::Deadline deadline);
  async::Task<Result<fs::AccessToken>> scoped_token(async::EventLoop& loop, fs::TokenScope scope,
                                                    async::Deadline deadline);

 private:
  struct CachedToken {
    std::shared_ptr<CredentialCache> cache = std::make_shared<CredentialCache>(60'000);
    int64_t used_ms = 0;
  };

  bool can_assume_role() const { return !config_.role_arn.empty() || !config_.sts_endpoint.is_aws(); }
  std::shared_ptr<CredentialCache> client_cache(const std::string& form);
  async::Task<Result<Credentials>> assume_web_identity(async::EventLoop& loop, WebIdentity identity,
                                                       async::Deadline deadline);
  async::Task<Result<fs::AccessToken>> issue(async::EventLoop& loop, std::string form, std::string scheme,
                                             async::Deadline deadline);
  async::Task<Result<Credentials>> call_sts(async::EventLoop& loop, std::string form,
                                            std::optional<Credentials> signer, async::Deadline deadline);
  int64_t now_ms() const { return runtime_.clock().wall_ms(); }

  async::Runtime& runtime_;
  const Config& config_;
  Client& client_;
  CredentialCache own_{300'000};
  std::mutex clients_mutex_;
  std::map<std::string, CachedToken> for_clients_;  // by STS request
};

}  // namespace strom::s3
