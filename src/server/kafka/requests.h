// Registers the handlers of Kafka's requests with a shard: one function per request, each in a file of its
// own. The functions that lifecycle.cc calls decide what ApiVersions advertises.
#pragma once

namespace strom::server {

class KafkaShard;

// Data.
void serve_kafka_api_versions(KafkaShard& shard);
void serve_kafka_metadata(KafkaShard& shard);

// Consumer groups.

// Logins and administration.

}  // namespace strom::server
