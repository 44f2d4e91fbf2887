// The column type of an Avro type that is no record, array, map or union. Pure; any thread.
#pragma once

#include "avro/schema.h"
#include "ingest/topic/scalar.h"

namespace strom::ingest::topic {

Scalar avro_scalar(const avro::AvroType& type);

}  // namespace strom::ingest::topic
