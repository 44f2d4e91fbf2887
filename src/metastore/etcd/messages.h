// The requests and responses of etcd's JSON gateway that Strom uses. Pure; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "metastore/store_status.h"

namespace strom::metastore::etcd {

// With these limits, etcd takes every transaction that ZooKeeper takes.
inline constexpr size_t kMaxOperations = 32768;
inline constexpr size_t kMaxRequestBytes = 8388608;
inline constexpr std::string_view kOperationsFlag = "--max-txn-ops=32768";
inline constexpr std::string_view kRequestBytesFlag = "--max-request-bytes=8388608";

// The code of the error that says that etcd has reached its quota.
inline constexpr ErrorCode kFull = ErrorCode::kDiskWriteLocked;

struct KeyRange {
  std::string key;
  std::string end = {};  // exclusive; empty for `key` alone
};

struct Read {
  KeyRange range;
  bool keys_only = false;
  size_t limit = 0;  // 0 for none
};

// A condition on every key of a range. A missing key has the revisions 0.
struct Guard {
  enum class Kind : uint8_t { kModifiedAt, kCreatedAt, kCreatedBefore };
  KeyRange range;
  Kind kind = Kind::kModifiedAt;
  int64_t revision = 0;
};

struct Write {
  std::string key;
  std::optional<std::string> value = std::nullopt;  // absent to delete the key
  int64_t lease = 0;
};

// If all guards hold, the writes and `reads` run, and otherwise `reads_on_failure`.
struct Transaction {
  std::vector<Guard> guards;
  std::vector<Write> writes;
  std::vector<Read> reads;
  std::vector<Read> reads_on_failure;
};

struct KeyValue {
  std::string key;
  std::string value;
  int64_t created = 0;  // 0 in the event of a deletion
  int64_t modified = 0;
  int64_t lease = 0;
};
using KeyValues = std::vector<KeyValue>;

// Any response. The fields that it lacks keep their defaults, which the gateway omits too.
struct Response {
  int64_t revision = 0;
  uint64_t cluster = 0;
  uint64_t responder = 0;
  bool succeeded = false;
  std::vector<KeyValues> ranges;  // one per read of a transaction
  KeyValues keys;                 // of a single read, or the events of a watch
  int64_t lease = 0;
  int64_t ttl_seconds = 0;
  bool watch_created = false;
  bool watch_canceled = false;
  std::vector<StoreMember> members;
  uint64_t added_member = 0;
  std::vector<uint64_t> alarmed_members;
  // The responder's status.
  std::string version;
  uint64_t leader = 0;
  int64_t size_bytes = 0;
  int64_t used_bytes = 0;
  int64_t quota_bytes = 0;
  std::vector<std::string> alarms;
};

std::string encode(const Read& read);
// kRecordTooLarge if it exceeds the limits above.
Result<std::string> encode(const Transaction& transaction);
// A `start_revision` of 0 means the member's next revision.
std::string encode_watch(const KeyRange& range, int64_t start_revision);

// Decodes a body, or one line of a stream. An error that another member or a later attempt may not give is
// kNetwork. The others are kRecordTooLarge, kFull, kAuthenticate and kUnknownServerError.
Result<Response> decode_response(std::string_view text);

}  // namespace strom::metastore::etcd
