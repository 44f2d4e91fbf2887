// KeyIndex: finds the rows of one bucket's data files by their keys, whether or not they are deleted. It is a
// cache: if a call returns false, the caller scans the files instead. Design:
// docs/decisions/0117-key-index.md. Calls block; one thread at a time.
#pragma once

#include <list>
#include <map>

#include "lake/key_runs.h"
#include "lake/row_cache.h"

namespace strom::lake {

struct IndexedFile {
  std::string path;
  int64_t bytes = 0;
  int64_t rows = 0;
};

inline constexpr size_t kMaxKeySegments = 8;

class KeyIndex {
 public:
  // Adds the keys of all rows of a file, in their order.
  using ReadKeys = std::function<Status(const IndexedFile&, KeyRuns&)>;
  // It gets the `row` of a key, and a file and a position in it that has this key.
  using Visit = std::function<void(uint32_t, const IndexedFile&, uint32_t)>;

  // `bucket` identifies the bucket within the scope, and the types of its key. Entries of other files than
  // `live` are ignored, and sooner or later dropped. Returns null if there is no index.
  static std::unique_ptr<KeyIndex> open(const RowScope& scope, std::string_view bucket,
                                        std::span<const IndexedFile> live);

  const Hash128& secret() const { return place_.secret; }
  KeyRuns new_runs() const { return {place_.secret, directory_}; }

  // Makes a file live that was just written.
  void add(const IndexedFile& file, KeyRuns keys);
  // Indexes those of the files that no segment has, unless another query is doing so or the disk is full.
  // Errors are those of the two functions.
  Result<bool> cover(std::span<const IndexedFile> files, const ReadKeys& read,
                     const KeepGoing& keep_going = {});
  // Searches all files that are indexed. If a segment is damaged, it is removed, and the visits are
  // incomplete.
  bool find(std::vector<KeyEntry> keys, const Visit& visit);

 private:
  struct Segment;
  struct LiveFile {
    IndexedFile file;
    const Segment* segment = nullptr;
  };
  struct Segment {
    std::string path;
    KeySegment stored;
    bool is_own = false;  // by its role
    // For each of its files: null unless that is live, and searched in this segment.
    std::vector<LiveFile*> files = {};
    int64_t rows = 0;
    int64_t live_rows = 0;
  };
  using Segments = std::list<Segment>;

  KeyIndex(RowCache& cache, process::IndexDirectory::Place place, std::string directory)
      : cache_(cache), place_(std::move(place)), directory_(std::move(directory)) {}
  Hash128 id_of(const IndexedFile& file) const;
  LiveFile& make_live(const IndexedFile& file);
  void load_segments();
  void adopt(Segment segment);
  void forget(Segments::iterator segment, bool removes);
  bool lock();
  bool write(std::vector<SegmentFile> files, const std::function<bool(KeySegmentWriter&)>& fill);
  bool write_file(const IndexedFile& file, KeyRuns& keys);
  void give_up_partial_index(int64_t missing_bytes);
  Status tidy(const KeepGoing& keep_going);
  Status merge(std::span<const Segments::iterator> inputs, const KeepGoing& keep_going);

  RowCache& cache_;
  const process::IndexDirectory::Place place_;
  const std::string directory_;
  std::map<Hash128, LiveFile> live_;
  Segments segments_;
  process::Descriptor lock_;
};

}  // namespace strom::lake
