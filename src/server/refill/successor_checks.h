// What the coordinator asks the tablet servers before it relies on a table's rows. Lives on: the home shard.
#pragma once

#include <map>

#include "server/refill/bucket_link.h"

namespace strom::server {

inline constexpr async::Duration kRefillUploadPoll = std::chrono::milliseconds(50);

// Returns false if the disks lack room for another copy of the table. What is unknown counts as room.
async::Task<bool> has_room_for_copy(const Services& home, const RefillSite& site, model::TableId table);

// Has the leaders upload these logs for the backup, up to their ends at the first call.
class BackupUploads {
 public:
  // It has nothing to upload without backups, or for a diskless table.
  BackupUploads(const Services& home, const coordinator::TableState& table,
                const std::vector<model::TableBucket>& buckets);

  // Asks each leader once. Returns whether the uploads have ended, or have kept failing for ten seconds.
  async::Task<bool> poll(const RefillSite& site);
  // It is empty unless they have failed.
  const std::string& error() const { return error_; }

 private:
  std::map<model::TableBucket, std::optional<model::Offset>> targets_;
  std::string error_;
  async::Instant failing_since_;
};

}  // namespace strom::server
