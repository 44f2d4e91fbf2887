// ClientFaults: failures that Fluss's Python and Rust clients hide from their users, so that the server's log
// and health must show them. One per server; any thread.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "rpc/context.h"
#include "server/core/metadata_cache.h"

namespace strom::server {

class ClientFaults {
 public:
  static constexpr size_t kMaxEntries = 32;  // The oldest entry of the same kind makes room.
  static constexpr int64_t kRequestsOfWaitingClient = 20;

  struct Issue {
    std::string_view code;
    std::string message;
    bool is_notice = true;  // A notice leaves health green.
  };

  // Records that a batch was refused because it had rows of another partition.
  void refused_batch(const rpc::ConnectionInfo& client, const model::TablePath& table, async::Instant now);
  // Records a request for a partition that does not exist. Returns whether such requests keep coming.
  bool missed_partition(const rpc::ConnectionInfo& client, const model::TableInfo& table,
                        const std::string& partition, async::Instant now);

  // Forgets the faults that are old, or whose table was dropped or partition created, and returns the others.
  std::vector<Issue> issues(const MetadataCache& metadata, async::Instant now);

 private:
  struct Entry {
    int64_t count = 0;
    async::Instant last{0};
    std::optional<async::Instant> logged;
    std::string message;  // It is empty until the fault is reported.

    bool takes_log_line(async::Instant now);
  };
  using Entries = std::map<model::PhysicalTablePath, Entry>;
  static Entry& entry_in(Entries& entries, const model::PhysicalTablePath& path);

  std::mutex mutex_;
  Entries refusals_;
  Entries misses_;
};

inline constexpr std::string_view kMixedPartitionsRemedy =
    "write one batch or data frame per partition, for example with DataFrame.groupby()";

}  // namespace strom::server
