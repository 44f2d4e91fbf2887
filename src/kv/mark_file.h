// MarkFile: what the files of a store hold, written down beside them in `state.mark`. Format:
// docs/formats/kv-state.md. Used by one thread at a time. Upstream counterpart: none; Fluss builds its state
// anew at each start.
#pragma once

#include <string>
#include <string_view>

#include "async/disk.h"
#include "kv/state_mark.h"

namespace strom::kv {

// The first `size` bytes of a RocksDB MANIFEST. RocksDB takes a corrupt record length for the end of the
// file, and would open an earlier state of the store.
struct ManifestPrefix {
  uint64_t number = 0;  // 0: not known
  uint64_t size = 0;
  uint32_t crc32c = 0;
  friend bool operator==(const ManifestPrefix&, const ManifestPrefix&) = default;
};

//   changelog   |- in the files -|- perhaps in the files, in part -|- not in the files
//                          holds.applied                      may_hold
struct FileMarks {
  StateMark holds;
  model::Offset may_hold{0};
  uint64_t last_file = 0;        // the number of the newest file; 0: not known
  ManifestPrefix manifest = {};  // lists the files of `holds`
  friend bool operator==(const FileMarks&, const FileMarks&) = default;
};

class MarkFile {
 public:
  MarkFile(async::Disk& disk, const std::string& store_directory)
      : disk_(&disk), path_(async::join_path(store_directory, kName)) {}

  bool exists() const { return disk_->may_exist(path_); }
  // kCorruptRecord: the file can't be believed, or says that the store is damaged; with the reason.
  // kKvStorage: it can't be read.
  Result<FileMarks> read() const;
  // Replaces it; durable when it returns. kKvStorage.
  Status write(const FileMarks& marks) const;
  // From now on read() gives this reason.
  Status write_damage(std::string_view reason) const;

  static constexpr std::string_view kName = "state.mark";

 private:
  Status replace(std::string json) const;

  async::Disk* disk_;
  std::string path_;
};

}  // namespace strom::kv
