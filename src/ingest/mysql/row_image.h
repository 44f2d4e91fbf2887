// Row images: the rows inside the binlog's write, update and delete events. Pure.
#pragma once

#include "ingest/mysql/event.h"
#include "ingest/mysql/table_map.h"

namespace strom::ingest::mysql {

enum class RowChange : uint8_t { kInsert, kUpdate, kDelete };
// Requires the type of a row event.
RowChange row_change(EventType type);

struct ImageCell {
  bool logged = false;
  std::optional<std::string_view> bytes = {};  // absent for NULL

  friend bool operator==(const ImageCell&, const ImageCell&) = default;
};
using RowImage = std::vector<ImageCell>;  // one cell per column of the map

// Calls `each` for the rows of an event, from after its flags. `before` is empty except in an update. Fails
// with kCorruptMessage, or with kTableBroken for a partial update of JSON.
Status for_each_row_image(EventType type, ByteReader reader, const TableMap& map,
                          const std::function<Status(const RowImage& before, RowImage& image)>& each);

// If the map has no key, kKey means the whole row too.
enum class ImagePart : uint8_t { kKey, kWholeRow };

std::string omission_reason(const LogColumn& column);
// Fails with kTableBroken if a column of `part` was not logged.
Status expect_columns(const TableMap& map, const RowImage& image, ImagePart part);
// Returns the columns of the map's table that were not logged.
std::vector<size_t> omitted_columns(const TableMap& map, const RowImage& image);
// Leaves null what is outside `part` or was not logged. Fails with kCorruptMessage, or an error of a Charset.
Result<SourceRow> decode_row_image(const TableMap& map, const RowImage& image, ImagePart part);

}  // namespace strom::ingest::mysql
