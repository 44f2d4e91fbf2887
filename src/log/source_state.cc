#include "log/source_state.h"

namespace strom::log {

model::SourcePosition SourceState::position(model::SourceId source) const {
  const auto found = entries_.find(source);
  return found == entries_.end() ? model::SourcePosition(0) : found->second.position;
}

Status SourceState::admit(const format::LogBatchHeader& batch,
                          std::optional<model::SourcePosition> follows) const {
  if (!follows) {
    return make_error(ErrorCode::kAuthorization,
                      "writer ID {} is reserved for ingest pipelines; get one with INIT_WRITER",
                      batch.writer);
  }
  if (!model::SourcePoint::is_source(batch.writer)) {
    return make_error(ErrorCode::kUnknownServerError,
                      "the batch follows a source position, but its writer ID {} names no source",
                      batch.writer);
  }
  const auto end = model::SourcePoint::of(batch.writer, batch.sequence);
  // A batch that keeps the position can be applied twice, which only upserts and deletes tolerate.
  if (!end.valid() || end.position < *follows || (end.position == *follows && batch.append_only())) {
    return make_error(ErrorCode::kUnknownServerError,
                      "a batch of source {} follows position {} and ends at {}, expected a later one",
                      end.source, *follows, end.position);
  }
  if (const model::SourcePosition stored = position(end.source); stored != *follows) {
    return make_error(ErrorCode::kOutOfOrderSequence,
                      "source {} is at position {}, but the batch follows position {}", end.source, stored,
                      *follows);
  }
  if (entries_.size() >= kMaxSources && !entries_.contains(end.source)) {
    return make_error(ErrorCode::kInvalidTable,
                      "the bucket has reached the limit of {} sources; ingest into a new table", kMaxSources);
  }
  return {};
}

Status SourceState::check_end(model::WriterId writer, model::Offset end) const {
  if (model::SourcePoint::is_source(writer)) {
    const auto found = entries_.find(model::SourcePoint::of(writer, model::BatchSequence(0)).source);
    if (found != entries_.end() && found->second.last_offset.next() == end) return {};
  }
  return make_error(ErrorCode::kOutOfOrderSequence, "the source's last batch does not end at offset {}", end);
}

void SourceState::restart_at(model::Offset offset) {
  entries_.clear();
  known_from_ = offset;
}

}  // namespace strom::log
