// Hedge: repeats a slow request on a new connection after 2 s, and again after 4 s and 8 s more, while the
// first attempt keeps running. It lives on the loop of the request, until the request has an outcome.
#pragma once

#include <atomic>

#include "async/event_loop.h"
#include "objectstore/transport.h"

namespace strom::objectstore {

class Hedge {
 public:
  // `active` counts the requests of one client that are being repeated. `done` gets only responses that need
  // no retry. The references outlive it.
  Hedge(async::EventLoop& loop, Transport& transport, std::atomic<size_t>& active, const Request& request,
        Transport::Done<Response> done);
  Hedge(const Hedge&) = delete;
  Hedge& operator=(const Hedge&) = delete;
  ~Hedge();

  bool was_sent() const { return repetitions_ > 0; }

 private:
  void repeat_after(async::Duration pause);
  void repeat();

  async::EventLoop& loop_;
  Transport& transport_;
  std::atomic<size_t>& active_;
  const Request& request_;
  const Transport::Done<Response> done_;
  async::TimerId timer_ = async::kNoTimer;
  Transport::Cancel cancel_;
  int repetitions_ = 0;
};

}  // namespace strom::objectstore
