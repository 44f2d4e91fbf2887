// PutMerge: what the records of one put make of the rows that their keys have, and what of it the changelog
// says. Pure.
//     PutMerge merge(*table, *merger, schema, records);
//     auto old = ...                                     // the newest values of merge.keys_to_read()
//     STROM_TRY(merge.run(old, ids, changelog));         // or nothing of the put happens
//     merge.copy_changes(to);
// Rules: docs/formats/changelog.md. Upstream counterpart: the loop in kv/KvTablet.processKvRecords.
#pragma once

#include <span>
#include <vector>

#include "kv/changelog.h"
#include "kv/id_pool.h"
#include "kv/pre_write_buffer.h"
#include "kv/table.h"

namespace strom::kv {

class PutCondition;

// Returns the batch that is all of `bytes`, after checking its CRC.
Result<format::KvBatchView> parse_put(ByteView bytes);
Status check_schema(const Table& table, model::SchemaId schema);

// Clients retry a corrupt record forever, but one with a valid checksum stays invalid.
template <class Outcome>
Outcome not_retriable(Outcome outcome) {
  if (outcome.code() != ErrorCode::kCorruptRecord) return outcome;
  return Error{ErrorCode::kUnknownServerError, outcome.error().message};
}

// Where a put arrived, for the check that its keys belong there.
struct KeyRouting {
  model::BucketId bucket{};
  int32_t bucket_count = 0;           // of the table or partition; below 2: no check
  int64_t* misrouted_keys = nullptr;  // incremented for each record of another bucket
  bool checks_deletes = true;         // Strom's client deletes in another bucket on purpose.
};

class PutMerge {
 public:
  // `schema`: of the records' rows. All arguments outlive it. Expired rows count as absent. With a
  // bound `condition`, no key may come twice, and run() tells it which records changed nothing.
  PutMerge(const Table& table, const Merger& merger, model::SchemaId schema,
           std::span<const format::KvRecord> records, ExpiryCutoff cutoff = kNothingExpired,
           KeyRouting routing = {}, PutCondition* condition = nullptr);

  // Keys whose values decide what is written, each once.
  const std::vector<HashedKey>& keys_to_read() const { return keys_to_read_; }
  // At most so many rows are inserted that get an id.
  int64_t ids_needed() const;

  // `old` outlives it, too. Errors: those of the merger and of the changelog; kCorruptRecord for a
  // misrouted key that the table rejects.
  Status run(const StoredValues& old, IdPool& ids, ChangelogBuilder& changelog);

  // The row that the key of a record has after run().
  const std::optional<StoredRow>& row_of(size_t record) const { return keys_[key_of_record_[record]].row; }
  // What the put changed: one change for each key. Tags that are commit times are left to the caller.
  void copy_changes(ChangeCopier& to) const;
  // By how much the number of rows grows; without meaning when the changelog has results only.
  int64_t added_rows() const { return added_rows_; }

 private:
  struct Key {
    HashedKey key;
    const Slice* old = nullptr;  // the row as it was stored, until it is looked at
    std::optional<StoredRow> row = {};
    std::optional<int64_t> tag = {};  // of a changed row
    bool changed = false;
  };
  Result<Key*> key_with_row(size_t record);
  Status check_routing(const format::KvRecord& record, const Key& key);
  Status put(Key& key, Merged merged, IdPool& ids, ChangelogBuilder& changelog);
  Status remove(Key& key, ChangelogBuilder& changelog);

  const Table& table_;
  const ValueCodec& values_;
  const Merger& merger_;
  const model::SchemaId schema_;
  const std::span<const format::KvRecord> records_;
  const ExpiryCutoff cutoff_;
  const KeyRouting routing_;
  PutCondition* const condition_;
  const bool blind_;  // whole rows replace what was there, and nobody wants to know what that was
  std::vector<Key> keys_;
  std::vector<uint32_t> key_of_record_;  // position in keys_
  std::vector<uint32_t> read_;           // positions in keys_ of those to read
  std::vector<HashedKey> keys_to_read_;
  MadeRows made_;
  int64_t added_rows_ = 0;
};

}  // namespace strom::kv
