// How a reader learns from an index where its first rows end, and whether its ranges are short.
#include <utility>

#include "kv/index_reader.h"

namespace strom::kv {
namespace {

// Returns the first key after all that start with `prefix`. No entry of an ordered index starts with 0xff.
std::string key_after_prefix(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (prefix.empty()) return "\xff";
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

class IndexProber {
 public:
  IndexProber(const IndexQuery& query, const IndexLayout& layout, StoreCursor& entries, StoreCursor& rows,
              ValueReader& values)
      : query_(query), layout_(layout), entries_(entries), rows_(rows), values_(values) {}

  Result<IndexPage> probe() && {
    for (const IndexRange& range : *query_.ranges) {
      if (!page_.scanned) STROM_TRY(walk(range));
    }
    if (has_many_stale_entries(stale_, page_.rows_read)) {
      page_.suspects = std::make_shared<const std::vector<IndexRange>>(std::move(walked_));
    } else if (page_.scanned) {
      page_.suspects = query_.ranges;
    }
    return std::move(page_);
  }

 private:
  // A corrupt store reports that to its index.
  bool advance(const IndexRange& range, std::string& entry) {
    const Result<bool> moved = query_.descending ? entries_.move_before(as_bytes(entry)) : entries_.next();
    page_.scanned = !moved.ok();
    if (!moved.ok() || !*moved) return false;
    const std::string_view found = as_text(entries_.key());
    if (found < range.first || range.ends_before(found)) return false;
    entry = found;
    page_.scanned = std::cmp_greater(++page_.entries_read, query_.max_entries);
    return !page_.scanned;
  }

  Status walk(const IndexRange& range) {
    std::string entry = query_.descending ? key_after_prefix(range.last) : range.first;
    if (!query_.descending) entries_.seek(as_bytes(entry));
    const size_t wanted = *query_.probed_rows;
    const int64_t stale_before = stale_;
    for (size_t found = 0; wanted == 0 || (found < wanted && page_.bytes <= query_.max_bytes);) {
      if (!advance(range, entry)) break;
      if (wanted > 0 && STROM_TRY(take_row(entry))) ++found;
    }
    if (stale_ > stale_before)
      walked_.push_back(query_.descending ? IndexRange{entry, range.last} : IndexRange{range.first, entry});
    return {};
  }

  Result<bool> take_row(std::string_view entry) {
    ++page_.rows_read;
    const ByteView key = layout_.key_in(as_bytes(entry));
    if (!STROM_TRY(find_stored_key(rows_, key)) ||
        !STROM_TRY(layout_.entry_of(key, rows_.value(), current_)) || as_text(current_) != entry) {
      ++stale_;
      return false;
    }
    return add_index_row(rows_.value(), values_, page_);
  }

  const IndexQuery& query_;
  const IndexLayout& layout_;
  StoreCursor& entries_;
  StoreCursor& rows_;
  ValueReader& values_;
  Buffer current_;
  int64_t stale_ = 0;
  std::vector<IndexRange> walked_;  // those with stale entries
  IndexPage page_;
};

}  // namespace

Result<IndexPage> probe_index(const IndexQuery& query, const IndexLayout& layout, StoreCursor& entries,
                              StoreCursor& rows, ValueReader& values) {
  return IndexProber(query, layout, entries, rows, values).probe();
}

}  // namespace strom::kv
