// Changelog: what was done to the rows of a primary-key table, as a log batch that clients read, and back
// again when a state is rebuilt. Pure; any thread. Format: docs/formats/changelog.md. Upstream counterparts:
// kv/wal/{WalBuilder,ArrowWalBuilder,CompactedWalBuilder,IndexWalBuilder}, kv/KvRecoverHelper.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "format/change_type.h"
#include "format/key/key_encoder.h"
#include "format/log_batch.h"
#include "kv/merge/merger.h"

namespace strom::kv {

// Makes the one batch that a put appends. Its rows have the newest schema; those of a prefix of it get nulls.
class ChangelogBuilder {
 public:
  ChangelogBuilder(std::shared_ptr<const TableRows> table, model::WriterId writer,
                   model::BatchSequence sequence);
  ~ChangelogBuilder();
  ChangelogBuilder(ChangelogBuilder&&) noexcept;

  // Makes room for about so many records, with rows of so many bytes together, before the first.
  void reserve(size_t records, size_t bytes);
  // `fields`: the columns of the newest schema in the row, when they are known.
  Status add(format::ChangeType change, const StoredRow& row,
             std::span<const format::FieldBytes> fields = {});
  // The next record has the offset `base + record_count()`.
  int32_t record_count() const;
  // With length and CRC, ready for Log::append_as_leader. Without records it is an empty batch, which takes
  // one offset and keeps the writer's sequence right (D-14).
  Result<Buffer> finish() &&;

 private:
  struct Batch;
  std::unique_ptr<Batch> batch_;
};

// What a record of the changelog does to the state.
struct StateChange {
  model::Offset offset;
  format::ChangeType type = format::ChangeType::kInsert;
  Buffer key;
  std::optional<Buffer> value;  // schema ID and row, without a tag; nothing: removed
};

// Reads batches that were written with any schema of the table. `keys` encodes the primary key of the newest
// schema's rows. Records that say what was before (-U) are left out. kCorruptRecord.
Result<std::vector<StateChange>> read_changes(const format::LogBatchView& batch, const TableRows& table,
                                              const format::KeyEncoder& keys);
// Does the same, but returns every record, each with its row.
Result<std::vector<StateChange>> read_all_images(const format::LogBatchView& batch, const TableRows& table,
                                                 const format::KeyEncoder& keys);

}  // namespace strom::kv
