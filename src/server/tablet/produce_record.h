// STROM_PRODUCE_RECORD: appends one record to a Kafka topic, for the command line and the console. Format:
// docs/formats/kafka.md.
#pragma once

#include "rpc/dispatcher.h"
#include "server/core/context.h"

namespace strom::server {

// `services` outlives the dispatcher.
void serve_produce_record(rpc::Dispatcher& dispatcher, Services& services);

}  // namespace strom::server
