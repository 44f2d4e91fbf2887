// Reads the cluster's own topics as tables, so a pipeline needs no Kafka listener and no login for one.
#include "client/admin.h"
#include "client/log_scanner.h"
#include "ingest/topic/history.h"
#include "ingest/topic/topic_source.h"
#include "model/topic.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

std::optional<Buffer> take_bytes(format::Value& value) {
  return value.is_null() ? std::nullopt : std::optional(std::move(value.get<Buffer>()));
}

std::vector<std::string> message_columns() { return {"key", "value", "timestamp"}; }

Status add_messages(const client::LogRows& batch, std::vector<Message>& messages) {
  auto rows = batch.decode();
  if (!rows.ok()) return retried(rows.error());
  int64_t offset = batch.first_offset().value;
  for (format::RowValue& row : *rows) {
    const auto* time = row.fields[2].get_if<format::Timestamp>();
    messages.push_back({batch.bucket().bucket.value, offset++, time != nullptr ? time->millis : -1,
                        take_bytes(row.fields[0]), take_bytes(row.fields[1])});
  }
  return {};
}

Task<Status> take_batches(Worker& worker, client::LogScanner& scanner,
                          std::function<Status(const client::LogRows&)> take) {
  while (!scanner.finished()) {
    if (worker.stopping()) co_return make_error(ErrorCode::kNetwork, "the worker is stopping");
    const auto batches = STROM_CO_TRY(co_await scanner.poll(worker.deadline()));
    for (const client::LogRows& batch : batches) STROM_CO_TRY(take(batch));
  }
  co_return Status();
}

class OwnTopicReader final : public TopicReader {
 public:
  OwnTopicReader(Worker& worker, model::TablePath path) : worker_(worker), path_(std::move(path)) {}

  Task<Result<TopicStatus>> describe(std::vector<PartitionState> known) override {
    client::Admin admin(worker_.connection());
    const auto table = co_await admin.table(path_, worker_.deadline());
    if (table.code() == ErrorCode::kTableNotExist || (table.ok() && !table->is_topic()))
      co_return make_error(kHistoryLost, "the topic was deleted, so exclude it or create it again");
    if (!table.ok()) co_return retried(table.error());
    const model::PhysicalTablePath path{path_, std::nullopt};
    worker_.connection().metadata().forget(path);
    const auto starts = co_await admin.offsets(path, client::Position::earliest(), worker_.deadline());
    if (!starts.ok()) co_return retried(starts.error());
    described_ = STROM_CO_TRY(co_await positions(table->table_id, client::PositionDurability::kReplicated));
    if (std::ssize(*starts) != table->bucket_count || starts->size() != described_.buckets.size())
      co_return make_error(ErrorCode::kNetwork, "the topic's partitions are changing");
    TopicStatus status{fmt::format("table ID {}", table->table_id), table->table_id.value};
    for (size_t i = 0; i < starts->size(); ++i) {
      const client::BucketSources& bucket = described_.buckets[i];
      const model::Offset deleted =
          table->options.topic.start_offset(model::BucketId(static_cast<int32_t>(i)));
      PartitionStatus partition{
          std::max((*starts)[i], deleted).value, bucket.log_end.value, {.value = bucket.loss_epoch.value}};
      if (i < known.size() && known[i].mark != partition.mark) partition.diverged = partition.end;
      status.partitions.push_back(partition);
    }
    co_return status;
  }

  Task<Status> start(std::vector<PartitionState> partitions) override {
    client::ScanOptions options{
        .columns = message_columns(),
        .follow = true,
        .request_bytes = kFetchBytes,
        .bucket_bytes = static_cast<int32_t>(std::max<size_t>(kFetchBytes / partitions.size(), 64 << 10)),
        .patience = std::chrono::seconds(30)};
    for (size_t i = 0; i < partitions.size(); ++i) {
      const model::BucketId bucket = options.buckets.emplace_back(static_cast<int32_t>(i));
      options.resume[{described_.table, std::nullopt, bucket}] = model::Offset(partitions[i].next);
    }
    durable_.assign(partitions.size(), model::Offset(0));
    auto scanner = co_await client::LogScanner::open(worker_.connection(), path_, std::move(options),
                                                     worker_.deadline());
    if (!scanner.ok()) co_return retried(scanner.error());
    scanner_ = *std::move(scanner);
    if (scanner_->table().table_id != described_.table)
      co_return make_error(ErrorCode::kNetwork, "the topic was recreated");
    co_return Status();
  }

  Task<Result<Fetched>> poll() override {
    if (worker_.loop().now() < next_poll_) co_await worker_.pause(next_poll_ - worker_.loop().now());
    const auto batches = co_await scanner_->poll(async::Deadline::after(worker_.loop(), kPollWait));
    if (!batches.ok()) co_return retried(batches.error());
    Fetched fetched;
    for (const auto& [bucket, offset] : scanner_->positions())
      fetched.reached[bucket.bucket.value] = offset.value;
    size_t bytes = 0;
    for (const client::LogRows& batch : *batches) {
      STROM_CO_TRY(add_messages(batch, fetched.messages));
      bytes += batch.batch().size();
    }
    if (bytes == 0 || is_durable(fetched)) co_return fetched;
    if (bytes < kFetchBytes / 4) next_poll_ = worker_.loop().now() + kFsyncInterval;
    STROM_CO_TRY(co_await make_durable());
    if (!is_durable(fetched)) co_return make_error(ErrorCode::kNetwork, "the topic was truncated");
    co_return fetched;
  }

