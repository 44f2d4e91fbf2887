// Debezium writes a key change as a deletion and a creation, which may be in different partitions. The
// creation omits large values that did not change, so it needs the deleted row. Pure; one thread.
#pragma once

#include <list>
#include <set>

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

// Returns the same text for both events of a key change, or nothing if they cannot be matched.
std::optional<std::string> key_change_id(const std::string& topic, const DebeziumEvent& event);

// The rows that the latest key changes of all topics have deleted.
class OldRows {
 public:
  // The newest row is kept even if it exceeds `max_bytes`.
  explicit OldRows(size_t max_bytes) : max_bytes_(max_bytes) {}

  // `row` is absent if it is not known.
  void put(const std::string& id, std::optional<OldRow> row, std::optional<int64_t> lsn = std::nullopt);
  // Returns null if that deletion was not seen, or is forgotten.
  const std::optional<OldRow>* find(const std::string& id) const;
  void erase(const std::string& id);

  // Records that a deletion has no entry. If Debezium repeats it, put() may be given another row.
  void note_forgotten(std::optional<int64_t> lsn) { forgotten_lsn_ = std::max(forgotten_lsn_, lsn); }
  bool may_have_forgotten(int64_t lsn) const { return lsn <= forgotten_lsn_; }

 private:
  struct Entry {
    std::string id;
    std::optional<OldRow> row;
    size_t bytes = 0;
    std::optional<int64_t> lsn;
  };
  std::optional<int64_t> forgotten_lsn_;
  size_t max_bytes_;
  size_t bytes_ = 0;
  std::list<Entry> entries_;  // oldest first
  std::map<std::string, std::list<Entry>::iterator> by_id_;
};

// The records of the partitions in which a creation waits for its deletion.
class HeldRecords {
 public:
  bool empty() const { return held_.empty(); }
  size_t size() const { return size_; }
  bool holds(int32_t partition) const { return held_.contains(partition); }

  // Holds a partition, whose first kept record is then the creation. `order` compares it with other
  // creations.
  void hold(int32_t partition, int64_t order) { held_[partition].order = order; }
  void keep(Message message);
  const Message& oldest() const;
  // Returns all records, starting with oldest(), and holds nothing any more.
  std::vector<Message> release();

  // Removes the fetched records of held partitions once kFetchBytes are kept.
  void drop_excess(std::vector<Message>& fetched);
  // Whether a partition that is no longer held had records removed.
  bool must_fetch_again() const;
  // Takes Fetched::reached, and returns the offsets that hold now. Those of held partitions come later.
  PartitionOffsets reach(PartitionOffsets reached);

 private:
  struct Partition {
    int64_t order = 0;
    std::vector<Message> messages;
  };
  std::map<int32_t, Partition> held_;
  size_t size_ = 0;
  size_t bytes_ = 0;
  std::set<int32_t> incomplete_;
  PartitionOffsets reached_;
};

}  // namespace strom::ingest::topic
