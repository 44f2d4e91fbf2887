// BucketLink: the requests that a refill sends to the current leader of one bucket. None is retried. Lives
// on: the home shard. Rationale: docs/decisions/0121-refills.md. Fluss has no counterpart.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "format/kv_batch.h"
#include "rpc/proto/table_offsets.pb.h"
#include "server/coordinator/drop_preparation.h"

namespace strom::server {

// All references outlive the links.
struct RefillSite {
  coordinator::Coordinator& coordinator;
  ServerChannels channels;
  async::TaskScope& scope;
};

class BucketLink {
 public:
  // What the bucket has of the source kRefillSource, at its high watermark.
  struct Stored {
    model::SourcePosition position;
    model::LeaderEpoch loss_epoch;
    model::Offset end;
    model::Offset known_from;
    model::LeaderEpoch leader_epoch;
    std::vector<model::ServerId> isr;
  };

  // `goes_on` is asked before each request, and its error is the request's.
  BucketLink(const RefillSite& site, model::TableBucket name, std::function<Status()> goes_on)
      : site_(site), name_(name), goes_on_(std::move(goes_on)) {}

  const model::TableBucket& name() const { return name_; }
  async::EventLoop& loop() const { return site_.scope.loop(); }

  async::Task<Result<proto::PbBucketOffsetRange>> range() const;
  async::Task<Result<Stored>> stored() const;
  // Makes every in-sync replica fsync its log up to that end.
  async::Task<Status> fsync(Stored stored) const;
  // Returns at least the whole batch that has the offset, from any tier. The last batch may be cut off.
  async::Task<Result<Slice>> fetch(model::Offset from, int32_t max_bytes) const;
  // Both fail unless the bucket is at the position `follows`. put() returns the log's end after the batch.
  async::Task<Status> append(Buffer batch, model::SourcePosition follows,
                             model::LeaderEpoch loss_epoch) const;
  async::Task<Result<model::Offset>> put(Buffer batch, model::SourcePosition follows,
                                         model::LeaderEpoch loss_epoch) const;

 private:
  friend class KeyedScan;
  struct Route {
    model::ServerId leader;
    int32_t bucket_count;
  };

  Result<Route> route() const;
  async::Deadline deadline() const;

  const RefillSite& site_;
  const model::TableBucket name_;
  const std::function<Status()> goes_on_;
};

// The rows of a bucket at one moment, in the order of their encoded keys.
class KeyedScan {
 public:
  // Without a bucket, it has no rows. The link outlives it.
  explicit KeyedScan(const BucketLink* bucket) : bucket_(bucket), has_more_(bucket != nullptr) {}

  bool needs_page() const { return at_ == records_.size() && has_more_; }
  async::Task<Status> read_page();
  // Frees the leader's scanner after an error.
  async::Task<void> close();

  // These require that no page is needed.
  bool has_ended() const { return at_ == records_.size(); }
  ByteView key() const { return records_[at_]; }
  ByteView value() const { return records_[at_ + 1]; }  // as format::KvValue encodes it
  void advance() { at_ += 2; }

 private:
  const BucketLink* bucket_;
  bool has_more_;
  model::ServerId server_ = model::kNoServer;
  std::string scanner_;
  int32_t calls_ = 0;
  std::string page_;
  std::vector<ByteView> records_;
  size_t at_ = 0;
};

}  // namespace strom::server
