#include "pg/statement.h"

#include <algorithm>

#include "base/strings.h"

namespace strom::pg {

namespace {

// A session is charged for the size of a buffer, which one large row must not leave much smaller than its
// room.
void release_spare_room(std::string& buffer) {
  constexpr size_t kSpareBytes = size_t{256} << 10;
  if (buffer.capacity() > (2 * buffer.size()) + kSpareBytes) buffer.shrink_to_fit();
}

}  // namespace

void Statement::infer_types(const std::vector<pgwire::Oid>& inferred) {
  for (size_t i = 0; i < types.size(); ++i) {
    if (!pgwire::is_untyped(types[i])) continue;
    types[i] = i < inferred.size() && !pgwire::is_untyped(inferred[i]) ? inferred[i] : pgwire::oid::kText;
  }
}

size_t RowQueue::move_to(std::string& out, size_t out_bytes, size_t max_rows) {
  const std::string_view rows = std::string_view(bytes_).substr(begin_);
  size_t count = 0;
  size_t moved = 0;
  for (; count < max_rows && moved < rows.size() && out.size() + moved < out_bytes; ++count)
    moved += **pgwire::message_size(rows.substr(moved));
  out += rows.substr(0, moved);
  begin_ += moved;
  if (begin_ >= size()) bytes_.erase(0, std::exchange(begin_, 0));
  release_spare_room(bytes_);
  return count;
}

void RowQueue::clear() {
  std::string().swap(bytes_);
  begin_ = 0;
}

// pgJDBC and asyncpg prepare the statement again when they see this routine.
pgwire::Diagnostic result_type_changed() {
  return {.sqlstate = std::string(sqlstate::kNotSupported),
          .message = "cached plan must not change result type",
          .hint = "The table has changed. Prepare the statement again.",
          .routine = "RevalidateCachedQuery"};
}

Failure Portal::accept_fields(SharedFields found) {
  const auto is_same = [](const pgwire::Field& one, const pgwire::Field& other) {
    return one.type == other.type && equal_ignoring_case(one.name, other.name);
  };
  const SharedFields& told = statement->fields;
  if (told != nullptr && told != found && !std::ranges::equal(*told, *found, is_same))
    return result_type_changed();
  if (result_formats.size() > 1 && result_formats.size() != found->size()) {
    return diagnostic(sqlstate::kProtocolViolation,
                      "bind message has {} result formats but query has {} columns", result_formats.size(),
                      found->size());
  }
  fields = std::move(found);
  return std::nullopt;
}

Failure Portal::update_charge() {
  release_spare_room(partial_message);
  size_t bytes = sizeof(Portal) + rows.size() + partial_message.size() + 2 * result_formats.size();
  for (const auto& value : values) bytes += sizeof(value) + (value ? value->size() : 0);
  return charge.resize(bytes);
}

void Portal::fail(Failure reason) {
  finish(std::move(reason));
  rows.clear();
}

void Portal::finish(Failure reason) {
  query.reset();
  std::string().swap(partial_message);
  complete = true;
  if (reason) failure = std::move(reason);
}

}  // namespace strom::pg
