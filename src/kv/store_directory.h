// StoreDirectory: the directory of one store, the same for every kind of store:
//     state.mark    what the files hold (mark_file.h)
//     db/           the files
//     index/        the stores of its secondary indexes, which go when it is emptied or replaced
//     next.sst      one that is being written and is not among them yet
//     restore/      a snapshot that is being downloaded
//     discarded/    a store that can't be used, until it has been rebuilt
// Blocks. Format: docs/formats/kv-state.md.
#pragma once

#include <string>

#include "kv/mark_file.h"

namespace strom::kv {

class StoreDirectory {
 public:
  StoreDirectory(async::Disk& disk, std::string path)
      : disk_(disk), path_(std::move(path)), mark_(disk, path_) {}

  const std::string& path() const { return path_; }
  std::string files() const { return async::join_path(path_, "db"); }
  std::string indexes() const { return async::join_path(path_, "index"); }
  std::string next_file() const { return async::join_path(path_, "next.sst"); }
  std::string restore_directory() const { return async::join_path(path_, "restore"); }
  std::string discarded() const { return async::join_path(path_, "discarded"); }
  async::Disk& disk() const { return disk_; }
  const MarkFile& mark() const { return mark_; }

  // What the store may be opened with. It is made when it is not there, and emptied when it can't be trusted
  // or may hold changes from `log_end` on. An index that may hold such changes is deleted.
  Result<FileMarks> prepare(model::Offset log_end);
  Status remove();
  // Moves the store to discarded/, starts an empty one and logs the reason.
  Result<FileMarks> empty(std::string_view reason);
  // The next prepare() empties it, for this reason.
  void distrust(std::string_view reason);
  // The directory holds a copy's files themselves; they become the store's, with this mark.
  Status adopt(const StateMark& mark);
  // Replaces all but discarded/ with the files in restore_directory(), ready for adopt(). The store is not
  // open.
  Status replace_with_restored();
  Status remove_download() const;
  // Deletes restore/ and discarded/. The store must have been rebuilt.
  Status remove_leftovers();

 private:
  Status remove_indexes_after(model::Offset log_end);
  Result<FileMarks> start_empty();
  Status set_aside();
  Status remove_except(const std::string& kept);
  Result<FileMarks> make();
  Result<bool> has_tables();

  async::Disk& disk_;
  std::string path_;
  MarkFile mark_;
};

// An error of the disk, as one of the state.
Error store_error(const std::string& directory, const Error& cause);

}  // namespace strom::kv
