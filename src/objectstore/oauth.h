// OAuth 2.0 tokens from Microsoft Entra ID and from Google. Files are read for each token, because they are
// rotated. Errors have Cause::kCredentials, name the option to check, and quote no secret. Any loop.
#pragma once

#include "objectstore/client.h"

namespace strom::objectstore {

// All outlive the call.
struct TokenCall {
  async::Runtime& runtime;
  Client& client;
  async::EventLoop& loop;
  async::Deadline deadline;
};

// `option` is the one that has the principal's client ID.
async::Task<Result<Credentials>> request_azure_token(TokenCall call, ServicePrincipal principal,
                                                     std::string_view option);
// The login has a key file or a metadata server.
async::Task<Result<Credentials>> request_gcs_token(TokenCall call, GcsLogin login);

// Pure. The response of a token endpoint to a request that was sent at `now_ms`.
Result<Credentials> parse_oauth_token(std::string_view text, int64_t now_ms);
// Pure. The request that exchanges the content of a Google key file for a token.
Result<Request> google_token_request(std::string_view key_file, const std::optional<Url>& token_url,
                                     int64_t now_ms);

}  // namespace strom::objectstore
