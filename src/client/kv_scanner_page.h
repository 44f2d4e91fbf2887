// A bucket that a KvScanner reads, and what a server gives of it. Internal to kv_scanner*.cc.
#pragma once

#include "client/kv_scanner.h"

namespace strom::client {

struct KvScanner::Bucket {
  model::PhysicalTablePath path;
  std::shared_ptr<const std::string> partition;  // for the rows
  model::BucketId id;
};

struct KvScanner::Page {
  model::TableBucket bucket;
  Slice records;  // a value batch, or empty
  bool more = false;
  // Of the session that has more.
  Channel channel = nullptr;
  std::string scanner = {};
  int32_t next_call = 1;
  std::optional<model::Offset> log_offset = std::nullopt;  // of the first page
};

}  // namespace strom::client
