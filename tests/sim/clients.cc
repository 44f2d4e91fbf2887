#include "tests/sim/clients.h"

#include <numeric>

namespace strom::sim {

using model::TableBucket;
using namespace std::chrono_literals;

std::vector<TableBucket> Clients::start(Inspector& inspector, bool schema_changes) {
  const auto plain = inspector.create({"sim", "plain"}, static_cast<int32_t>(world_.random(1, 4)));
  const auto parted =
      inspector.create({"sim", "parted"}, static_cast<int32_t>(world_.random(1, 2)), {"p1", "p2"});
  const auto keyed = inspector.create_keyed({"sim", "keyed"}, static_cast<int32_t>(world_.random(1, 3)));
  if (!history_.ok()) return {};
  std::vector<TableBucket> logs = plain;
  logs.insert(logs.end(), parted.begin(), parted.end());
  const int writers = static_cast<int>(world_.random(1, 3));
  for (int i = 0; i < writers; ++i)
    writers_.push_back(std::make_unique<Writer>(world_, history_, i, logs, cluster_));
  for (const auto& buckets : {logs, plain, std::vector{logs.back()}, keyed}) {
    const int number = static_cast<int>(readers_.size());
    readers_.push_back(std::make_unique<Reader>(world_, history_, number, buckets, cluster_));
  }
  std::vector<int32_t> rows(KeyedTable::kRows);
  std::iota(rows.begin(), rows.end(), 0);
  const auto half = rows.begin() + KeyedTable::kRows / 2;
  for (const auto& part : {std::vector(rows.begin(), half), std::vector(half, rows.end())})
    keepers_.push_back(std::make_unique<Keeper>(world_, history_, part, keyed, cluster_));
  if (schema_changes) schema_changes_ = std::make_unique<SchemaChanges>(world_, history_, cluster_);

  for (auto& writer : writers_) writer->start();
  for (auto& keeper : keepers_) keeper->start();
  for (auto& reader : readers_) reader->start();
  if (schema_changes_) schema_changes_->start();
  logs.insert(logs.end(), keyed.begin(), keyed.end());
  return logs;
}

void Clients::add_reader(const std::vector<TableBucket>& buckets) {
  const int number = static_cast<int>(readers_.size());
  readers_.emplace_back(std::make_unique<Reader>(world_, history_, number, buckets, cluster_))->start();
}

Writer& Clients::add_log(const std::vector<TableBucket>& buckets) {
  add_reader(buckets);
  const int number = static_cast<int>(writers_.size());
  writers_.emplace_back(std::make_unique<Writer>(world_, history_, number, buckets, cluster_))->start();
  return *writers_.back();
}

void Clients::add_keyed(const std::vector<TableBucket>& buckets) {
  add_reader(buckets);
  std::vector<int32_t> rows(KeyedTable::kRows);
  std::iota(rows.begin(), rows.end(), 0);
  keepers_.emplace_back(std::make_unique<Keeper>(world_, history_, rows, buckets, cluster_))->start();
}

void Clients::expect_older_rows() {
  for (auto& keeper : keepers_) keeper->expect_older_rows();
}

void Clients::finish() {
  for (auto& writer : writers_) writer->finish();
  for (auto& keeper : keepers_) keeper->finish();
  if (schema_changes_) schema_changes_->finish();
  auto finished = [&] {
    const auto is_finished = [](const auto& client) { return client->finished(); };
    return !history_.ok() ||
           (std::ranges::all_of(writers_, is_finished) && std::ranges::all_of(keepers_, is_finished) &&
            (schema_changes_ == nullptr || schema_changes_->finished()));
  };
  if (!world_.run_until(finished, 60s))
    history_.violated("the writers do not get their batches acknowledged");
}

void Clients::check_readers(SimClient& client) {
  for (const auto& reader : readers_) {
    for (const auto& bucket : reader->buckets()) {
      auto end = sim::run(world_, client.loop(), client.latest_offset(bucket));
      // Leadership may be returning to the preferred replica.
      for (int retry = 0; retry < 10 && end.code() == ErrorCode::kNotLeaderOrFollower; ++retry) {
        world_.run_for(500ms);
        end = sim::run(world_, client.loop(), client.latest_offset(bucket));
      }
      if (!end.ok())
        return history_.violated("bucket {} has no latest offset: {}", bucket, end.error().message);
      while (history_.ok() && reader->position(bucket) < *end) {
        const model::Offset before = reader->position(bucket);
        // Other leaders have their turn first, and some reads are of one batch only.
        const auto goes_on = [&] { return reader->position(bucket) > before || !history_.ok(); };
        if (!world_.run_until(goes_on, 30s))
          history_.violated("bucket {}: a reader stays at {}, the end is {}", bucket, before, *end);
      }
    }
  }
}

void Clients::stop() {
  for (auto& writer : writers_) writer->stop();
  for (auto& keeper : keepers_) keeper->stop();
  for (auto& reader : readers_) reader->stop();
  if (schema_changes_) schema_changes_->stop();
}

std::vector<std::string> Clients::machines() const {
  std::vector<std::string> names;
  for (const auto& writer : writers_) names.push_back(writer->machine());
  for (const auto& keeper : keepers_) names.push_back(keeper->machine());
  for (const auto& reader : readers_) names.push_back(reader->machine());
  if (schema_changes_) names.push_back(schema_changes_->machine());
  return names;
}

void Clients::count(Outcome& outcome) const {
  for (const auto& writer : writers_) {
    outcome.resends += writer->resends();
    outcome.renewals += writer->renewals();
    outcome.refusals += writer->refusals();
  }
  for (const auto& keeper : keepers_) outcome.puts += keeper->puts();
  for (const auto& reader : readers_) outcome.woken += reader->woken();
  if (schema_changes_) outcome.changes = schema_changes_->changes();
}

}  // namespace strom::sim
