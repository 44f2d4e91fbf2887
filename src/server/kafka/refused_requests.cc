// The requests about delegation tokens, KRaft's quorum and feature levels. They get an error that their
// clients know, because some clients send a request without asking whether it is served.
#include "kafka/messages/refused_requests.h"

#include "server/kafka/kafka_shard.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

namespace {

template <class Respond>
void refuse_kafka_request(KafkaShard& shard, kafka::ApiKey key, Respond respond) {
  shard.dispatcher.on_frame(key, [respond](const KafkaCall& call, const Slice&) {
    return async::ready<rpc::Response>(kafka::encode_response(call.header, respond(call)));
  });
}

// These are the errors of a Kafka broker that has no secret for tokens.
template <class Response>
Response refuse_tokens(const KafkaCall& call) {
  const bool is_anonymous = call.access().config().protocol(call.listener()) == auth::Protocol::kPlaintext;
  return {.error = is_anonymous ? kafka::Code::kDelegationTokenRequestNotAllowed
                                : kafka::Code::kDelegationTokenAuthDisabled};
}

kafka::CreateDelegationTokenResponse refuse_new_token(const KafkaCall& call) {
  auto response = refuse_tokens<kafka::CreateDelegationTokenResponse>(call);
  response.principal_type = call.session().principal_type;
  response.principal_name = call.session().principal_name;
  return response;
}

template <class Response>
Response refuse_if_allowed(const KafkaCall& call, const Error& reason) {
  const Status allowed = call.authorize_request();
  Response response;
  set_admin_outcome(response, allowed.ok() ? Status(reason) : allowed);
  return response;
}

// Consoles take this code for a cluster without KRaft.
kafka::DescribeQuorumResponse refuse_quorum(const KafkaCall& call) {
  return refuse_if_allowed<kafka::DescribeQuorumResponse>(
      call, kafka::error(kafka::Code::kUnsupportedVersion,
                         "Strom has no KRaft quorum; `strom cluster status` lists the coordinators"));
}

kafka::UpdateFeaturesResponse refuse_feature_levels(const KafkaCall& call) {
  return refuse_if_allowed<kafka::UpdateFeaturesResponse>(
      call, kafka::error(kafka::Code::kInvalidRequest,
                         "feature levels cannot be updated; Strom enables a feature when it is first used"));
}

}  // namespace

void serve_kafka_refused_requests(KafkaShard& shard) {
  using enum kafka::ApiKey;
  refuse_kafka_request(shard, kCreateDelegationToken, refuse_new_token);
  refuse_kafka_request(shard, kRenewDelegationToken, refuse_tokens<kafka::TokenExpiryResponse>);
  refuse_kafka_request(shard, kExpireDelegationToken, refuse_tokens<kafka::TokenExpiryResponse>);
  refuse_kafka_request(shard, kDescribeDelegationToken,
                       refuse_tokens<kafka::DescribeDelegationTokenResponse>);
  refuse_kafka_request(shard, kDescribeQuorum, refuse_quorum);
  refuse_kafka_request(shard, kUpdateFeatures, refuse_feature_levels);
}

}  // namespace strom::server
