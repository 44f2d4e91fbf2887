#include "kv/prefix_reader.h"

#include "kv/visit_values.h"

namespace strom::kv {

Result<PrefixTotals> read_prefixes(StoreCursor& cursor, ValueReader& values, std::span<const Slice> prefixes,
                                   PrefixSink& sink) {
  // The response of a prefix lookup is in memory as a whole.
  constexpr size_t kMaxPrefixBytes = 256 << 20;
  PrefixTotals totals;
  const auto add_if_it_fits = [&](ByteView value) {
    if (value.size() > kMaxPrefixBytes - totals.bytes) return false;
    ++totals.rows;
    totals.bytes += value.size();
    sink.add(value);
    return true;
  };
  for (const Slice& prefix : prefixes) {
    sink.begin_prefix();
    cursor.seek(prefix.view());
    if (STROM_TRY(visit_values(cursor, prefix.view(), values, add_if_it_fits))) {
      return make_error(
          ErrorCode::kRecordTooLarge,
          "the prefix lookup result exceeds {} bytes; look up fewer prefixes, or scan the table",
          kMaxPrefixBytes);
    }
  }
  return totals;
}

}  // namespace strom::kv
