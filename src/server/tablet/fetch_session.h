// FetchSession: the buckets that a follower or client fetches, kept between its requests, so that a request
// costs only what has changed. A session belongs to its connection: it moves between shards with it, and ends
// with it. It serves FETCH_LOG and Kafka's Fetch alike; session_reader.h reads its buckets.
// Lives on: the connection's shard. Format: docs/formats/fetch-sessions.md. Kafka's counterpart is KIP-227.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <vector>

#include "replica/changed_buckets.h"
#include "rpc/context.h"
#include "rpc/messages/fetch_log.h"
#include "server/core/context.h"

namespace strom::server {

class FetchSession {
 public:
  // Opens, continues or closes the session that `request.session` names, and applies the request to it. Call
  // it before the handler's first wait. The request must then be served with SessionReader, or the session be
  // closed. Null: there is no session. A full request is then served as usual, and the sender of an
  // incremental one must be told to send a full one.
  static std::shared_ptr<FetchSession> join(const Services& services, const rpc::RequestContext& context,
                                            const rpc::FetchLogRequest& request);
  // Returns the connection's open session with this ID, or null.
  static std::shared_ptr<FetchSession> find(const rpc::RequestContext& context, int64_t id);
  // Closes the connection's session with this ID, if there is one.
  static void close(const rpc::RequestContext& context, int64_t id);

  FetchSession(const Services& services, const rpc::RequestContext& context,
               const rpc::FetchLogRequest& request);
  FetchSession(const FetchSession&) = delete;
  FetchSession& operator=(const FetchSession&) = delete;
  ~FetchSession();

  void close();
  bool is_closed() const { return is_closed_; }
  // Of the last request that joined it.
  int64_t epoch() const { return epoch_; }
  size_t size() const { return entries_.size(); }

  // What the request that opened a Kafka consumer's session has chosen.
  struct KafkaMode {
    bool has_topic_ids = false;
    bool reads_committed = false;
  };
  const KafkaMode& kafka_mode() const { return kafka_mode_; }
  void set_kafka_mode(KafkaMode mode) { kafka_mode_ = mode; }
  // Its topics that may still yield their names to tables.
  std::set<model::TableId>& provisional_topics() { return provisional_topics_; }

 private:
  friend class SessionReader;
  struct Entry {
    rpc::FetchLogRequest::Bucket asked;
    std::shared_ptr<replica::Subscription> subscription;
    uint64_t turn = 0;      // the lowest is read first
    bool is_named = false;  // by the current request
    // What the last response said.
    std::optional<model::Offset> high_watermark = std::nullopt;
    std::optional<model::Offset> min_retain = std::nullopt;
  };
  struct Table {
    rpc::FetchLogRequest::Table options;  // without buckets
    size_t buckets = 0;
  };

  bool continues_with(const Services& services, const rpc::RequestContext& context,
                      const rpc::FetchLogRequest& request) const;
  bool apply(const rpc::FetchLogRequest& request, async::Instant now);
  bool set_options(const rpc::FetchLogRequest::Table& table);
  bool name(model::TableId table, const rpc::FetchLogRequest::Bucket& asked);
  void forget(const model::TableBucket& bucket);
  bool take_memory(size_t bytes);
  void return_memory(size_t bytes);

  const std::shared_ptr<FetchSessionPool> pool_;
  const std::shared_ptr<const rpc::ConnectionInfo> connection_;  // replaced by a new login
  const model::ServerId follower_;
  const model::Incarnation incarnation_;
  const uint64_t access_generation_;
  const std::shared_ptr<replica::ChangedBuckets> changed_;
  std::unordered_map<model::TableBucket, Entry> entries_;
  std::map<model::TableId, Table> tables_;
  // What the next request reads even if it has not changed. It may list buckets twice, or forgotten ones.
  std::vector<model::TableBucket> due_;
  async::Instant read_all_at_;
  int64_t epoch_ = 0;
  uint64_t turns_ = 0;
  size_t bytes_ = 0;
  bool is_busy_ = false;  // from join() until its request has been read
  bool is_closed_ = false;
  KafkaMode kafka_mode_;
  std::set<model::TableId> provisional_topics_;
};

}  // namespace strom::server
