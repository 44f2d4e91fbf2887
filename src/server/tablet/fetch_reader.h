// FetchReader: reads what a fetch asks for, from the shards that own its buckets, within the memory that
// there is for the answer. Lives on: the connection's shard.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "rpc/context.h"
#include "rpc/messages/fetch_log.h"
#include "server/core/context.h"
#include "server/tablet/fetch_filter.h"
#include "server/tablet/reader_layout.h"

namespace strom::server {

// Reads for another protocol than Fluss's, in place of Replica::fetch(), on the bucket's shard.
using ReadBucket = async::Task<Result<replica::FetchAnswer>> (*)(TabletShard& shard,
                                                                 std::shared_ptr<replica::Replica> replica,
                                                                 replica::FetchSpec spec);

// One bucket of a fetch.
struct FetchPart {
  // Where this look begins.
  model::Offset position() const { return count_from.value_or(from); }

  size_t table = 0;  // index in the request
  size_t bucket = 0;
  model::TableBucket key;
  model::Offset from;  // or kFetchFromEarliest
  size_t max_bytes = 0;
  bool project = false;
  std::shared_ptr<const std::vector<int32_t>> projection;
  FetchFilters::Filter filter;
  std::optional<replica::Follower> follower = std::nullopt;  // who asks for a copy; nothing: a client reads
  bool read_through = false;                                 // requested by the client
  size_t turn = 0;  // its place in the order in which the buckets are served
  std::optional<int32_t> routing_bucket_count = std::nullopt;
  FetchOrigin origin = {};
  bool accepts_file_ranges = false;  // see rpc::RequestContext
  ReadBucket read = nullptr;
  std::shared_ptr<const replica::RackReader> rack_reader = nullptr;
  std::shared_ptr<replica::Subscription> subscription = nullptr;  // of a fetch session; the read arms it
  std::optional<model::LeaderEpoch> leader_epoch = std::nullopt;  // as the request has it
  bool reads_kept = false;                                        // likewise
  // Set by a FetchTally: the look only counts the bytes from here on, and adds them to those before.
  std::optional<model::Offset> count_from = std::nullopt;
  size_t counted = 0;
};

struct FetchPartAnswer {
  size_t bytes() const { return answer.records ? answer.records->size() : 0; }
  // What a read would return now.
  size_t available() const { return counted + bytes(); }

  FetchPart part;
  rpc::FetchLogResponse::Bucket answer;
  model::Offset next;        // where the part waits for more: of a follower, the end of the leader's log
  bool can_wait = true;      // no error, or one that another fetch may not have
  bool held_back = false;    // there are more records than the bucket's limit lets through
  bool answer_full = false;  // there are more than the limit of the whole answer lets through
  bool unread = false;       // the filter left out all that was looked at, and there is more
  std::optional<model::Offset> last_left_out;                  // see replica::FetchAnswer
  size_t too_large = 0;                                        // likewise
  int64_t rows = 0;                                            // the offsets that a client's records span
  std::optional<model::ServerId> read_replica = std::nullopt;  // see replica::FetchAnswer
  bool is_settled = true;                                      // see replica::CopyAnswer
  size_t counted = 0;                                          // bytes that are there, but not in the answer
  model::Offset read_end{0};                                   // after what is available
  // The replica's own, whereas a Fluss client is told the last stable offset as the high watermark.
  model::Offset high_watermark{0};
  model::Offset last_stable{0};
  std::vector<replica::AbortedStart> aborted = {};
};
using FetchPartAnswers = std::vector<FetchPartAnswer>;

struct FetchLimits;
class FetchTally;

class FetchReader {
 public:
  explicit FetchReader(Services& services, ReadBucket read = nullptr) : services_(services), read_(read) {}

  // Reads as much as there is memory for, and waits when that is not enough for a batch. The buckets have
  // their turn from the `first` on; those of shards that stop are missing. If the fetch `may_wait`, the
  // buckets are watched from then on, and a client's idle ones are not read. A session passes
  // its `subscriptions` instead, one for each bucket in the order of the request. A `tally` that is counting
  // makes it count instead of read.
  async::Task<Result<FetchPartAnswers>> read(
      const rpc::RequestContext& context, const rpc::FetchLogRequest& request,
      const std::vector<FetchFilters::Filter>& filters, size_t first, bool may_wait,
      std::shared_ptr<const replica::RackReader> rack_reader = nullptr,
      std::span<const std::shared_ptr<replica::Subscription>> subscriptions = {},
      const FetchTally* tally = nullptr);

  // Some readers know that they have reached an offset only by a batch that does: `to_arrow` of the Python
  // client would wait for ever. So a log's last batch comes with the answer, whether it can match or not.
  async::Task<Status> add_last_batches(const rpc::RequestContext& context, FetchPartAnswers& answers,
                                       size_t max_bytes);

 private:
  async::Task<FetchPartAnswers> read_on_owners(const rpc::RequestContext& context,
                                               std::vector<FetchPart> parts, FetchLimits limits);
  async::Task<Result<rpc::Payload>> read_last_batch(const rpc::RequestContext& context,
                                                    const FetchPartAnswer& part, size_t bytes,
                                                    size_t max_bytes);

  Services& services_;
  const ReadBucket read_;
};

}  // namespace strom::server
