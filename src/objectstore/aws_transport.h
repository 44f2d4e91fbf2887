// The Transport of a real server, on the AWS Common Runtime: HTTP/1.1 connection pools, TLS, Signature
// Version 4 and the credential chain, on one thread of their own. Background requests get up to four more.
// See docs/decisions/0018-s3-client.md.
#pragma once

#include <memory>

#include "objectstore/config.h"

namespace strom::objectstore {

// Initializes the libraries at the first call, and contacts nothing. Blocks to read CA certificates.
// kInvalidConfig: they cannot be read, or this build has no S3 support.
Result<std::shared_ptr<Transport>> make_aws_transport(const Config& config);

}  // namespace strom::objectstore
