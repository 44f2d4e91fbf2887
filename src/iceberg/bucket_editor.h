// BucketEditor: one Iceberg partition's files as a transaction changes them. It leaves them normalized. One
// thread at a time.
#pragma once

#include <functional>
#include <span>

#include "columnar/row_removal.h"
#include "iceberg/commit.h"
#include "iceberg/compaction_plan.h"
#include "iceberg/file_reader.h"
#include "iceberg/key_search.h"
#include "iceberg/pruning.h"

namespace strom::iceberg {

class BucketEditor {
 public:
  // The references outlive it.
  BucketEditor(lake::Store& store, StagedFiles& staged, const Layout& layout, const BucketFiles& files,
               lake::RowScope scope);
  BucketEditor(const BucketEditor&) = delete;

  // Its data files are indexed by key.
  const FileWriter& writer();
  bool has_data() const { return !files_.data.empty(); }

  // Converts the deletes of other writers. Call it before any other change.
  Status normalize();
  void remove_all();
  // The files come in the order of their rows.
  void add(const std::vector<FilePtr>& data_files);
  // Deletes the rows that these changes override. See KeySearch::run().
  Status delete_keys(std::span<const ChangedKeys> changes, bool is_whole_bucket);
  // Starts no further rewrite once `stop` returns true.
  Status compact(const std::function<bool()>& stop);
  // These need normalize() too, and add to `removed` the rows that were not deleted yet. remove_matching()
  // rewrites each file within `bounds` that has a matching row, and returns whether there was one.
  void remove_all(int64_t& removed);
  Result<bool> remove_matching(const columnar::RowRemoval& removal, const Pruner& bounds, int64_t& removed);
  // Rewrites each file that has deleted rows.
  Status purge_deleted_rows(const std::function<Status()>& keep_going);

  // Stores the deletes, and adds the difference from the initial files.
  Status finish(Changes& changes);

 private:
  Status set_deleted(const FilePtr& file, DeletedRows deleted);
  Result<bool> mark_matching(const ContentFile& file, const columnar::RowRemoval& removal,
                             DeletedRows& deleted);
  Status rewrite_without(const FilePtr& file, DeletedRows deleted);
  // Adds the file to `skipped_` if the error, now or from the stream, means that it cannot be rewritten.
  Result<columnar::BatchStream> rows_to_rewrite(const FilePtr& file, DeletedRows deleted);
  Status copy_rows(const FilePtr& file, DeletedRows deleted, columnar::ParquetWriter& output);
  Result<std::vector<FilePtr>> concatenate(const Merge& merge, int64_t sequence);
  Result<std::vector<FilePtr>> sort(const Merge& merge, int64_t sequence);
  void replace(std::span<const FilePtr> inputs, const std::vector<FilePtr>& outputs);

  const Layout& layout_;
  FileReader reader_;
  FileWriter writer_;
  const BucketFiles initial_;
  BucketFiles files_;
  BucketDeletes deletes_{layout_, reader_, writer_, files_};
  bool is_normalized_ = false;
  const lake::RowScope scope_;
  std::optional<std::shared_ptr<lake::KeyIndex>> index_;  // It is opened at its first use, and may be null.
  std::map<std::string, int64_t> first_rows_;             // see KeySearch
  int64_t added_rows_ = 0;
  std::set<FilePtr> skipped_;  // that compaction leaves alone
};

}  // namespace strom::iceberg
