// Writes Avro's binary encoding. Pure; any thread.
#pragma once

#include "avro/file.h"
#include "avro/schema.h"

namespace strom::avro {

// A default of bytes or fixed is a string whose code points are the bytes.
Buffer avro_default_bytes(const std::string& text);
void put_avro_long(Buffer& out, int64_t value);
void put_avro_bytes(Buffer& out, ByteView bytes);
// kCorruptRecord names the field whose value does not fit. Members that a record's type lacks are ignored.
Status put_avro_value(Buffer& out, const AvroSchema& schema, const nlohmann::json& value);

}  // namespace strom::avro
