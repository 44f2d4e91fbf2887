#include "client/row_tag.h"

#include "auth/crypto.h"
#include "format/row/row_codec.h"

namespace strom::client {

Result<std::string> row_tag(const model::TableInfo& table, const format::RowValue& row) {
  constexpr size_t kTagBytes = 16;
  model::DataType type = table.schema.row_type();
  std::string hashed = fmt::format("{}:", table.table_id);
  for (model::DataField& field : type.fields) {
    field.type.nullable = true;
    hashed += fmt::format("{},", field.id);
  }
  const Buffer encoded = STROM_TRY(format::encode_row(format::RowFormat::kCompacted, type, row));
  hashed += ':';
  hashed += as_text(ByteView(encoded));
  const std::string digest = auth::digest(auth::Hash::kSha256, hashed);
  return to_hex(as_bytes(digest).first(kTagBytes));
}

}  // namespace strom::client
