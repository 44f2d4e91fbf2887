// Decoder: the messages of `pgoutput` version 1, with text values, as events. Pure; one thread at a time.
// Format: "Logical Replication Message Formats" in PostgreSQL's manual.
#pragma once

#include <unordered_map>

#include "format/row/byte_reader.h"
#include "ingest/postgres/values.h"

namespace strom::ingest::postgres {

struct Transaction {
  LogPosition commit = 0;  // where its commit record starts
  int64_t time = 0;        // of the commit, in microseconds since 2000
  uint32_t xid = 0;
};

class Decoder {
 public:
  using TypeResolver = std::function<Result<model::DataType>(TypeId)>;
  explicit Decoder(TypeResolver resolve) : resolve_(std::move(resolve)) {}

  // Appends the events of one message. Fails with kCorruptRecord, or with the resolver's error. An update
  // that changes the key may still have unchanged columns.
  Status decode(ByteView message, std::vector<SourceEvent>& events);

  // Set between a transaction's first and last message.
  const std::optional<Transaction>& transaction() const { return transaction_; }
  // The row of the last insert or update. It points into that message.
  const std::vector<Cell>& cells() const { return cells_; }

 private:
  Status read_relation(format::ByteReader& in);
  Result<SourceEvent> start_event(format::ByteReader& in, SourceEvent::Kind kind);
  Status read_change(format::ByteReader& in, SourceEvent::Kind kind, std::vector<SourceEvent>& events);

  TypeResolver resolve_;
  std::unordered_map<uint32_t, std::shared_ptr<const SourceTable>> relations_;
  uint32_t described_ = 0;  // the last relation that was described since the last change
  std::optional<Transaction> transaction_;
  std::vector<Cell> cells_;
  std::vector<Cell> old_cells_;
};

}  // namespace strom::ingest::postgres
