// MirrorState: what a replica does for a table that is or was a mirror's target. A topic must reach its
// source's start offset, and keep what the source has. Lives on: the bucket's shard. Format:
// docs/formats/mirrored-topics.md.
#pragma once

#include "remote/tiered_log.h"

namespace strom::replica {

class Replica;

class MirrorState {
 public:
  explicit MirrorState(Replica& owner) : replica_(owner) { read_table(); }

  // The model::mirror_number() of the only pipeline that may write to the bucket, or 0 if clients may.
  uint64_t number() const { return number_; }
  // Whether the mirror may have left offsets without records, at or after `from`.
  bool has_holes(model::Offset from) const;

  // The rest is for the replica, which calls read_table() after each change of its table.
  void read_table();
  // Begins to append an empty batch up to the start offset, if that is due.
  void review_start_offset();
  bool is_filling() const { return is_filling_; }
  // Makes retention keep what the source has or had, and may reset `size_bound` to 0 for that.
  void apply_to(remote::Retention& retention, model::Offset& size_bound) const;

 private:
  async::Task<void> fill_start_offset();

  Replica& replica_;
  uint64_t number_ = 0;
  bool is_filling_ = false;
};

}  // namespace strom::replica
