// The librdkafka properties of a pipeline that reads an existing Kafka cluster. Pure; any thread.
#pragma once

#include "model/pipeline.h"

namespace strom::ingest::topic {

using KafkaProperties = std::map<std::string, std::string>;

// Fails with kInvalidConfig for a property that users may not set, and for credentials that would not be
// used.
Result<KafkaProperties> kafka_properties(const model::Pipeline& pipeline, const std::string& password);

}  // namespace strom::ingest::topic
