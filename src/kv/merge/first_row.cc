// The engine 'first_row': a key keeps the row that it got first. Case D-51.
#include <algorithm>

#include "kv/merge/engines.h"

namespace strom::kv {
namespace {

class FirstRowMerger final : public EngineMerger {
 public:
  using EngineMerger::EngineMerger;
  Result<Merged> put(const std::optional<StoredRow>& old, const StoredRow& row,
                     MadeRows& made) const override {
    if (old) return Merged{};
    return as_written(row, made);
  }
  bool looks_at_old() const override { return true; }
};

// A mirror replays the changes that its copy already has. Readers of a first_row table expect only inserts.
class MirroredFirstRowMerger final : public EngineMerger {
 public:
  explicit MirroredFirstRowMerger(const NewestRows& rows)
      : EngineMerger(model::DeleteBehavior::kAllow), rows_(rows) {}
  Result<Merged> put(const std::optional<StoredRow>& old, const StoredRow& row,
                     MadeRows& made) const override {
    if (!old) return as_written(row, made);
    STROM_TRY(rows_.split(*old, made.old_fields));
    const auto same = [](const format::FieldBytes& a, const format::FieldBytes& b) {
      return a.is_null() == b.is_null() && std::ranges::equal(a.view(), b.view());
    };
    return std::ranges::equal(made.old_fields, made.new_fields, same) ? Merged{} : as_written(row, made);
  }
  bool looks_at_old() const override { return true; }

 private:
  const NewestRows& rows_;
};

}  // namespace

std::unique_ptr<Merger> make_mirrored_first_row_merger(const NewestRows& rows) {
  return std::make_unique<MirroredFirstRowMerger>(rows);
}

std::unique_ptr<Merger> make_first_row_merger(model::DeleteBehavior deletes) {
  return std::make_unique<FirstRowMerger>(deletes);
}

}  // namespace strom::kv
