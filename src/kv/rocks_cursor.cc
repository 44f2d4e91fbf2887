#include "kv/rocks_layers.h"

namespace strom::kv {
namespace {

class RocksCursor final : public StoreCursor {
 public:
  RocksCursor(rocksdb::DB& db, FlushMarks& marks, RocksView view)
      : db_(db), marks_(marks), view_(std::move(view)) {}

  const StateMark& mark() const override { return view_.mark; }

  Result<bool> next() override {
    count_step();
    return advance({}) || STROM_TRY(check_files());
  }

  Result<bool> visit(ByteView prefix, RowVisitor& visitor) override {
    while (true) {
      count_step();
      if (!advance(as_text(prefix))) return check_files();
      if (!visitor.visit(value_)) return true;
    }
  }

  void seek(ByteView key) override {
    from_ = as_text(key);
    placed_ = is_behind_ = ended_ = moves_back_ = false;
  }

  Result<bool> move_before(ByteView key) override {
    // A seek would cross the same deleted entries again.
    const bool continues = moves_back_ && as_text(key) == as_text(key_);
    seek(key);
    if (rows_ == nullptr) open();
    if (!continues) rows_->SeekForPrev(from_);
    for (;; from_ = to_string(key_)) {
      const PlacedChange* change = changes_->last_before(as_bytes(from_));
      if (rows_->Valid() && rows_->key() == from_) rows_->Prev();
      if (!rows_->Valid() && (change == nullptr || !rows_->status().ok())) return check_files();
      if (change == nullptr || (rows_->Valid() && as_text(change->key()) < rows_->key().ToStringView())) {
        key_ = as_bytes(rows_->key().ToStringView());
        value_ = as_bytes(rows_->value().ToStringView());
        return moves_back_ = true;
      }
      key_ = change->key();
      if (const auto value = change->value()) {
        value_ = *value;
        return moves_back_ = true;
      }
    }
  }

  void pause() override {
    if (placed_ && !ended_) {
      from_ = to_string(key_);
      is_behind_ = true;
    }
    placed_ = moves_back_ = false;
    changes_.reset();
    rows_.reset();
  }

  ByteView key() const override { return key_; }
  ByteView value() const override { return value_; }

 private:
  // A long scan would evict what lookups need from the block cache.
  void count_step() {
    if (++steps_ == kManySteps && std::exchange(view_.fill_cache, false)) pause();
  }

  // False: there are no more rows with the prefix, or the files have failed.
  bool advance(std::string_view prefix) {
    if (ended_) return false;
    if (placed_) {
      step();
    } else {
      place();
    }
    ended_ = !settle(prefix);
    return !ended_;
  }

  // Tables that went to files meanwhile are read there, and need no memory any more.
  void open() {
    Runs runs;
    for (size_t i = view_.sealed.size(); i-- > 0;) {
      const SealedTable::Content content = view_.sealed[i]->content();
      if (content.table == nullptr) {
        view_.files = content.files;
        view_.sealed.erase(view_.sealed.begin(), view_.sealed.begin() + static_cast<std::ptrdiff_t>(i) + 1);
        break;
      }
      runs.insert(runs.begin(), content.table->runs().begin(), content.table->runs().end());
    }
    runs.insert(runs.end(), view_.open.begin(), view_.open.end());
    changes_.emplace(std::move(runs));
    rocksdb::ReadOptions options;
    options.snapshot = view_.files.get();
    options.fill_cache = view_.fill_cache;
    rows_.reset(db_.NewIterator(options));
  }

  void place() {
    if (rows_ == nullptr) open();
    changes_->seek(as_bytes(from_));
    rows_->Seek(from_);
    placed_ = true;
    if (!is_behind_) return;
    if (changes_->at() != nullptr && as_text(changes_->at()->key()) == from_) changes_->next();
    if (rows_->Valid() && rows_->key() == from_) rows_->Next();
  }

  void step() {
    if (is_change_) changes_->next();
    if (is_in_files_) rows_->Next();
  }

  // An I/O error, such as running out of file descriptors, is no reason to discard the store.
  Result<bool> check_files() {
    const rocksdb::Status status = rows_ != nullptr ? rows_->status() : rocksdb::Status::OK();
    if (status.ok()) return false;
    if (status.IsCorruption()) return marks_.damaged(status);
    return make_error(ErrorCode::kKvStorage, "failed to scan the KV store: {}", status.ToString());
  }

  // Finds the next key that has a row. A change hides what the files have of its key.
  bool settle(std::string_view prefix) {
    while (true) {
      const PlacedChange* change = changes_->at();
      if (!rows_->Valid() && (change == nullptr || !rows_->status().ok())) return false;
      const auto order = change == nullptr ? std::strong_ordering::greater
                         : !rows_->Valid() ? std::strong_ordering::less
                                           : as_text(change->key()) <=> rows_->key().ToStringView();
      is_change_ = order <= 0;
      is_in_files_ = order >= 0;
      key_ = is_change_ ? change->key() : as_bytes(rows_->key().ToStringView());
      if (!as_text(key_).starts_with(prefix)) return false;
      if (!is_change_) {
        value_ = as_bytes(rows_->value().ToStringView());
        return true;
      }
      if (const auto value = change->value()) {
        value_ = *value;
        return true;
      }
      step();
    }
  }

  static constexpr int64_t kManySteps = 10'000;
  rocksdb::DB& db_;
  FlushMarks& marks_;
  RocksView view_;
  // Null: not open.
  std::optional<RunsCursor> changes_;
  std::unique_ptr<rocksdb::Iterator> rows_;
  bool placed_ = false;                           // both stand on the next row, or on the last one
  bool is_change_ = false, is_in_files_ = false;  // who stands on it
  ByteView key_, value_;
  std::string from_;        // where they will be placed,
  bool is_behind_ = false;  // or behind that key
  bool ended_ = false;
  bool moves_back_ = false;  // `rows_` stands on the last of its keys that is not after `key_`
  int64_t steps_ = 0;
};

}  // namespace

std::unique_ptr<StoreCursor> make_rocks_cursor(rocksdb::DB& db, FlushMarks& marks, RocksView view) {
  return std::make_unique<RocksCursor>(db, marks, std::move(view));
}

}  // namespace strom::kv
