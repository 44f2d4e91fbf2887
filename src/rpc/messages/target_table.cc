#include "rpc/messages/target_table.h"

#include "rpc/messages/wire.h"

namespace strom::rpc {

std::optional<TargetTable> target_table(ApiKey api, ByteView body) {
  const bool writes = api == ApiKey::kProduceLog || api == ApiKey::kPutKv;
  const uint32_t table_tag = wire::tag(writes ? 2 : 1, wire::kVarint);
  std::optional<int64_t> table;
  bool inserts = false;
  try {
    wire::Reader reader = wire::reader_of(body);
    while (reader.next()) {
      if (reader.tag_and_type() == table_tag) {
        table = reader.get_int64();
      } else if (api == ApiKey::kLookup && reader.tag_and_type() == wire::tag(3, wire::kVarint)) {
        inserts = reader.get_int64() != 0;
      } else {
        reader.skip();
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  if (!table) return std::nullopt;
  return TargetTable{model::TableId(*table), inserts};
}

}  // namespace strom::rpc
