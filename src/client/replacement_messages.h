// Reads the messages about replacements. Internal to src/client. Pure.
#pragma once

#include "client/replacements.h"
#include "rpc/proto/dropped.pb.h"

namespace strom::client {

Replacement read_replacement(const proto::PbReplacement& from);

}  // namespace strom::client
