// Row images: the rows inside the binlog's write, update and delete events. Pure.
#pragma once

#include "ingest/mysql/byte_reader.h"
#include "ingest/mysql/table_map.h"

namespace strom::ingest::mysql {

enum class ImagePart : uint8_t { kKey, kWholeRow };

// Reads one image, and leaves the columns outside `part` null. `present` has one bit per column of the map.
// Fails with kTableBroken if a column of `part` is absent, with kCorruptMessage, or with an error of a
// Charset.
Result<SourceRow> read_row_image(ByteReader& reader, const TableMap& map, ByteView present, ImagePart part);

}  // namespace strom::ingest::mysql
