#include "tests/sim/transactions/consumers.h"

#include <algorithm>

#include "kafka/record_batch.h"

namespace strom::sim {

using async::Task;
using kafka::BatchHeader;
using namespace std::chrono_literals;

void CommittedConsumer::start() {
  ends_.assign(site_.ledger.partitions().size(), std::nullopt);
  caller_.start(run());
}

Task<void> CommittedConsumer::run() {
  for (size_t partition = 0; partition < ends_.size(); ++partition) caller_.scope().spawn(consume(partition));
  co_return;
}

Task<void> CommittedConsumer::consume(size_t partition) {
  async::SimWorld& world = site_.world;
  const TopicPartition target = site_.ledger.partitions()[partition];
  std::string leader;
  for (int64_t position = 0; co_await caller_.pause(1ms, ends_[partition] ? 200ms : 20ms);) {
    if (leader.empty()) leader = site_.cluster.leader_of(target.bucket);
    if (ends_[partition] && world.chance(0.03)) position = 0;
    kafka::FetchRequest request{
        .max_wait_ms = 300, .min_bytes = 1, .isolation_level = kafka::FetchRequest::kReadCommitted};
    request.topics.resize(1);
    request.topics[0].name = target.topic;
    request.topics[0].partitions.push_back({.index = target.bucket.bucket.value,
                                            .offset = position,
                                            .max_bytes = world.chance(0.3) ? 100 : 4000});
    const auto response = co_await caller_.call<kafka::FetchResponse>(leader, 11, std::move(request));
    const auto* fetched = response.ok() ? &response->topics.at(0).partitions.at(0) : nullptr;
    ends_[partition].reset();
    if (fetched == nullptr || is_retriable_code(fetched->error)) {
      leader.clear();
      co_await caller_.pause(50ms, 200ms);
      continue;
    }
    if (fetched->error != kafka::Code::kNone) {
      site_.history.violated("stuck consumer: a fetch of {} at {} fails with error {}", target.topic,
                             position, static_cast<int>(fetched->error));
      co_return;
    }
    position = take(partition, position, *fetched);
    if (position >= fetched->high_watermark) ends_[partition] = position;
  }
}

// As in Kafka's clients, a producer's batches are aborted from a listed first offset up to its abort marker.
int64_t CommittedConsumer::take(size_t partition, int64_t from,
                                const kafka::FetchResponse::Partition& fetched) {
  std::multimap<int64_t, int64_t> listed;
  if (fetched.aborted) {
    for (const auto& entry : *fetched.aborted) listed.emplace(entry.first_offset, entry.producer_id);
  }
  std::set<int64_t> aborting;
  RawBuffer storage;
  for (ByteView rest = fetched.records.bytes.view(); !rest.empty();) {
    const kafka::RecordBatch batch = kafka::RecordBatch::parse(rest).value();
    batch.check_crc().value();
    rest = rest.subspan(batch.size());
    const BatchHeader& header = batch.header;
    const int64_t end = header.last_offset().value + 1;
    if (end > fetched.last_stable_offset)
      site_.history.violated("a fetch passes the last stable offset {}", fetched.last_stable_offset);
    for (; !listed.empty() && listed.begin()->first < end; listed.erase(listed.begin()))
      aborting.insert(listed.begin()->second);
    const bool is_control = (header.flags & BatchHeader::kControl) != 0;
    const bool is_aborted =
        (header.flags & BatchHeader::kTransactional) != 0 && aborting.contains(header.producer_id);
    kafka::RecordReader reader = kafka::RecordReader::open(batch, storage).value();
    for (kafka::Record record; reader.next(record);) {
      // A control record's key is its version and its type, and type 0 aborts.
      if (is_control && record.key.value()[3] == 0) aborting.erase(header.producer_id);
      if (is_control || is_aborted || record.offset.value < from) continue;
      site_.ledger.skip(partition, from, record.offset.value);
      site_.ledger.read(machine(), partition, record.offset.value, as_text(record.value.value()));
      from = record.offset.value + 1;
    }
    reader.status().value();
    site_.ledger.skip(partition, from, end);
    from = std::max(from, end);
  }
  return from;
}

void FlussConsumer::start() {
  reached_.assign(site_.ledger.partitions().size(), 0);
  caller_.start(run());
}

size_t FlussConsumer::partition_of(const model::TableBucket& bucket) const {
  const std::vector<TopicPartition>& all = site_.ledger.partitions();
  return static_cast<size_t>(std::ranges::find(all, bucket, &TopicPartition::bucket) - all.begin());
}

Task<void> FlussConsumer::run() {
  client::ConnectionOptions options{.servers = {}, .connect_timeout = 1s, .request_timeout = 3s};
  for (int32_t id = 0; id < site_.cluster.size(); ++id)
    options.servers.push_back({site_.cluster.tablet_server(id).machine().name(), 9123});
  std::set<std::string> topics;
  for (const TopicPartition& partition : site_.ledger.partitions()) topics.insert(partition.topic);
  while (co_await caller_.pause(10ms, 100ms)) {
    const auto connection = co_await client::Connection::open(caller_.runtime(), caller_.loop(), options,
                                                              caller_.scope().deadline_after(3s));
    if (!connection.ok()) continue;
    async::TaskScope scope(caller_.loop());
    for (const std::string& topic : topics) scope.spawn(scan_repeatedly(connection->get(), topic));
    co_await async::sleep_until(caller_.loop(), caller_.scope().until_stopped());
    co_await scope.stop();
    co_await (*connection)->close();
  }
}

Task<void> FlussConsumer::scan_repeatedly(client::Connection* connection, std::string topic) {
  const model::TablePath path{"kafka", std::move(topic)};
  while (co_await caller_.pause(10ms, 100ms)) {
    client::ScanOptions options{.columns = {"value"}, .follow = true};
    options.bucket_bytes = site_.world.chance(0.3) ? 600 : 1 << 20;
    const auto scanner = co_await client::LogScanner::open(*connection, path, std::move(options),
                                                           caller_.scope().deadline_after(3s));
    if (!scanner.ok()) continue;
    const Status scanned = co_await scan(scanner->get());
    if (!scanned.ok() && !caller_.scope().stopping())
      site_.history.violated("stuck consumer: a scan of {} fails: {}", path, scanned.error().message);
    co_await (*scanner)->close();
  }
}

Task<Status> FlussConsumer::scan(client::LogScanner* scanner) {
  std::map<size_t, int64_t> positions;
  const auto advance = [&](size_t partition, int64_t offset) {
    site_.ledger.skip(partition, positions[partition], offset);
    positions[partition] = std::max(positions[partition], offset);
    reached_[partition] = std::max(reached_[partition], offset);
  };
  const async::Instant end = site_.world.now() + Millis(site_.world.random(3'000, 12'000));
  while (site_.world.now() < end && !caller_.scope().stopping()) {
    const auto batches = STROM_CO_TRY(co_await scanner->poll(caller_.scope().deadline_after(500ms)));
    for (const client::LogRows& batch : batches) {
      const size_t partition = partition_of(batch.bucket());
      const std::vector<format::RowValue> rows = STROM_CO_TRY(batch.decode());
      int64_t offset = batch.first_offset().value;
      for (const format::RowValue& row : rows) {
        if (offset < positions[partition]) site_.history.violated("duplicate: a scan returns to {}", offset);
        advance(partition, offset);
        site_.ledger.read(machine(), partition, offset, as_text(row.fields.at(0).get<Buffer>()));
        positions[partition] = ++offset;
      }
    }
    for (const auto& [bucket, offset] : scanner->positions()) advance(partition_of(bucket), offset.value);
  }
  co_return Status();
}

}  // namespace strom::sim
