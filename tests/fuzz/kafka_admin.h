// Targets for the logins and the administrative requests of Kafka clients.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void kafka_admin_requests(ByteView input);
std::vector<Buffer> kafka_admin_request_seeds();

// The input is a sequence of frames, each after a byte with its length.
void kafka_logins(ByteView input);
std::vector<Buffer> kafka_login_seeds();

}  // namespace strom::fuzz