  Task<Result<PartitionChecksums>> checksums_at(PartitionOffsets offsets) override {
    client::Admin admin(worker_.connection());
    const auto table = co_await admin.table(path_, worker_.deadline());
    if (!table.ok()) co_return retried(table.error());
    const client::ScanOptions options{.columns = message_columns()};
    PartitionChecksums found;
    for (const auto& [partition, offset] : offsets) {
      const client::BucketRange range{{table->table_id, std::nullopt, model::BucketId(partition)},
                                      std::nullopt,
                                      model::Offset(offset),
                                      model::Offset(offset + 1)};
      const auto scanner = co_await client::LogScanner::open_range(worker_.connection(), *table, options,
                                                                   range, worker_.deadline());
      if (!scanner.ok()) co_return retried(scanner.error());
      std::vector<Message> messages;
      const auto take = [&](const client::LogRows& batch) { return add_messages(batch, messages); };
      STROM_CO_TRY(co_await scan_to_end(worker_, **scanner, take));
      const auto message = std::ranges::find(messages, offset, &Message::offset);
      if (message != messages.end()) found[partition] = sample_of(*message).checksum;
    }
    co_return found;
  }

  Task<void> close() override {
    if (scanner_ != nullptr) co_await scanner_->close();
    scanner_.reset();
  }

 private:
  static constexpr Millis kFsyncInterval{50};

  Task<Result<client::TablePositions>> positions(model::TableId table,
                                                 client::PositionDurability durability) {
    auto read = co_await client::read_source_positions(worker_.connection(), path_, table, durability,
                                                       worker_.deadline());
    if (!read.ok()) co_return retried(read.error());
    co_return read;
  }

  bool is_durable(const Fetched& fetched) const {
    return std::ranges::all_of(fetched.reached,
                               [&](const auto& one) { return one.second <= durable_[one.first].value; });
  }

  // Otherwise a power loss could give the offsets of ingested records to new ones, which would be skipped.
  Task<Status> make_durable() {
    const auto now = STROM_CO_TRY(co_await positions(described_.table, client::PositionDurability::kFsynced));
    for (size_t i = 0; i < durable_.size(); ++i) {
      if (i >= now.buckets.size() || now.buckets[i].loss_epoch != described_.buckets[i].loss_epoch)
        co_return make_error(ErrorCode::kNetwork, "partition {} may have lost records", i);
      durable_[i] = now.buckets[i].log_end;
    }
    co_return Status();
  }

  Worker& worker_;
  model::TablePath path_;
  client::TablePositions described_;
  std::vector<model::Offset> durable_;
  async::Instant next_poll_{};
  std::unique_ptr<client::LogScanner> scanner_;
};

class OwnTopics final : public TopicSource {
 public:
  OwnTopics(Worker& worker, std::string database) : worker_(worker), database_(std::move(database)) {}

  Task<Result<std::vector<std::string>>> list() override {
    client::Admin admin(worker_.connection());
    std::vector<std::string> topics;
    const auto tables = co_await admin.list_tables(database_, worker_.deadline());
    if (tables.code() == ErrorCode::kDatabaseNotExist) co_return topics;
    if (!tables.ok()) co_return tables.error();
    std::map<std::string, std::string> earlier = std::exchange(topic_of_, {});
    for (const std::string& name : *tables) {
      if (!earlier.contains(name)) {
        const auto table = co_await admin.table({database_, name}, worker_.deadline());
        if (!table.ok() && table.code() != ErrorCode::kTableNotExist) co_return table.error();
        if (!table.ok() || !table->is_topic()) continue;
        earlier[name] = table->options.topic.name;
      }
      topics.push_back(topic_of_[name] = earlier[name]);
    }
    co_return topics;
  }

  std::unique_ptr<TopicReader> reader(const std::string& topic) override {
    return std::make_unique<OwnTopicReader>(worker_,
                                            model::TablePath{database_, model::topic_table_name(topic)});
  }

 private:
  Worker& worker_;
  std::string database_;
  std::map<std::string, std::string> topic_of_;  // by table
};

}  // namespace

Task<Status> scan_to_end(Worker& worker, client::LogScanner& scanner,
                         std::function<Status(const client::LogRows&)> take) {
  const Status taken = co_await take_batches(worker, scanner, std::move(take));
  co_await scanner.close();
  co_return taken.ok() ? taken : retried(taken.error());
}

Result<std::unique_ptr<TopicSource>> open_own_topics(Worker& worker) {
  const std::string& database = worker.options().get(option::kKafkaDatabase);
  if (worker.pipeline().database == database)
    return make_error(ErrorCode::kInvalidConfig,
                      "database {} holds the topics themselves; give another --database", database);
  return {std::make_unique<OwnTopics>(worker, database)};
}

}  // namespace strom::ingest::topic
