// Counters of client traffic, per table and per bucket. They are plain integers that only their shard
// touches, so counting takes no lock and shares no cache line; the server copies them for metrics and status
// requests. Lives on: one shard. Upstream counterparts: TableMetricGroup, BucketMetricGroup.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <memory>
#include <numeric>
#include <unordered_map>

#include "async/event_loop.h"
#include "model/ids.h"

namespace strom::replica {

// counts[i] is for latencies up to bound_us(i): 16 us, 32 us, ..., 16.8 s. The last one is for all above.
struct LatencyHistogram {
  static constexpr size_t kBounds = 21;
  static constexpr int64_t kFirstBoundUs = 16;
  static constexpr int64_t bound_us(size_t index) { return kFirstBoundUs << index; }

  void observe(async::Duration latency) {
    const auto steps =
        static_cast<uint64_t>(std::max<int64_t>(latency.count() - 1, 0)) / (kFirstBoundUs * 1000);
    ++counts[std::min(static_cast<size_t>(std::bit_width(steps)), kBounds)];
    sum_ns += latency.count();
  }
  int64_t count() const { return std::accumulate(counts.begin(), counts.end(), int64_t{0}); }
  void add(const LatencyHistogram& other) {
    for (size_t i = 0; i < counts.size(); ++i) counts[i] += other.counts[i];
    sum_ns += other.sum_ns;
  }

  std::array<int64_t, kBounds + 1> counts{};
  int64_t sum_ns = 0;
};

struct WriteTraffic {
  void add(const WriteTraffic& other) {
    bytes += other.bytes;
    rows += other.rows;
    failures += other.failures;
    latency.add(other.latency);
  }

  int64_t bytes = 0;
  int64_t rows = 0;
  int64_t failures = 0;
  LatencyHistogram latency;  // of successful writes, with the wait for the ISR
};

// Lookups by a secondary index, counted per bucket and page.
struct IndexTraffic {
  void add(const IndexTraffic& other) {
    lookups += other.lookups;
    scans += other.scans;
    entries_read += other.entries_read;
    rows_read += other.rows_read;
  }

  int64_t lookups = 0;
  int64_t scans = 0;  // lookups that did not use the index
  int64_t entries_read = 0;
  int64_t rows_read = 0;
};

struct Traffic {
  void add(const Traffic& other) {
    writes.add(other.writes);
    bytes_out += other.bytes_out;
    rows_out += other.rows_out;
    misrouted_keys += other.misrouted_keys;
    misrouted_lookups += other.misrouted_lookups;
    fetches.add(other.fetches);
    lookups.add(other.lookups);
    indexes.add(other.indexes);
  }

  WriteTraffic writes;
  int64_t bytes_out = 0;
  int64_t rows_out = 0;
  int64_t misrouted_keys = 0;  // upserts and deletes of keys that belong in another bucket
  LatencyHistogram fetches;    // of reads that found records
  LatencyHistogram lookups;
  IndexTraffic indexes;
  int64_t misrouted_lookups = 0;  // keys and prefixes that were looked up in another bucket than their own
};

// Counts one write for its bucket and its table. It has failed unless succeed() is called.
class WriteTimer {
 public:
  // All outlive it.
  WriteTimer(const async::EventLoop& loop, WriteTraffic& bucket, WriteTraffic& table, size_t bytes)
      : loop_(loop), counters_{&bucket, &table}, bytes_(static_cast<int64_t>(bytes)), start_(loop.now()) {}
  WriteTimer(const WriteTimer&) = delete;
  WriteTimer& operator=(const WriteTimer&) = delete;
  ~WriteTimer() {
    if (succeeded_) return;
    for (WriteTraffic* traffic : counters_) ++traffic->failures;
  }

  void succeed(int64_t rows) {
    succeeded_ = true;
    const async::Duration latency = loop_.now() - start_;
    for (WriteTraffic* traffic : counters_) {
      traffic->bytes += bytes_;
      traffic->rows += rows;
      traffic->latency.observe(latency);
    }
  }

 private:
  const async::EventLoop& loop_;
  const std::array<WriteTraffic*, 2> counters_;
  const int64_t bytes_;
  const async::Instant start_;
  bool succeeded_ = false;
};

// A shard's counters by table. They outlast the replicas, so that a sum over shards never decreases.
class TrafficLedger {
 public:
  using Tables = std::unordered_map<model::TableId, std::shared_ptr<Traffic>>;

  const std::shared_ptr<Traffic>& of(model::TableId table) {
    auto& traffic = tables_[table];
    if (traffic == nullptr) traffic = std::make_shared<Traffic>();
    return traffic;
  }
  const Tables& tables() const { return tables_; }
  // Includes retired tables.
  Traffic total() const {
    Traffic sum = retired_;
    for (const auto& [table, traffic] : tables_) sum.add(*traffic);
    return sum;
  }
  // Forgets the tables for which `is_dropped(TableId)` holds and that have no replica left.
  template <class Predicate>
  void retire(Predicate is_dropped) {
    std::erase_if(tables_, [&](const auto& entry) {
      if (entry.second.use_count() > 1 || !is_dropped(entry.first)) return false;
      retired_.add(*entry.second);
      return true;
    });
  }

 private:
  Tables tables_;
  Traffic retired_;
};

}  // namespace strom::replica
