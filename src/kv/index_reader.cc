#include "kv/index_reader.h"

#include <algorithm>
#include <utility>

namespace strom::kv {
namespace {

constexpr int64_t kFewStaleEntries = 16;
constexpr size_t kMaxCandidateBytes = 8 << 20;
constexpr size_t kMaxScannedBytes = 16 << 20;  // per page

class IndexPageReader final : private RowVisitor {
 public:
  IndexPageReader(const IndexQuery& query, const IndexLayout& layout, StoreCursor& rows, ValueReader& values)
      : query_(query), layout_(layout), rows_(rows), values_(values) {}

  Result<IndexPage> read(StoreCursor* entries) {
    if (query_.ranges->empty()) return IndexPage();
    if (entries != nullptr && collect_candidates(*entries)) {
      STROM_TRY(check_candidates());
    } else {
      STROM_TRY(scan());
    }
    return std::move(page_);
  }

 private:
  // Returns false if they are too many or unreadable. A corrupt store reports that to its index.
  bool collect_candidates(StoreCursor& entries) {
    entries_ = &entries;
    for (const IndexRange& range : *query_.ranges) {
      range_ = &range;
      entries.seek(
          as_bytes(layout_.has_all_hashes(range.first) ? range.first + query_.from_key : range.first));
      const bool failed = !entries.visit(as_bytes(range.prefix()), *this).ok();
      if (has_too_many()) page_.suspects = query_.ranges;
      if (failed || has_too_many()) return false;
    }
    std::ranges::sort(candidates_);
    return true;
  }

  bool visit(ByteView /*value*/) override {
    if (range_->ends_before(as_text(entries_->key()))) return false;
    const std::string_view key = as_text(layout_.key_in(entries_->key()));
    if (key >= query_.from_key) {
      candidates_.emplace_back(key);
      candidate_bytes_ += key.size();
    }
    ++page_.entries_read;
    return !has_too_many();
  }

  bool has_too_many() const {
    return std::cmp_greater(page_.entries_read, query_.max_entries) || candidate_bytes_ > kMaxCandidateBytes;
  }

  Status check_candidates() {
    int64_t checked = 0;
    const std::string* previous = nullptr;
    for (const std::string& key : candidates_) {
      ++checked;
      if (previous != nullptr && *previous == key) continue;
      previous = &key;
      if (is_full()) {
        page_.next_key = key;
        break;
      }
      ++page_.rows_read;
      if (STROM_TRY(find_stored_key(rows_, as_bytes(key)))) STROM_TRY(take_if_it_matches());
    }
    if (has_many_stale_entries(checked - matches_, checked)) page_.suspects = query_.ranges;
    return {};
  }

  Status scan() {
    page_.scanned = true;
    rows_.seek(as_bytes(query_.from_key));
    for (size_t bytes = 0; STROM_TRY(rows_.next()); bytes += rows_.value().size()) {
      if (is_full() || bytes >= kMaxScannedBytes || std::cmp_greater(page_.rows_read, query_.max_entries)) {
        page_.next_key = to_string(rows_.key());
        break;
      }
      ++page_.rows_read;
      STROM_TRY(take_if_it_matches());
    }
    return {};
  }

  bool is_full() const { return !page_.values.empty() && page_.bytes >= query_.max_bytes; }

  Status take_if_it_matches() {
    if (!STROM_TRY(layout_.entry_of({}, rows_.value(), indexed_)) ||
        !has_entry(*query_.ranges, as_text(indexed_)))
      return {};
    ++matches_;
    STROM_TRY(add_index_row(rows_.value(), values_, page_));
    return {};
  }

  const IndexQuery& query_;
  const IndexLayout& layout_;
  StoreCursor& rows_;
  ValueReader& values_;
  StoreCursor* entries_ = nullptr;
  const IndexRange* range_ = nullptr;
  std::vector<std::string> candidates_;
  size_t candidate_bytes_ = 0;
  int64_t matches_ = 0;  // with expired rows
  Buffer indexed_;
  IndexPage page_;
};

}  // namespace

Result<IndexPage> read_index_page(const IndexQuery& query, const IndexLayout& layout, StoreCursor* entries,
                                  StoreCursor& rows, ValueReader& values) {
  if (query.probed_rows && entries != nullptr) return probe_index(query, layout, *entries, rows, values);
  return IndexPageReader(query, layout, rows, values).read(entries);
}

bool has_many_stale_entries(int64_t stale, int64_t checked) {
  return stale > kFewStaleEntries && stale > checked / 4;
}

Result<bool> add_index_row(ByteView stored, ValueReader& values, IndexPage& page) {
  std::optional<ByteView> value = stored;
  if (!values.is_transparent()) value = STROM_TRY(values.read(stored));
  if (!value) return false;
  page.bytes += value->size();
  page.values.push_back(to_string(*value));
  return true;
}

Result<bool> find_stored_key(StoreCursor& cursor, ByteView key) {
  // Unlike next(), a visit does not step over the deleted rows that follow a missing key.
  struct First final : RowVisitor {
    bool visit(ByteView /*value*/) override { return false; }
  } first;
  cursor.seek(key);
  return STROM_TRY(cursor.visit(key, first)) && cursor.key().size() == key.size();
}

}  // namespace strom::kv
