#include "columnar/keyed_files.h"

#include <arrow/api.h>

#include "columnar/keys.h"

namespace strom::columnar {

namespace {

Result<Keys> keys_in_lake_types(const Batch& batch, const SchemaPtr& key) {
  return Keys::of(*STROM_TRY(conform(batch, key)), key->field_names());
}

Status add_to_runs(const Batch& batch, const SchemaPtr& key, lake::KeyRuns& runs) {
  const Keys keys = STROM_TRY(keys_in_lake_types(batch, key));
  for (size_t row = 0; row < keys.size(); ++row) runs.add(keys[row]);
  return {};
}

class IndexingObserver final : public ParquetObserver {
 public:
  IndexingObserver(std::shared_ptr<lake::KeyIndex> index, SchemaPtr key)
      : index_(std::move(index)), key_(std::move(key)), runs_(index_->new_runs()) {}

  Status add_rows(const Batch& rows) override { return add_to_runs(rows, key_, runs_); }
  void close_file(const ParquetFile& file) override {
    index_->add({file.path, file.bytes, file.rows}, std::exchange(runs_, index_->new_runs()));
  }

 private:
  std::shared_ptr<lake::KeyIndex> index_;
  SchemaPtr key_;
  lake::KeyRuns runs_;
};

}  // namespace

std::unique_ptr<lake::KeyIndex> KeyedFiles::open_index() const {
  std::string name = bucket;
  for (const auto& field : key->fields())
    name += fmt::format("\n{} {}", field_id(*field), field->type()->ToString());
  return lake::KeyIndex::open(scope, name, files);
}

Status KeyedFiles::hash_keys(const Hash128& secret, const Batch& batch,
                             std::vector<lake::KeyEntry>& entries) const {
  const Keys keys = STROM_TRY(keys_in_lake_types(batch, key));
  for (size_t row = 0; row < keys.size(); ++row)
    entries.push_back(lake::key_entry(secret, keys[row], static_cast<uint32_t>(row)));
  return {};
}

Result<bool> KeyedFiles::find(lake::KeyIndex& index, std::span<const lake::IndexedFile> wanted,
                              std::vector<lake::KeyEntry> keys, const lake::KeyIndex::Visit& visit,
                              const lake::KeepGoing& keep_going) const {
  const auto read = [&](const lake::IndexedFile& file, lake::KeyRuns& runs) -> Status {
    BatchStream rows = STROM_TRY(read_keys(file));
    while (const Batch batch = STROM_TRY(rows())) {
      if (keep_going) STROM_TRY(keep_going());
      STROM_TRY(add_to_runs(batch, key, runs));
    }
    return {};
  };
  return STROM_TRY(index.cover(wanted, read, keep_going)) && index.find(std::move(keys), visit);
}

std::shared_ptr<ParquetObserver> index_while_writing(std::shared_ptr<lake::KeyIndex> index, SchemaPtr key) {
  return index == nullptr ? nullptr : std::make_shared<IndexingObserver>(std::move(index), std::move(key));
}

}  // namespace strom::columnar
