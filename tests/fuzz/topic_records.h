// Targets for the decoders of topic records.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void topic_json(ByteView input);
std::vector<Buffer> topic_json_seeds();
void topic_connect(ByteView input);
std::vector<Buffer> topic_connect_seeds();
void topic_json_schema(ByteView input);
std::vector<Buffer> topic_json_schema_seeds();
void topic_avro(ByteView input);
std::vector<Buffer> topic_avro_seeds();
void topic_protobuf(ByteView input);
std::vector<Buffer> topic_protobuf_seeds();
// The checkpoint of a mirror of topics, and the lines of librdkafka's log.
void topic_mirror(ByteView input);
std::vector<Buffer> topic_mirror_seeds();

}  // namespace strom::fuzz
