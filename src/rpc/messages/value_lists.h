// ValueListWriter: encodes the rows of a bucket of a PREFIX_LOOKUP response as they are read, with one copy
// of each. The bytes are those that protobuf writes. One thread at a time. Format: rpc/proto/kv.proto.
#pragma once

#include <vector>

#include "base/chunk_writer.h"
#include "rpc/payload.h"

namespace strom::rpc {

class ValueListWriter {
 public:
  // Starts the list of the next prefix.
  void begin_list();
  // Adds a value to that list.
  void add(ByteView value);
  // Returns PrefixLookupResponse::Bucket::encoded_lists.
  Payload finish() &&;

 private:
  // The start of a list's header that did not fit the room left for it.
  struct Insertion {
    size_t position;  // in `out_`
    Slice bytes;
  };
  void end_list();

  ChunkWriter out_;
  uint8_t* header_ = nullptr;  // of the open list
  size_t values_start_ = 0;    // its position in `out_`
  std::vector<Insertion> insertions_;
};

}  // namespace strom::rpc
