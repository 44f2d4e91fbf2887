// Identity: the server's own credentials, and temporary ones for clients from the security token service
// (STS) or, on Azure, of a reader principal. The server's credentials are never given to a client. Any loop.
// Written down in docs/operations/object-stores.md. Upstream counterpart:
// fs/s3/token/S3DelegationTokenProvider.
#pragma once

#include <atomic>
#include <map>

#include "fs/file_system.h"
#include "objectstore/client.h"
#include "objectstore/credential_cache.h"

namespace strom::objectstore {

class Identity {
 public:
  // All outlive it.
  Identity(async::Runtime& runtime, const Config& config, Client& client)
      : runtime_(runtime), config_(config), client_(client) {}

  // They are empty for a login that needs no token. On Azure they depend on the account of `bucket`.
  async::Task<Result<Credentials>> server_credentials(async::EventLoop& loop, async::Deadline deadline,
                                                      std::string bucket = {});
  // For reading below `roots`, of which there is at least one.
  async::Task<Result<fs::AccessToken>> client_token(async::EventLoop& loop, std::vector<Location> roots,
                                                    async::Deadline deadline);
  // kRecordTooLarge: STS rejects the scope's policy for its size.
  async::Task<Result<fs::AccessToken>> scoped_token(async::EventLoop& loop, fs::TokenScope scope,
                                                    async::Deadline deadline);
  // Whether STS has rejected this session policy for its size within the last hour.
  bool is_too_large(const std::string& policy) const;

  // The outcome of the last request for a client's token, unless its scope was too large.
  Status token_status() const;
  // Says why clients get tokens with the server's own permissions, and the remedy. It is empty if they do
  // not.
  std::string token_risk() const;
  // While this is true, clients get no token instead of such a one, not even from the cache.
  void set_read_only_clients(bool read_only);
  bool read_only_clients() const { return read_only_clients_; }
  // Requests a token for the configured roots, of which there is at least one.
  async::Task<Status> probe_token(async::EventLoop& loop, async::Deadline deadline);
  // Repeats the request that token_status() reports as failed, if any, and at long intervals the one behind
  // token_risk().
  async::Task<void> retry_token(async::EventLoop& loop, async::Deadline deadline);

 private:
  static constexpr int64_t kOwnCredentialsMs = 300'000;

  struct TokenRequest {
    std::string form;
    std::string narrowable_policy = {};  // the policy in the form, if the caller can do with a smaller one
    bool may_use_session_token = false;  // GetSessionToken may replace the request if STS denies it.
  };
  struct IssuedToken {
    Credentials credentials;
    std::string_view unrestricted = {};  // It says why they have the server's own permissions, if they do.
  };
  struct CachedToken {
    std::shared_ptr<CredentialCache> cache = std::make_shared<CredentialCache>(60'000);
    int64_t used_ms = 0;
  };

  bool can_assume_role() const { return !config_.role_arn.empty() || !config_.sts_endpoint.is_aws(); }
  async::Task<Result<Credentials>> azure_credentials(async::EventLoop& loop, async::Deadline deadline,
                                                     std::string bucket);
  std::shared_ptr<CredentialCache> client_cache(const std::string& form);
  async::Task<Result<Credentials>> assume_web_identity(async::EventLoop& loop, WebIdentity identity,
                                                       async::Deadline deadline);
  async::Task<Result<fs::AccessToken>> issue(async::EventLoop& loop, TokenRequest request, std::string scheme,
                                             async::Deadline deadline);
  TokenRequest root_token_request(const std::vector<Location>& roots) const;
  std::string scoped_token_form(std::string_view principal, const std::string& policy) const;
  async::Task<Result<Credentials>> request_token(async::EventLoop& loop, TokenRequest request,
                                                 async::Deadline deadline);
  async::Task<Result<IssuedToken>> fetch_token(async::EventLoop& loop, TokenRequest request,
                                               async::Deadline deadline);
  void record_outcome(TokenRequest request, Status outcome);
  void record_risk(TokenRequest request, std::string_view unrestricted);
  async::Task<Result<Credentials>> call_sts(async::EventLoop& loop, std::string form,
                                            std::optional<Credentials> signer, async::Deadline deadline);
  int64_t now_ms() const { return runtime_.clock().wall_ms(); }

  async::Runtime& runtime_;
  const Config& config_;
  Client& client_;
  CredentialCache own_{kOwnCredentialsMs};
  std::atomic<bool> read_only_clients_{config_.read_only_clients};
  mutable std::mutex clients_mutex_;                      // guards the members below
  std::map<std::string, CachedToken> for_clients_;        // by STS request
  std::map<std::string, CredentialCache> of_principals_;  // the server's on Azure, by client ID and URL
  std::map<std::string, int64_t> too_large_;              // when each policy was rejected
  Status token_status_;
  TokenRequest failed_request_;
  // These describe the last token that STS issued, if it has the server's own permissions.
  std::string_view unrestricted_;
  TokenRequest unrestricted_request_;
  int64_t recheck_risk_ms_ = 0;
};

}  // namespace strom::objectstore
