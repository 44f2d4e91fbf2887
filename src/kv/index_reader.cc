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
    if (query_.prefixes->empty()) return IndexPage();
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
    for (const std::string& prefix : *query_.prefixes) {
      const bool is_in_key_order = prefix.size() == layout_.hashes_size();
      const std::string first = is_in_key_order ? prefix + query_.from_key : prefix;
      entries.seek(as_bytes(first));
      const Result<bool> stopped = entries.visit(as_bytes(prefix), *this);
      page_.suspects_stale_entries = stopped.ok() && *stopped;
      if (!stopped.ok() || *stopped) return false;
    }
    std::ranges::sort(candidates_);
    return true;
  }

  bool visit(ByteView /*value*/) override {
    const std::string_view key = as_text(layout_.key_in(entries_->key()));
    if (key >= query_.from_key) {
      candidates_.emplace_back(key);
      candidate_bytes_ += key.size();
    }
    return std::cmp_less_equal(++page_.entries_read, query_.max_entries) &&
           candidate_bytes_ <= kMaxCandidateBytes;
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
    const int64_t stale = checked - matches_;
    page_.suspects_stale_entries = stale > kFewStaleEntries && stale > checked / 4;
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
    if (!STROM_TRY(layout_.entry_of({}, rows_.value(), hashes_))) return {};
    const std::vector<std::string>& prefixes = *query_.prefixes;
    const std::string_view prefix = as_text(hashes_).substr(0, prefixes.front().size());
    if (!std::binary_search(prefixes.begin(), prefixes.end(), prefix)) return {};
    ++matches_;
    std::optional<ByteView> value = rows_.value();
    if (!values_.is_transparent()) value = STROM_TRY(values_.read(*value));
    if (!value) return {};
    page_.bytes += value->size();
    page_.values.push_back(to_string(*value));
    return {};
  }

  const IndexQuery& query_;
  const IndexLayout& layout_;
  StoreCursor& rows_;
  ValueReader& values_;
  StoreCursor* entries_ = nullptr;
  std::vector<std::string> candidates_;
  size_t candidate_bytes_ = 0;
  int64_t matches_ = 0;  // with expired rows
  Buffer hashes_;
  IndexPage page_;
};

}  // namespace

Result<IndexPage> read_index_page(const IndexQuery& query, const IndexLayout& layout, StoreCursor* entries,
                                  StoreCursor& rows, ValueReader& values) {
  return IndexPageReader(query, layout, rows, values).read(entries);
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
