// What a handler knows about the request it answers, besides the body. Values: they may cross threads, except
// the stop source of the deadline, the memory and the pointers, which belong to the loop of the connection
// (take deadline.at to another shard).
#pragma once

#include <memory>
#include <string>

#include "async/deadline.h"
#include "auth/session.h"
#include "base/strong_id.h"
#include "rpc/affinity.h"
#include "rpc/answer_memory.h"
#include "rpc/api.h"

namespace strom::rpc {

using ConnectionId = StrongId<struct ConnectionIdTag, int64_t>;  // of one process, never used twice

using Session = auth::Session;

// Where requests come from. Immutable; the connection replaces it at the handshake.
struct ConnectionInfo {
  ConnectionId id;
  std::string peer;  // address of the other side, for messages
  std::string
      listener;  // name of the listener that accepted it: metadata answers have the addresses of that name
  Session session;
  std::string client_software = {};   // from API_VERSIONS: "fluss" (Java), "fluss-rust", "strom"
  async::Instant opened{0};           // when it was accepted
  bool encrypted = false;             // by TLS
  std::string certificate_name = {};  // of the verified client certificate, if the listener requires one
  bool other_protocol = false;        // the listener speaks the host's Protocol instead of Fluss's
};

struct RequestContext {
  // To be told of each shard to which the request goes for its data.
  void goes_to(size_t shard) const {
    if (affinity != nullptr) affinity->count(shard);
  }
  // Makes later requests of the connection run as `session`. False if no connection brought the request.
  bool replace_session(Session session) const {
    if (current == nullptr) return false;
    auto replaced = std::make_shared<ConnectionInfo>(**current);
    replaced->session = std::move(session);
    *current = std::move(replaced);
    return true;
  }

  std::shared_ptr<const ConnectionInfo> connection;
  ApiKey api{};
  ApiVersion version = 0;
  // Ends when the time for a request is over, or its connection or the server goes away.
  async::Deadline deadline;
  // For who reads much: reserve before.
  std::shared_ptr<AnswerMemory> memory = std::make_shared<AnswerMemory>();
  Affinity* affinity = nullptr;  // of the connection; null: no connection brought the request
  std::shared_ptr<const ConnectionInfo>* current = nullptr;  // likewise
  // The response goes to a socket that sends file ranges without copying them.
  bool accepts_file_ranges = false;
  // Where the connection keeps its fetch sessions, which move and end with it. Null without a connection.
  std::shared_ptr<void>* fetch_sessions = nullptr;
};

}  // namespace strom::rpc
