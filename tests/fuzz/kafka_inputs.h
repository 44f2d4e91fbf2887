// Targets for what Kafka clients send.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void kafka_requests(ByteView input);
std::vector<Buffer> kafka_request_seeds();

void kafka_batches(ByteView input);
std::vector<Buffer> kafka_batch_seeds();

}  // namespace strom::fuzz
