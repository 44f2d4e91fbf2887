// Merger: what a write makes of the row that its key has: one for each merge engine, and what a partial
// update puts around them. Pure; any thread. Rows stay bytes wherever their columns need not be known. Rules:
// docs/formats/changelog.md. Upstream counterparts: kv/rowmerger, kv/partialupdate.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/result.h"
#include "format/kv_batch.h"
#include "format/row/row_converter.h"
#include "format/row/row_layout.h"
#include "kv/schemas.h"
#include "model/table_options.h"

namespace strom::kv {

// A row as it is stored: the schema it was written with, and its bytes in the table's row format. Borrowed.
using StoredRow = format::KvValue;

// The memory of one put: the rows that mergers make stay here until the put that needs them is done.
class MadeRows {
 public:
  // `size` bytes at a place of their own.
  MutableBytes allocate(size_t size);

  // Room for mergers to work in, so that a row costs no allocation.
  std::vector<format::FieldBytes> old_fields;
  // The columns of the row that is put, as WrittenRows::accept() has cut it.
  std::vector<format::FieldBytes> new_fields;
  std::vector<Buffer> values;  // of single fields
  Buffer key;                  // that a row has
  format::RowConverter::Scratch conversion;

 private:
  std::vector<std::unique_ptr<uint8_t[]>> chunks_;
  MutableBytes free_;  // of the last chunk
};

struct Merged {
  enum class Kind : uint8_t {
    kUnchanged,  // nothing is written, nothing is logged
    kRow,        // the key has `row`, which may equal the old one and is logged all the same
    kRemoved,    // the key has no row
  };
  Kind kind = Kind::kUnchanged;
  StoredRow row = {};                               // views into what was given, or into MadeRows
  std::span<const format::FieldBytes> fields = {};  // its columns when they are known, until the next merge
};

class Merger {
 public:
  virtual ~Merger() = default;
  // The schemas of both rows are prefixes of the newest: ValueCodec::mergeable().
  // `old`: nothing when the key has no row. `made` has the columns of `row`. kInvalidTargetColumn,
  // kDeletionDisabled, kCorruptRecord: the whole batch fails.
  virtual Result<Merged> put(const std::optional<StoredRow>& old, const StoredRow& row,
                             MadeRows& made) const = 0;
  virtual Result<Merged> remove(const std::optional<StoredRow>& old, MadeRows& made) const = 0;
  // False: put() does the same whatever `old` is, so it need not be read if the changelog does not show it.
  virtual bool looks_at_old() const = 0;
};

// What the rows of a table are, for mergers and the changelog. Shared by a table's buckets; replaced when the
// table changes.
struct TableRows {
  std::shared_ptr<const Schemas> schemas;
  format::RowFormat format = format::RowFormat::kCompacted;
  model::TableOptions options;
};

struct MergeRequest {
  std::vector<int32_t> target_columns = {};  // positions in the newest schema; none: whole rows
  bool overwrite = false;                    // the last write wins, whatever the table's engine
};

// kInvalidTargetColumn: the columns can't be updated alone, or are all though the table has an auto-increment
// column, which no write may name.
Result<std::unique_ptr<Merger>> make_merger(std::shared_ptr<const TableRows> table,
                                            const MergeRequest& request);

}  // namespace strom::kv
