// InitProducerId: the identity of an idempotent producer.
#pragma once

#include "kafka/api.h"
#include "kafka/codec.h"

namespace strom::kafka {

struct InitProducerIdRequest {
  static constexpr ApiKey kKey = ApiKey::kInitProducerId;
  std::optional<std::string> transactional_id = std::nullopt;
  int32_t transaction_timeout_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  void fields(Codec& c) {
    c(transactional_id, transaction_timeout_ms);
    if (c.since(3)) c(producer_id, producer_epoch);
  }
};

struct InitProducerIdResponse {
  int32_t throttle_ms = 0;
  Code error = Code::kNone;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;

  void fields(Codec& c) { c(throttle_ms, error, producer_id, producer_epoch); }
};

}  // namespace strom::kafka
