// SourceCluster: the cluster whose tables a pipeline mirrors. It is only read. Lives on: the worker's loop.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "async/turns.h"
#include "client/source_positions.h"
#include "client/table_offsets.h"
#include "ingest/topic/topic_source.h"
#include "ingest/worker.h"
#include "rpc/client_security.h"

namespace strom::ingest::table_mirror {

// A partition, or a table without partitions.
struct SourcePartition {
  model::PhysicalTablePath path;
  std::optional<model::PartitionId> id = {};
  model::PartitionSpec spec = {};
  client::PartitionOffsets offsets = {};

  std::string name() const { return path.partition.value_or(""); }
  model::TableBucket bucket(model::TableId table, size_t index) const {
    return {table, id, model::BucketId(static_cast<int32_t>(index))};
  }
};

// Gives an error of the source a code that does not stop a table.
Error source_error(const Error& error);
template <class T>
Result<T> from_source(Result<T> result) {
  if (result.ok()) return result;
  return source_error(result.error());
}

// Turns a fluss:// URL and the pipeline's files into a login. Fails with kInvalidConfig.
Result<rpc::ClientSecurity> source_security(const model::Pipeline& pipeline, const model::SourceUrl& url,
                                            std::string password);

// All errors are those of source_error(), except that connect() keeps kInvalidConfig and kAuthenticate.
class SourceCluster {
 public:
  explicit SourceCluster(Worker& worker) : worker_(worker), calls_(worker), opening_(worker.loop()) {}

  // Connects unless it has, and asks what the servers support. One call at a time.
  async::Task<Status> connect();
  // Ends the waits of all calls.
  void interrupt() { stop_.request_stop(); }
  // Must run to its end, after all other calls, before this goes away.
  async::Task<void> close();

  Worker& worker() const { return worker_; }
  topic::BlockingCalls& calls() { return calls_; }
  // All that follows requires this.
  bool connected() const { return connection_ != nullptr && asked_; }
  client::Connection& connection() const { return *connection_; }
  // Returns the connection for the scans of the table with this number. Their fetches wait for records, and a
  // server limits the open requests and fetch sessions of one connection.
  async::Task<Result<client::Connection*>> scan_connection(size_t table);
  async::Deadline deadline();
  bool is_strom() const { return is_strom_; }
  bool can_scan() const { return can_scan_; }

  // Returns the databases in which --tables may select something.
  async::Task<Result<std::vector<std::string>>> databases();
  // Returns the selected names in order, which may include topics.
  async::Task<Result<std::vector<model::TablePath>>> tables();
  async::Task<Result<std::optional<model::TableInfo>>> find(model::TablePath path);
  // Whether the table is one of the pipeline's own cluster.
  async::Task<Result<bool>> is_local(const model::TableInfo& table);
  async::Task<Result<std::vector<SourcePartition>>> partitions(const model::TableInfo& table);
  // Returns nothing from a server that cannot tell, and for a user without ALL on the cluster.
  async::Task<Result<std::optional<client::TablePositions>>> positions(model::TableId table,
                                                                       const SourcePartition& partition,
                                                                       client::PositionDurability durability);

 private:
  async::Task<Status> open();

  Worker& worker_;
  topic::BlockingCalls calls_;
  async::StopSource stop_;
  std::unique_ptr<client::Connection> own_;
  client::Connection* connection_ = nullptr;
  std::map<size_t, std::unique_ptr<client::Connection>> further_;  // for the scans of many tables
  async::Turns opening_;
  bool asked_ = false;
  bool is_strom_ = false;
  bool can_scan_ = false;
  bool may_read_positions_ = true;
};

}  // namespace strom::ingest::table_mirror
