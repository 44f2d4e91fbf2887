// Checker: has `strom-lake check-schema` parse and compare schemas, so that no user's schema is parsed in the
// server. Lives on: the registry's loop. Format: docs/formats/schema-registry.md.
#pragma once

#include <map>

#include "http/schemas/slots.h"
#include "serve/host.h"

namespace strom::http::schemas {

class Checker {
 public:
  // Both outlive it.
  Checker(const serve::Host& host, async::EventLoop& loop)
      : host_(host), loop_(loop), children_(loop, kMaxChildren) {}

  // Returns the child's output, which depends only on `input`.
  async::Task<Result<std::string>> run(std::string input, async::Deadline deadline);

 private:
  static constexpr size_t kMaxChildren = 2;

  async::Task<Result<std::string>> run_child(std::string input, async::Deadline deadline);

  const serve::Host& host_;
  async::EventLoop& loop_;
  Slots children_;
  // By the hash of the input. Every producer that starts registers the same schema again.
  std::map<std::string, std::string> outputs_;
  size_t output_bytes_ = 0;
};

}  // namespace strom::http::schemas
