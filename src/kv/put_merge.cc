#include "kv/put_merge.h"

#include <utility>

#include "base/fetch_ahead.h"
#include "kv/key_index.h"
#include "kv/put_condition.h"

namespace strom::kv {

using format::ChangeType;

Result<format::KvBatchView> parse_put(ByteView bytes) {
  const auto batch = STROM_TRY(format::KvBatchView::parse(bytes));
  if (batch.size() < bytes.size()) {
    return make_error(ErrorCode::kUnknownServerError,
                      "{} trailing bytes after the KV batch; expected one batch per put",
                      bytes.size() - batch.size());
  }
  STROM_TRY(batch.check_crc());
  return batch;
}

Status check_schema(const Table& table, model::SchemaId schema) {
  if (table.schemas().find(schema) != nullptr) return {};
  return make_error(ErrorCode::kSchemaNotExist,
                    "the rows have schema ID {}, but the latest of table {} on this server is {}; retry if "
                    "the table was just altered",
                    schema, table.info()->path, table.schemas().latest_id());
}

PutMerge::PutMerge(const Table& table, const Merger& merger, model::SchemaId schema,
                   std::span<const format::KvRecord> records, ExpiryCutoff cutoff, KeyRouting routing,
                   PutCondition* condition)
    : table_(table),
      values_(*table.values()),
      merger_(merger),
      schema_(schema),
      records_(records),
      cutoff_(cutoff),
      routing_(routing),
      condition_(condition),
      blind_(condition == nullptr && table.logs_results_only() && !merger.looks_at_old() &&
             table.id_column() == nullptr) {
  KeyIndex<> positions;
  positions.reserve(records.size());
  keys_.reserve(records.size());
  keys_to_read_.reserve(records.size());
  key_of_record_.reserve(records.size());
  for (size_t i = 0; i < records.size(); ++i) {
    fetch_ahead(records, i, [](const format::KvRecord& record) { return record.key.data(); });
    const HashedKey key = records[i].key;
    const auto* known =
        positions.find(key.hash, [&](uint32_t position) { return keys_[position].key == key; });
    const uint32_t position = known != nullptr ? known->place : static_cast<uint32_t>(keys_.size());
    key_of_record_.push_back(position);
    if (known != nullptr) continue;
    positions.put(key.hash, nullptr, position);
    keys_.push_back({.key = key});
    if (blind_ && !records[i].is_delete()) continue;
    read_.push_back(position);
    keys_to_read_.push_back(key);
  }
}

int64_t PutMerge::ids_needed() const {
  if (table_.id_column() == nullptr) return 0;
  return std::ranges::count_if(records_, [](const auto& record) { return !record.is_delete(); });
}

// Of the record's key. The rows of the next records are fetched ahead.
Result<PutMerge::Key*> PutMerge::key_with_row(size_t record) {
  fetch_ahead(records_, record, [](const format::KvRecord& next) { return next.key.data(); });
  fetch_ahead(key_of_record_, record, [&](uint32_t next) {
    const Slice* old = keys_[next].old;
    return old != nullptr ? old->data() : nullptr;
  });
  Key& key = keys_[key_of_record_[record]];
  if (key.old != nullptr) {
    const auto value = STROM_TRY(values_.unexpired(std::exchange(key.old, nullptr)->view(), cutoff_));
    if (value) key.row = STROM_TRY(values_.mergeable(STROM_TRY(format::KvValue::parse(*value)), made_));
  } else if (key.tag && *key.tag < cutoff_.value) {
    key.row.reset();  // an earlier record wrote it with an event time that has already expired
  }
  return &key;
}

// After WrittenRows::accept(), which leaves the columns of the record's row in `made_`.
Status PutMerge::check_routing(const format::KvRecord& record, const Key& key) {
  std::span<const format::FieldBytes> fields;
  if (!record.is_delete()) fields = made_.new_fields;
  const auto bucket = table_.router().bucket_of(record.key, fields, routing_.bucket_count, made_.key);
  if (!bucket || *bucket == routing_.bucket) return {};
  if (record.is_delete() && !routing_.checks_deletes) return {};
  if (routing_.misrouted_keys != nullptr) ++*routing_.misrouted_keys;
  // A row that is already in the wrong bucket can only be deleted there.
  if (!table_.info()->options.kv_reject_misrouted_keys || (record.is_delete() && key.row)) return {};
  return make_error(ErrorCode::kCorruptRecord,
                    "misrouted key: a key of table {} was sent to bucket {}, expected bucket {} of {}; the "
                    "Python and Rust clients 1.0.0 hash some keys differently from Java. Write with another "
                    "client, or set '{}' to false",
                    table_.info()->path, routing_.bucket, *bucket, routing_.bucket_count,
                    model::kKvRejectMisroutedKeysKey);
}

Status PutMerge::run(const StoredValues& old, IdPool& ids, ChangelogBuilder& changelog) {
  if (condition_ != nullptr && keys_.size() != records_.size())
    return make_error(ErrorCode::kCorruptRecord, "duplicate key in a batch of a conditional write");
  for (size_t i = 0; i < read_.size(); ++i) {
    if (old[i]) keys_[read_[i]].old = &*old[i];
  }
  for (size_t i = 0; i < records_.size(); ++i) {
    const format::KvRecord& record = records_[i];
    Key& key = *STROM_TRY(key_with_row(i));
    StoredRow written{schema_, record.row};
    if (!record.is_delete()) {
      written = STROM_TRY(values_.mergeable(written, made_));
      written = STROM_TRY(table_.written_rows().accept(record.key, written, made_));
    }
    if (routing_.bucket_count > 1) STROM_TRY(check_routing(record, key));
    if (condition_ != nullptr && !STROM_TRY(condition_->holds(i, key.row))) continue;
    const Merged merged =
        STROM_TRY(record.is_delete() ? merger_.remove(key.row, made_) : merger_.put(key.row, written, made_));
    if (merged.kind == Merged::Kind::kRow) STROM_TRY(put(key, merged, ids, changelog));
    if (merged.kind == Merged::Kind::kRemoved) STROM_TRY(remove(key, changelog));
  }
  for (size_t i = 0; condition_ != nullptr && i < keys_.size(); ++i) {
    if (!keys_[i].changed) condition_->skip(i);
  }
  return {};
}

Status PutMerge::put(Key& key, Merged merged, IdPool& ids, ChangelogBuilder& changelog) {
  if (!key.row && !blind_) {
    if (table_.id_column() != nullptr)
      merged = STROM_TRY(with_next_id(table_.written_rows().rows(), merged.row, ids.take(), made_));
    STROM_TRY(changelog.add(ChangeType::kInsert, merged.row, merged.fields));
    ++added_rows_;
  } else {
    if (!table_.logs_results_only()) STROM_TRY(changelog.add(ChangeType::kUpdateBefore, *key.row));
    STROM_TRY(changelog.add(ChangeType::kUpdateAfter, merged.row, merged.fields));
  }
  key.row = merged.row;
  // The commit time is not known yet, but the row can't have expired by then.
  if (values_.is_tagged()) key.tag = STROM_TRY(values_.tag_of(merged.row, model::Timestamp(INT64_MAX)));
  key.changed = true;
  return {};
}

Status PutMerge::remove(Key& key, ChangelogBuilder& changelog) {
  if (!key.row) return {};
  STROM_TRY(changelog.add(ChangeType::kDelete, *key.row));
  key.row.reset();
  key.changed = true;
  --added_rows_;
  return {};
}

void PutMerge::copy_changes(ChangeCopier& to) const {
  size_t changes = 0;
  size_t bytes = 0;
  const size_t header = (values_.is_tagged() ? kValueTagSize : 0) + sizeof(int16_t);
  for (const Key& key : keys_) {
    if (!key.changed) continue;
    ++changes;
    bytes += key.key.bytes.size() + (key.row ? header + key.row->row.size() : 0);
  }
  to.reserve(changes, bytes);
  for (const Key& key : keys_) {
    if (!key.changed) continue;
    if (key.row) {
      to.put(key.key, *key.row, key.tag);
    } else {
      to.remove(key.key);
    }
  }
}

}  // namespace strom::kv
