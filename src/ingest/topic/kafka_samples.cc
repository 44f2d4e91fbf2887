#include "ingest/topic/kafka_samples.h"

#include <librdkafka/rdkafka.h>

#include "ingest/topic/history.h"

namespace strom::ingest::topic {

KafkaSamples::KafkaSamples(Worker& worker, const KafkaClient& client)
    : worker_(worker), queue_(rd_kafka_queue_new(client.handle()), rd_kafka_queue_destroy) {}

async::Task<Result<PartitionChecksums>> KafkaSamples::read(rd_kafka_topic_t* topic,
                                                           PartitionOffsets offsets) {
  const async::Instant deadline = worker_.loop().now() + std::chrono::seconds(30);
  Request& request = requests_[topic];
  for (const auto& [partition, offset] : offsets) {
    if (rd_kafka_consume_start_queue(topic, partition, offset, queue_.get()) == 0) {
      request.open[partition] = offset;
    } else {
      request.found = read_failure(partition, rd_kafka_err2str(rd_kafka_last_error()));
    }
  }
  for (receive(); request.found.ok() && !request.open.empty(); receive()) {
    if (worker_.stopping() || worker_.loop().now() >= deadline)
      request.found = read_failure(request.open.begin()->first, "timed out after 30 s");
    co_await worker_.pause(Millis(2 + std::ssize(requests_) / 4));
  }
  for (const auto& [partition, offset] : request.open) rd_kafka_consume_stop(topic, partition);
  Result<PartitionChecksums> found = std::move(request.found);
  requests_.erase(topic);
  co_return found;
}

// The library discards what it has queued for a stopped partition.
void KafkaSamples::receive() {
  while (const auto one = next_message(queue_.get())) {
    const auto request = requests_.find(one->rkt);
    if (request == requests_.end()) continue;
    const auto wanted = request->second.open.extract(one->partition);
    if (wanted.empty()) continue;
    rd_kafka_consume_stop(one->rkt, one->partition);
    Result<PartitionChecksums>& found = request->second.found;
    if (one->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
      if (found.ok() && one->offset == wanted.mapped())
        (*found)[one->partition] = sample_of(copy_message(*one)).checksum;
    } else if (one->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
      found = read_failure(one->partition, rd_kafka_message_errstr(one.get()));
    }
  }
}

}  // namespace strom::ingest::topic
