#include "server/core/client_faults.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/logging.h"
#include "base/shell_word.h"
#include "model/partition.h"

namespace strom::server {

namespace {

constexpr async::Duration kClientFaultLogInterval = std::chrono::minutes(1);
constexpr async::Duration kClientFaultLifetime = std::chrono::hours(24);
// A rolling restart waits for green health, so an older refusal is only a notice.
constexpr async::Duration kRecentRefusal = std::chrono::minutes(5);
constexpr async::Duration kLongestRetryGap = std::chrono::milliseconds(500);

std::string faulty_client_name(const rpc::ConnectionInfo& client) {
  return fmt::format("{}@{}", client.client_software.empty() ? "unknown" : excerpt(client.client_software),
                     client.peer);
}

std::string partition_key_argument(std::string_view key) {
  if (!model::invalid_new_name_reason(key)) return std::string(key);
  return single_quoted(printable(key));
}

std::string missing_partition_remedy(const model::TableInfo& table, const std::string& name) {
  const auto partition = model::ResolvedPartition::from_name(table.partition_keys, name);
  if (!partition.ok() || std::ranges::any_of(partition->values, [](const std::string& value) {
        return model::invalid_new_name_reason(value).has_value();
      }))
    return "restart the client with partition values that consist of ASCII letters, digits, _ and -";
  std::string values;
  for (size_t i = 0; i < partition->keys.size(); ++i)
    values += fmt::format(" {}={}", partition_key_argument(partition->keys[i]), partition->values[i]);
  return fmt::format("run `strom partition create {}{}`", table.path, values);
}

}  // namespace

bool ClientFaults::Entry::takes_log_line(async::Instant now) {
  if (logged && now - *logged < kClientFaultLogInterval) return false;
  logged = now;
  return true;
}

ClientFaults::Entry& ClientFaults::entry_in(Entries& entries, const model::PhysicalTablePath& path) {
  if (entries.size() == kMaxEntries && !entries.contains(path))
    entries.erase(std::ranges::min_element(entries, {}, [](const auto& entry) { return entry.second.last; }));
  Entry& entry = entries[path];
  STROM_CHECK(entries.size() <= kMaxEntries, "{} client faults are remembered", entries.size());
  return entry;
}

void ClientFaults::refused_batch(const rpc::ConnectionInfo& client, const model::TablePath& table,
                                 async::Instant now) {
  const std::lock_guard lock(mutex_);
  Entry& entry = entry_in(refusals_, {table, std::nullopt});
  entry.last = now;
  ++entry.count;
  entry.message = fmt::format(
      "table {} refused {} {} with rows of another partition, most recently from client {}; no row of a "
      "refused batch is stored",
      table, entry.count, entry.count == 1 ? "batch" : "batches", faulty_client_name(client));
  if (!entry.takes_log_line(now)) return;
  log_warn("server", "refused a batch with rows of another partition table={} client={} batches={} remedy={}",
           table, faulty_client_name(client), entry.count, kMixedPartitionsRemedy);
}

bool ClientFaults::missed_partition(const rpc::ConnectionInfo& client, const model::TableInfo& table,
                                    const std::string& partition, async::Instant now) {
  const std::string name = excerpt(partition, 1000);
  const std::lock_guard lock(mutex_);
  Entry& entry = entry_in(misses_, {table.path, name});
  if (now - std::exchange(entry.last, now) > kLongestRetryGap) entry.count = 0;
  if (++entry.count < kRequestsOfWaitingClient) return false;
  const std::string remedy = missing_partition_remedy(table, name);
  entry.message =
      fmt::format("client {} has kept requesting partition {} of table {}, which does not exist; {}",
                  faulty_client_name(client), name, table.path, remedy);
  if (entry.takes_log_line(now)) {
    log_warn("server",
             "a client waits for a partition that does not exist table={} partition={} client={} remedy={}",
             table.path, name, faulty_client_name(client), remedy);
  }
  return true;
}

std::vector<ClientFaults::Issue> ClientFaults::issues(const MetadataCache& metadata, async::Instant now) {
  const auto has_ended = [&](const Entries::value_type& fault) {
    const auto& [path, entry] = fault;
    const MetadataCache::Table* table = metadata.find(path.path);
    return table == nullptr || (path.partition && table->partitions.contains(*path.partition)) ||
           now - entry.last > kClientFaultLifetime;
  };
  const std::lock_guard lock(mutex_);
  std::erase_if(refusals_, has_ended);
  std::erase_if(misses_, has_ended);
  std::vector<Issue> found;
  found.reserve(refusals_.size());
  for (const auto& [path, entry] : refusals_)
    found.push_back({"batches_refused", entry.message, now - entry.last > kRecentRefusal});
  for (const auto& [path, entry] : misses_) {
    if (!entry.message.empty()) found.push_back({"partition_missing", entry.message});
  }
  return found;
}

}  // namespace strom::server
