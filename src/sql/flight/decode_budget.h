// DecodeBudget: limits the memory into which Arrow decompresses the messages of a Flight client. Lives on:
// the stack of the call's thread, around each read.
#pragma once

#include <cstdint>

namespace strom::sql {

class DecodeBudget {
 public:
  // Call it before the server starts, because Arrow opens an upload before it calls the handler.
  static void enable();

  explicit DecodeBudget(int64_t bytes);
  DecodeBudget(const DecodeBudget&) = delete;
  ~DecodeBudget();

  // Whether an allocation was refused.
  bool exceeded() const { return remaining_ < 0; }

 private:
  int64_t remaining_;
};

}  // namespace strom::sql
