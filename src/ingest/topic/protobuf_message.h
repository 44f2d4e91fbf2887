// Reads a Protobuf message into a raw value (shape.h). Unlike DynamicMessage, it bounds what a message
// expands to, and refuses fields that the schema lacks. Pure; any thread.
#pragma once

#include "ingest/topic/record.h"
#include "registry/protobuf_schema.h"

namespace strom::ingest::topic {

// Messages that stand for one scalar. Each comment gives the raw value.
enum class WellKnown : uint8_t {
  kNone,
  kWrapper,    // that of its field
  kTimestamp,  // Scalar::Form::kSecondsAndNanos
  kDecimal,    // Scalar::Form::kVariableDecimal
  kDate,       // text
  kTimeOfDay,  // text
};
WellKnown well_known(const google::protobuf::Descriptor& message);

// Unsigned integers of 64 bits are DECIMAL(20, 0), and enums are names. Fails with kBadRecord.
Result<format::Value> read_protobuf(const google::protobuf::Descriptor& message, ByteView bytes);

}  // namespace strom::ingest::topic
