// The client's side of a token from GET_FILESYSTEM_SECURITY_TOKEN, issued by Strom or Fluss. Pure. Written
// down in docs/operations/remote-storage.md. Upstream counterpart: fs/s3/token/S3DelegationTokenReceiver.
#pragma once

#include "fs/file_system.h"
#include "objectstore/config.h"

namespace strom::objectstore {

// The environment supplies only what the token lacks, and never credentials. kSecurityToken; errors do not
// quote the token.
Result<Config> config_of_token(const fs::AccessToken& token, const Environment& environment);

}  // namespace strom::objectstore
