// Outcome: what happened in a run, or in several: the first broken promise, and counts that show that a test
// tested something.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace strom::sim {

struct Outcome {
  std::string violation;  // empty when every promise was kept
  uint64_t trace_hash = 0;
  size_t batches = 0;
  size_t puts = 0;
  size_t restarts = 0;
  size_t resends = 0;
  size_t renewals = 0;
  size_t woken = 0;
  size_t changes = 0;
  size_t refusals = 0;   // of writes, for a disk that is nearly full
  size_t failures = 0;   // of data directories
  size_t elections = 0;  // in a cluster: leader epochs of its buckets
  size_t standbys = 0;   // replicas that were seen with a standby KV store
  size_t remote_segments = 0;
  size_t store_faults = 0;  // requests to the object store that failed or were late

  void add(const Outcome& other) {
    batches += other.batches;
    puts += other.puts;
    restarts += other.restarts;
    resends += other.resends;
    renewals += other.renewals;
    woken += other.woken;
    changes += other.changes;
    refusals += other.refusals;
    failures += other.failures;
    elections += other.elections;
    standbys += other.standbys;
    remote_segments += other.remote_segments;
    store_faults += other.store_faults;
  }
};

}  // namespace strom::sim
