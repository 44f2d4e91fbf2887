// IsrWait: whether a tablet server has rejoined its ISRs since it started. An orchestrator that waits for
// this does not stop the next server too early. Lives on: the HTTP loop.
#pragma once

#include "http/session.h"
#include "rpc/proto/status.pb.h"

namespace strom::http {

// Returns whether the server's replica is outside the ISR and can join it. An offline replica cannot, nor can
// one without a leader.
bool is_catching_up(const proto::PbBucketStatus& bucket, model::ServerId server);

class IsrWait {
 public:
  IsrWait(model::ServerId server, async::Instant started);

  // Fails until the coordinator has once reported that no replica is catching up, but for no longer than
  // `limit` after the start. A later ISR shrink does not count, since it may affect all servers at once.
  async::Task<Status> check(Session& session, Millis limit, async::Deadline deadline);

 private:
  async::Task<Status> ask_coordinator(Session& session, async::Deadline deadline) const;

  const model::ServerId server_;
  const async::Instant started_;
  async::Instant next_request_;
  bool asking_ = false;
  Status last_;
};

}  // namespace strom::http
