// FileReader: reads data files with their deletion vectors, position and equality deletes applied. Memory is
// one bit per row of the open file, a few chunks of equality deletes, and the positions of the rounds' shared
// delete files. Any thread.
#pragma once

#include <array>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "iceberg/column_rules.h"
#include "iceberg/file_writer.h"
#include "iceberg/key_map.h"
#include "iceberg/table_handle.h"
#include "lake/row_cache.h"

namespace strom::iceberg {

bool is_parquet(const ContentFile& file);

class FileReader {
 public:
  // `scope` keeps decoded deletes.
  FileReader(lake::Store& store, const Layout& layout, lake::RowScope scope = {});

  columnar::ColumnRules rules_of(const ContentFile& file) const { return rules_.of(file); }

  // The rows of `file` that the deletes of its bucket remove.
  Result<DeletedRows> deleted_rows(const ContentFile& file, const BucketFiles& bucket);
  // The content of a file that is_round_deletes().
  Result<std::shared_ptr<const Positions>> round_deletes(const ContentFile& deletes);
  // What was just written need not be read back.
  void remember(const ContentFile& deletes, DeletedRows rows) const;
  void remember(const ContentFile& deletes, std::shared_ptr<Positions> positions);
  // Marks the rows whose `key` columns are in `keys` with a value above `after`, to which `by_position` adds
  // the row's position. Returns whether there were any.
  Result<bool> mark_keys(const ContentFile& file, const std::vector<Field>& key, const KeyMap& keys,
                         int64_t after, DeletedRows& deleted, bool by_position = false) const;
  // The other rows, in file order. `schema` has field IDs at every depth. The stream needs only the store.
  Result<columnar::BatchStream> read(const ContentFile& file, DeletedRows deleted,
                                     const columnar::SchemaPtr& schema) const;
  // The same with the columns of rewritten_fields(). kInvalidTable, now or from the stream, if they would not
  // have all of the file's values.
  Result<columnar::BatchStream> read_to_rewrite(const ContentFile& file, DeletedRows deleted) const;

 private:
  // Equality delete files with the same columns.
  using Chunk = std::vector<FilePtr>;
  using KeysPtr = std::shared_ptr<const KeyMap>;

  Status mark_own_deletes(const ContentFile& file, const ContentFile& deletes, DeletedRows& deleted);
  Status mark_positions(const ContentFile& file, const ContentFile& deletes, DeletedRows& deleted);
  Status mark_equal_rows(const ContentFile& file, const Chunk& chunk, DeletedRows& deleted);
  Result<KeysPtr> load(const Chunk& chunk, const std::vector<Field>& key);

  lake::Store& store_;
  const Schema schema_;
  const ProjectionRules rules_;
  const std::vector<Field> rewritten_;
  const bool has_row_lineage_;
  const std::string file_prefix_;
  const lake::RowScope scope_;
  std::array<std::mutex, 32> loading_;                        // by the hash of a round's delete file
  std::mutex mutex_;                                          // guards the caches
  std::list<std::pair<Chunk, KeysPtr>> chunks_;               // the most recently loaded first
  std::map<std::string, std::set<size_t>> referenced_files_;  // by delete file: hashes of the paths in it
  // A bucket's data files all need the same ones. The most recently loaded is first.
  std::list<std::pair<std::string, std::shared_ptr<const Positions>>> rounds_;
};

Result<columnar::Keys> keys_of(const arrow::RecordBatch& batch, const std::vector<Field>& key);

}  // namespace strom::iceberg
