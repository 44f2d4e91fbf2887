// KafkaShard: what the handlers of Kafka's requests share on one shard of a tablet server. Another shard's is
// TabletShard::kafka, reached with Services::tablet(). Lives on: one shard.
#pragma once

#include "base/options.h"
#include "rpc/in_process_channel.h"
#include "server/access/guard.h"
#include "server/kafka/kafka_dispatcher.h"
#include "server/kafka/topic_catalog.h"

namespace strom::server {

class NameClaims;

class KafkaShard {
 public:
  // All references outlive it. `fluss` is the shard's dispatcher of Fluss requests.
  KafkaShard(Services& services, const Options& options, const MetricScope& metrics,
             const rpc::Dispatcher& fluss);

  // The channel to the active coordinator, which takes Fluss requests. It is internal, so the caller must
  // have authorized the client, and audits what it did.
  rpc::Channel& coordinator();
  // The address of a live tablet server on a listener, or null.
  const model::Endpoint* broker(model::ServerId server, std::string_view listener) const;

  Services& services;
  const Options& options;     // as they were at startup
  const MetricScope metrics;  // the server's
  // For background tasks. Its stop is requested before connections are closed, so a wait for another client's
  // request should end with it.
  async::TaskScope scope;
  TablePermissions permissions;
  TopicCatalog topics;
  KafkaDispatcher dispatcher;
  std::shared_ptr<NameClaims> claims;  // set by serve_kafka()

 private:
  rpc::InProcessChannel own_process_;
};

}  // namespace strom::server
