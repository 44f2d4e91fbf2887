// The log table that holds a topic's bad records. Lives on: the worker's loop.
#pragma once

#include <set>

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

struct LettersAhead {
  std::set<std::pair<int32_t, int64_t>> places;  // partitions and offsets
  bool incomplete = false;                       // Some may have expired.
};

async::Task<Status> create_letter_table(Worker& worker, std::string table);
// Fails with kTableStops if this is some other table of that name.
Status check_letter_table(const model::TableInfo& table);
// Keeps a failure of this table from asking for a resync. Once it is dropped, a retry creates it again.
Error letter_error(const Error& error);
// The part of a dead letter that depends only on the record, and its columns.
format::RowValue letter_record(const Message& message);
std::vector<std::string> letter_record_columns();
format::RowValue letter_row(const Message& message, int64_t era, const Error& error);
// Returns the dead letters of each partition's era from its next offset on.
async::Task<Result<LettersAhead>> read_letters(Worker& worker, TopicState state);

}  // namespace strom::ingest::topic
