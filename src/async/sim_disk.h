// SimDisk: the disk of a simulated machine. Contents and names are durable only after File::sync and
// Disk::sync_directory; a power loss keeps a choice of the seed of what came after. Directories themselves
// are durable at once. Faults: a failing write or sync, a full disk, a flipped bit, a directory that can't be
// reached.
#pragma once

#include <map>
#include <set>

#include "async/disk.h"

namespace strom::async {

class SimWorld;

class SimDiskImage {
 public:
  explicit SimDiskImage(SimWorld& world) : world_(world) {}

  // The disk as one process sees it: all calls fail once `*crashed`.
  std::unique_ptr<Disk> open_for(std::shared_ptr<bool> crashed);

  void sync_all();
  void lose_power();
  void unlock_all() { locks_.clear(); }

  // Faults, in force until changed.
  void set_capacity(uint64_t bytes) { capacity_ = bytes; }
  // Disk::space reports this share of the disk as used by other programs. Writes still succeed.
  void set_foreign_usage(double ratio) { foreign_usage_ = ratio; }
  void fail_next_sync(bool fail = true) { fail_next_sync_ = fail; }
  // All calls for this directory and what lies below fail, as if it were on a disk of its own. Empty: none
  // does.
  void break_directory(std::string path) { broken_ = std::move(path); }
  // Files whose names end like this cannot be opened, but can be renamed and removed. Empty ends the fault.
  void deny_opening(std::string suffix) { denied_suffix_ = std::move(suffix); }
  // If set, it decides whether a call fails with an I/O error. `what` is such as "failed to list".
  std::function<bool(std::string_view what, const std::string& path)> fails;
  void flip_bit(const std::string& path, uint64_t byte, int bit);
  // How often read_cached() does not find data in the page cache.
  double cache_miss_chance = 0.2;
  uint64_t used_bytes() const;
  // By all processes that ever ran.
  uint64_t read_bytes() const { return read_bytes_; }
  uint64_t writes() const { return writes_; }  // calls that write or fsync
  std::vector<std::string> files() const;
  // How often Disk::sync_directory was called for each directory.
  const std::map<std::string, int>& directory_syncs() const { return directory_syncs_; }

 private:
  friend class SimDisk;
  friend class SimFile;

  struct Change {  // a write, or a truncation when `cut`
    uint64_t offset = 0;
    Buffer bytes;
    bool cut = false;
  };
  struct Inode {
    Buffer current;
    Buffer durable;
    std::vector<Change> unsynced;
    int64_t modified_ms = 0;
  };
  struct NamedInode {
    std::string path;
    std::shared_ptr<Inode> before;  // null: nothing stood there
    std::shared_ptr<Inode> now;     // null: removed
  };
  struct NameChange {  // happens as a whole, and is durable when `directory` is synced
    std::string directory;
    std::vector<NamedInode> names;
    std::string gone;  // the directory that was removed or renamed by it
  };

  static void apply(Buffer& content, const Change& change);
  void lose_unsynced(Inode& inode);
  std::shared_ptr<Inode> at(const std::string& path) const;
  bool is_broken(const std::string& path) const;
  // Whether a call can do `what` with `path`.
  Status check(bool crashed, std::string_view what, const std::string& path) const;
  void change_names(NameChange change);
  void set_name(const std::string& path, std::shared_ptr<Inode> inode);
  void make_durable(const NameChange& change);
  void sync_names(const std::string& directory);

  SimWorld& world_;
  std::map<std::string, std::shared_ptr<Inode>> names_;
  std::map<std::string, std::shared_ptr<Inode>> durable_names_;
  std::vector<NameChange> unsynced_names_;
  std::set<std::string> directories_;
  std::set<std::string> locks_;
  std::map<std::string, int> directory_syncs_;
  uint64_t capacity_ = UINT64_MAX;
  uint64_t read_bytes_ = 0;
  uint64_t writes_ = 0;
  double foreign_usage_ = 0;
  bool fail_next_sync_ = false;
  std::string denied_suffix_;
  std::string broken_;
  int boots_ = 1;  // of the machine, not of its processes: boot_id.h
};

}  // namespace strom::async
