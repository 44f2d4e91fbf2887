// Compression of the blocks of an Avro file. Internal to the Avro files. Pure; any thread.
#pragma once

#include "avro/file.h"

namespace strom::avro {

std::string_view avro_codec_name(AvroCodec codec);
// kCorruptRecord for a codec that is not supported.
Result<AvroCodec> parse_avro_codec(std::string_view name);

Buffer compress_avro_block(AvroCodec codec, ByteView block);
// kCorruptRecord if the block is corrupt or expands to more than `max_bytes`.
Result<Buffer> decompress_avro_block(AvroCodec codec, ByteView block, size_t max_bytes);

}  // namespace strom::avro
