// Signer: Signature Version 4 for requests to services other than S3, which another HTTP client sends. Any
// loop.
#pragma once

#include "objectstore/identity.h"

namespace strom::objectstore {

// Returns the request's headers together with those of its signature, which covers the body. The request has
// credentials and a Host header, and its path is in canonical form. make_aws_transport() must have succeeded
// before. It is defined in aws_transport.cc.
Result<Headers> signed_headers(const Request& request, const std::string& region);

class Signer {
 public:
  // It signs as the identity of `config`. `runtime` outlives it.
  Signer(async::Runtime& runtime, Config config, std::shared_ptr<Transport> transport)
      : config_(std::move(config)),
        client_(runtime, config_, std::move(transport)),
        identity_(runtime, config_, client_) {}

  // As signed_headers(), for a request without credentials whose target is written as it will be sent.
  async::Task<Result<Headers>> sign(async::EventLoop& loop, Request request, std::string region);
  const Config& config() const { return config_; }

 private:
  const Config config_;
  Client client_;
  Identity identity_;
};

}  // namespace strom::objectstore
