// The participants of a transaction in the requests between servers. Pure; any thread.
#pragma once

#include "kafka/transaction/transaction_values.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/transactions.pb.h"

namespace strom::server {

inline kafka::Participants participants_of(const proto::PbParticipants& message) {
  kafka::Participants participants;
  for (const proto::PbTableBucket& bucket : message.buckets())
    participants.buckets.insert(rpc::table_bucket(bucket));
  participants.groups.insert(message.groups().begin(), message.groups().end());
  return participants;
}

inline void write_participants(const kafka::Participants& participants, proto::PbParticipants& message) {
  for (const model::TableBucket& bucket : participants.buckets)
    rpc::set_table_bucket(*message.add_buckets(), bucket);
  for (const std::string& group : participants.groups) message.add_groups(group);
}

}  // namespace strom::server
