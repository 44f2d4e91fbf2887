#include "kv/rocks_small_files.h"

namespace strom::kv {

namespace {

constexpr uint64_t kSmallSstBytes = 1 << 20;
constexpr size_t kMinSmallRunFiles = 16;
constexpr uint64_t kMaxSmallRunBytes = 16 << 20;

std::vector<std::string> first_small_run(const rocksdb::LevelMetaData& level) {
  std::vector<std::string> run;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& file : level.files) {
    if (file.size < kSmallSstBytes && !file.being_compacted && bytes < kMaxSmallRunBytes) {
      run.push_back(file.name);
      bytes += file.size;
    } else if (run.size() < kMinSmallRunFiles) {
      run.clear();
      bytes = 0;
    } else {
      break;
    }
  }
  if (run.size() < kMinSmallRunFiles) run.clear();
  return run;
}

}  // namespace

Status compact_small_files(rocksdb::DB& db, FlushMarks& marks) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(&tree);
  for (const rocksdb::LevelMetaData& level : tree.levels) {
    const std::vector<std::string> run = first_small_run(level);
    if (level.level == 0 || run.empty()) continue;
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kLZ4Compression;
    rocksdb::CompactionJobInfo job;
    // After a conflict with a background compaction, the next call retries.
    const rocksdb::Status status = db.CompactFiles(options, run, level.level, -1, nullptr, &job);
    if (status.IsCorruption()) return marks.damaged(status);
    if (status.ok()) marks.OnCompactionCompleted(&db, job);  // CompactFiles() calls no listener.
    break;
  }
  return marks.broken();
}

}  // namespace strom::kv
