// Encodes the requests of messages.h. All strings are base64, so nothing needs escaping.
#include <iterator>

#include "auth/crypto.h"
#include "metastore/etcd/messages.h"

namespace strom::metastore::etcd {

namespace {

std::string range_fields(const KeyRange& range) {
  if (range.end.empty()) return fmt::format(R"("key":"{}")", auth::to_base64(range.key));
  return fmt::format(R"("key":"{}","range_end":"{}")", auth::to_base64(range.key),
                     auth::to_base64(range.end));
}

std::string element_of(const Guard& guard) {
  const std::string range = range_fields(guard.range);
  if (guard.kind == Guard::Kind::kModifiedAt)
    return fmt::format(R"({{{},"target":"MOD","mod_revision":"{}"}})", range, guard.revision);
  return fmt::format(R"({{{},"target":"CREATE",{}"create_revision":"{}"}})", range,
                     guard.kind == Guard::Kind::kCreatedBefore ? R"("result":"LESS",)" : "", guard.revision);
}

std::string element_of(const Write& write) {
  const std::string key = auth::to_base64(write.key);
  if (!write.value) return fmt::format(R"({{"request_delete_range":{{"key":"{}"}}}})", key);
  return fmt::format(R"({{"request_put":{{"key":"{}","value":"{}"{}}}}})", key, auth::to_base64(*write.value),
                     write.lease == 0 ? "" : fmt::format(R"(,"lease":"{}")", write.lease));
}

std::string element_of(const Read& read) { return fmt::format(R"({{"request_range":{}}})", encode(read)); }

template <class T>
void append_elements(std::string& json, const std::vector<T>& items) {
  for (const T& item : items) {
    if (json.back() != '[') json += ',';
    json += element_of(item);
  }
}

}  // namespace

std::string encode(const Read& read) {
  return fmt::format("{{{}{}{}}}", range_fields(read.range), read.keys_only ? R"(,"keys_only":true)" : "",
                     read.limit == 0 ? "" : fmt::format(R"(,"limit":"{}")", read.limit));
}

Result<std::string> encode(const Transaction& transaction) {
  const size_t operations =
      std::max(transaction.guards.size(), transaction.writes.size() + transaction.reads.size());
  if (operations > kMaxOperations) {
    return make_error(ErrorCode::kRecordTooLarge,
                      "a transaction of {} operations exceeds the etcd limit of {}", operations,
                      kMaxOperations);
  }
  std::string json = R"({"compare":[)";
  append_elements(json, transaction.guards);
  json += R"(],"success":[)";
  append_elements(json, transaction.writes);
  append_elements(json, transaction.reads);
  json += R"(],"failure":[)";
  append_elements(json, transaction.reads_on_failure);
  json += "]}";
  // etcd's limit applies to the binary form, which is smaller.
  if (json.size() <= kMaxRequestBytes) return json;
  return make_error(ErrorCode::kRecordTooLarge, "a transaction of {} bytes exceeds the etcd limit of {}",
                    json.size(), kMaxRequestBytes);
}

std::string encode_watch(const KeyRange& range, int64_t start_revision) {
  return fmt::format(R"({{"create_request":{{{},"start_revision":"{}"}}}})", range_fields(range),
                     start_revision);
}

}  // namespace strom::metastore::etcd
