// The spool: a file in each data directory with the descriptors that remote storage lacks during an outage.
// Without it, the logs of a new table could not be read after the loss of the metadata. Any thread.
// Format: docs/formats/backup.md.
#pragma once

#include "server/backup/descriptor_files.h"

namespace strom::server::backup {

inline constexpr std::string_view kSpoolFile = ".strom_descriptors";
inline constexpr size_t kMaxSpoolBytes = 16 << 20;

struct Spool {
  int32_t epoch = -1;  // of the coordinator that sent it
  std::map<Subject, Nodes> descriptors;
};

// Returns the newest spool of `cluster` in the directories. Files that cannot be read are skipped.
async::Task<Spool> read_spool(fs::FileSystem& files, async::EventLoop& loop,
                              std::vector<std::string> data_dirs, std::string cluster);
// Replaces the files, or deletes them if `content` is empty. It blocks.
Status write_spool(async::Disk& disk, const std::vector<std::string>& data_dirs, ByteView content);

// Returns the path of the node that registers each table and partition.
std::map<Subject, std::string> registration_nodes(const Nodes& nodes);

}  // namespace strom::server::backup
