// Loading a log from its directory: finds the segments, checks and repairs what an unclean stop may have
// left, and rebuilds indexes and writer state. Blocks: runs on a worker, on a directory that nobody else is
// using.
//   closed segments before the recovery point   their index files are checked, the data is not read
//   from the recovery point on                  every batch is checked; the first bad one ends the log
// Unless the system still has all that was written: then only the end of the last segment is looked at.
// Upstream counterpart: server/log/LogLoader.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "log/config.h"
#include "log/segment.h"
#include "log/writer_state.h"

namespace strom::log {

// How much of a log can be believed before anything is read.
enum class Trust {
  kSynced,   // what lies before the recovery point
  kWritten,  // the process was killed, the machine went on: all that was written, the last write perhaps in
             // part
  kAll,      // it was closed in order
};

struct LoadRequest {
  std::string path;
  std::string name;  // of the bucket, for messages
  LogConfig config;
  Trust trust = Trust::kSynced;
  model::Offset recovery_point;  // what lies before it was synced
  // The recovery point is not known: only the last segment may end in a tear.
  bool recovery_point_lost = false;
  bool write_again = false;  // what is checked may be in memory only; see LogDirectory::failed_before()
  model::Timestamp now;      // writers are expired by it
  // An invalid end that may hold acknowledged rows is set aside in this directory, which contains `path`.
  std::string data_directory = "/";
  model::Offset high_watermark{0};
};

struct LoadedLog {
  std::deque<std::unique_ptr<Segment>> segments;  // at least one
  model::Offset end;
  model::Offset durable;  // what lies before it is on stable storage: all, but with Trust::kWritten
  WriterState writers;
};

// kLogStorage when data before the recovery point is damaged or missing; then nothing was changed.
Result<LoadedLog> load_log(FileCache& files, const LoadRequest& request);

// Whether load_log() failed for that reason, and not because of an I/O error.
bool is_corrupt_log(const Error& error);

// Makes the files of an empty segment. Their names are there for good once the directory is synced.
Status create_files(FileCache& files, const SegmentPaths& paths);
// Both.
Status create_segment(FileCache& files, const SegmentPaths& paths);

}  // namespace strom::log
