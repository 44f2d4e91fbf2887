// Reads the cluster's own topics as tables, so a pipeline needs no Kafka listener and no login for one.
#include "client/admin.h"
#include "client/log_scanner.h"
#include "ingest/topic/history.h"
#include "ingest/topic/read_budget.h"
#include "model/topic.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

std::optional<Buffer> take_bytes(format::Value& value) {
  return value.is_null() ? std::nullopt : std::optional(std::move(value.get<Buffer>()));
}

std::vector<std::string> message_columns() { return {"key", "value", "timestamp"}; }

Buffer take_other_key(format::Value& headers) {
  if (headers.is_null()) return {};
  Buffer found;
  for (format::Value& header : headers.get<format::ArrayValue>().elements) {
    if (header.is_null()) continue;
    std::vector<format::Value>& parts = header.get<format::RowValue>().fields;
    const auto* name = parts[0].get_if<std::string>();
    if (name != nullptr && (*name == kKeyHeaders[0] || *name == kKeyHeaders[1]))
      found = take_bytes(parts[1]).value_or(Buffer());
  }
  return found;
}

Status add_messages(const client::LogRows& batch, std::vector<Message>& messages) {
  auto rows = batch.decode();
  if (!rows.ok()) return retried(rows.error());
  int64_t offset = batch.first_offset().value;
  for (format::RowValue& row : *rows) {
    const auto* time = row.fields[2].get_if<format::Timestamp>();
    messages.push_back({batch.bucket().bucket.value, offset++, time != nullptr ? time->millis : -1,
                        take_bytes(row.fields[0]), take_bytes(row.fields[1])});
    if (row.fields.size() > 3) messages.back().other_key = take_other_key(row.fields[3]);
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

Task<void> close_scanner(std::unique_ptr<client::LogScanner> scanner) { co_await scanner->close(); }

class OwnTopicReader final : public TopicReader {
 public:
  OwnTopicReader(Worker& worker, ReadBudget& budget, model::TablePath path)
      : worker_(worker),
        budget_(budget),
        path_(std::move(path)),
        inbox_(budget, [this] { stop_fetching(); }) {}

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
    durable_.assign(partitions.size(), model::Offset(0));
    closing_.emplace(worker_.loop());
    inbox_.open(partitions);
    co_return Status();
  }

  Task<Result<Fetched>> poll() override {
    if (inbox_.begin_poll(worker_.loop().now())) STROM_CO_TRY(co_await start_fetching());
    if (!inbox_.empty()) {
      co_await worker_.pause(kBusyPause);
    } else if (scanner_ == nullptr) {
      co_await worker_.pause(kPollWait / 4);
    } else {
      const bool has_backlog = STROM_CO_TRY(co_await receive());
      if (inbox_.turn_is_over(worker_.loop().now(), !has_backlog)) {
        inbox_.end_turn(!has_backlog);
      } else if (has_backlog && !inbox_.has_turn()) {
        inbox_.await_turn();
      }
      budget_.enforce();
    }
    co_return inbox_.take(worker_.loop().now());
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
    inbox_.close();
    if (closing_) co_await closing_->stop();
    closing_.reset();
  }

 private:
  static constexpr Millis kFsyncInterval{50};

  Task<Status> start_fetching() {
    const std::vector<int64_t>& offsets = inbox_.next_offsets();
    const size_t bytes = inbox_.has_turn() ? budget_.prefetch_bytes() / 2 : budget_.share_bytes();
    client::ScanOptions options{
        .columns = message_columns(),
        .follow = true,
        .request_bytes = static_cast<int32_t>(bytes),
        .bucket_bytes = static_cast<int32_t>(std::max<size_t>(bytes / offsets.size(), 64 << 10)),
        .patience = std::chrono::seconds(30)};
    if (reads_key_headers(worker_)) options.columns.emplace_back("headers");
    for (size_t i = 0; i < offsets.size(); ++i) {
      const model::BucketId bucket = options.buckets.emplace_back(static_cast<int32_t>(i));
      options.resume[{described_.table, std::nullopt, bucket}] = model::Offset(offsets[i]);
    }
    auto scanner = co_await client::LogScanner::open(worker_.connection(), path_, std::move(options),
                                                     worker_.deadline());
    if (!scanner.ok()) co_return retried(scanner.error());
    scanner_ = *std::move(scanner);
    if (scanner_->table().table_id != described_.table)
      co_return make_error(ErrorCode::kNetwork, "the topic was recreated");
    co_return Status();
  }

  void stop_fetching() {
    if (scanner_ != nullptr) closing_->spawn(close_scanner(std::move(scanner_)));
  }

  // Fills the empty inbox, and returns whether the topic has much more.
  Task<Result<bool>> receive() {
    if (worker_.loop().now() < next_poll_) co_await worker_.pause(next_poll_ - worker_.loop().now());
    const auto batches = co_await scanner_->poll(async::Deadline::after(worker_.loop(), kPollWait));
    if (!batches.ok()) co_return retried(batches.error());
    PartitionOffsets reached;
    for (const auto& [bucket, offset] : scanner_->positions()) reached[bucket.bucket.value] = offset.value;
    size_t bytes = 0;
    for (const client::LogRows& batch : *batches) bytes += batch.batch().size();
    if (bytes > 0 && !is_durable(reached)) {
      if (bytes < kFetchBytes / 4) next_poll_ = worker_.loop().now() + kFsyncInterval;
      STROM_CO_TRY(co_await make_durable());
      if (!is_durable(reached)) co_return make_error(ErrorCode::kNetwork, "the topic was truncated");
    }
    std::vector<Message> messages;
    for (const client::LogRows& batch : *batches) STROM_CO_TRY(add_messages(batch, messages));
    for (Message& message : messages) inbox_.add(std::move(message));
    size_t left = 0;
    for (const auto& [partition, offset] : reached) {
      inbox_.reach(partition, offset);
      left += static_cast<size_t>(std::max<int64_t>(durable_[partition].value - offset, 0));
    }
    if (messages.empty()) co_return left > 0 && inbox_.has_turn();
    co_return left > budget_.prefetch_bytes() / 4 / (kRecordOverhead + bytes / messages.size());
  }

  Task<Result<client::TablePositions>> positions(model::TableId table,
                                                 client::PositionDurability durability) {
    auto read = co_await client::read_source_positions(worker_.connection(), path_, table, durability,
                                                       worker_.deadline());
    if (!read.ok()) co_return retried(read.error());
    co_return read;
  }

  bool is_durable(const PartitionOffsets& reached) const {
    return std::ranges::all_of(reached,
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
  ReadBudget& budget_;
  model::TablePath path_;
  client::TablePositions described_;
  std::vector<model::Offset> durable_;
  async::Instant next_poll_{};
  std::unique_ptr<client::LogScanner> scanner_;
  std::optional<async::TaskScope> closing_;  // for earlier scanners
  Inbox inbox_;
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
    return std::make_unique<OwnTopicReader>(worker_, budget_,
                                            model::TablePath{database_, model::topic_table_name(topic)});
  }

 private:
  Worker& worker_;
  ReadBudget budget_{memory_budget(worker_)};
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
