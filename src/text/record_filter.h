// Conditions on the records of a topic, in the form in which they are shown:
//     key = 'user1' AND (value LIKE '%url%' OR value->'cart'->>'total' > 10) AND headers->>'source' IS NULL
// As in SQL, a comparison with a null or a missing field is neither true nor false. Pure; any thread. Written
// down in docs/reference/kafka.md.
#pragma once

#include <memory>

#include "text/record_text.h"

namespace strom::text {

struct ConditionSyntax;

class RecordFilter {
 public:
  // It matches every record.
  RecordFilter() = default;
  // kInvalidConfig says what was expected at which character.
  static Result<RecordFilter> parse(std::string_view text);

  bool matches(RecordText& record) const;

 private:
  std::shared_ptr<const ConditionSyntax> root_;
};

// What a reader tells the user about the records that it could not decode.
struct UndecodedRecords {
  int64_t count = 0;
  std::string first_problem = {};

  // Counts a record unless its problem is empty.
  void note(const std::string& problem);
  std::string warning() const;
};

// Returns RecordText::to_json() if the record matches, and otherwise null. Notes only a record whose problem
// may have kept it from matching, since the others show theirs.
json::Ordered select_record(RecordText record, const RecordFilter& filter, size_t max_bytes,
                            UndecodedRecords& undecoded);

}  // namespace strom::text
