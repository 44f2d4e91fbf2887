#include "tests/fuzz/logs.h"

#include "async/sim.h"
#include "async/sim_disk.h"
#include "base/crc32c.h"
#include "base/endian.h"
#include "base/uuid.h"
#include "client/source_positions.h"
#include "format/log_batch_builder.h"
#include "format/log_batch_layout.h"
#include "log/checkpoint.h"
#include "log/disk_properties.h"
#include "log/incarnation.h"
#include "log/journal_record.h"
#include "log/log_loader.h"
#include "log/log_reader.h"
#include "log/writer_snapshot.h"
#include "model/local_paths.h"

namespace strom::fuzz {

using log::LoadedLog;
using model::Offset;
using model::local_paths::LogFileKind;

namespace {

const std::string kFolder = "/log-0";

// A disk in memory with the directory of a log.
struct Machine {
  Machine() { disk->create_directories(kFolder).value(); }

  void write(const std::string& name, ByteView content) {
    disk->open(async::join_path(kFolder, name), async::OpenMode::kCreate).value()->write(0, content).value();
  }
  std::map<std::string, Buffer> content() {
    std::map<std::string, Buffer> files;
    for (const std::string& path : image.files()) files[path] = disk->read_file(path).value();
    return files;
  }

  async::SimWorld world{1};
  async::SimDiskImage image{world};
  std::unique_ptr<async::Disk> disk = image.open_for(std::make_shared<bool>(false));
  log::FileCache files{*disk, 8};
};

// Lets each batch begin where the one before ended, and gives it its checksum: mutations rarely do.
void put_in_order(MutableBytes file, Offset next) {
  while (true) {
    const auto batch = format::LogBatchView::parse(file);
    if (!batch.ok()) return;
    store_le(file.data() + format::layout::kBaseOffset, next.value);
    store_le(file.data() + format::layout::of(batch->magic()).crc, batch->computed_crc());
    next = next + batch->header().last_offset_delta + 1;
    file = file.subspan(batch->size());
  }
}

// Files of the input: kind, offset, size (2 bytes), content.
void write_files(Machine& machine, Choices choices, bool in_order) {
  while (!choices.empty()) {
    const auto kind = static_cast<LogFileKind>(choices.below(4));
    const Offset offset(choices.byte());
    const size_t low = choices.byte();
    const ByteView content = choices.take(low | size_t{choices.byte()} << 8);
    Buffer copy(content.begin(), content.end());
    if (in_order && kind == LogFileKind::kLog) put_in_order(copy, offset);
    machine.write(model::local_paths::log_file(kind, offset), copy);
  }
}

void add_file(Buffer& to, LogFileKind kind, size_t offset, ByteView content) {
  append(to, seed({static_cast<size_t>(kind), offset, content.size() & 0xff, content.size() >> 8}, content));
}

// Reads the log as consumers do; `whole`: all of it was checked, so there must be no damage.
void read_log(Machine& machine, const LoadedLog& loaded, bool whole) {
  log::SegmentIo io(machine.files, log::SegmentIo::Mode::kBlocking);
  Offset next = loaded.segments.front()->base();
  for (size_t i = 0; i < loaded.segments.size(); ++i) {
    const log::Segment& segment = *loaded.segments[i];
    const bool last = i + 1 == loaded.segments.size();
    const Offset end = last ? loaded.end : loaded.segments[i + 1]->base();
    const log::SegmentView view = segment.view(end, true);
    STROM_CHECK(view.base == next && view.base <= end, "a log with a gap at {}", next);
    (void)find_timestamp(io, view, model::Timestamp(1005));
    while (next < end) {
      const auto found = read_segment(
          io, view, {.from = next, .upper_bound = end, .max_bytes = 100, .check_crc = true}, std::nullopt);
      if (!found.ok() && !whole) return;
      STROM_CHECK(found.ok(), "a log that was checked is damaged: {}",
                  found.ok() ? "" : found.error().message);
      STROM_CHECK(found->result.next_offset > next, "no progress at {}", next);
      next = found->result.next_offset;
    }
  }
}

}  // namespace

void log_files(ByteView input) {
  Choices choices(input);
  const size_t flags = choices.byte();
  log::LoadRequest request{.path = kFolder, .name = "fuzz", .config = {.index_interval_bytes = 100}};
  request.trust = std::array{log::Trust::kSynced, log::Trust::kAll, log::Trust::kWritten}[(flags & 3) % 3];
  request.recovery_point_lost = (flags & 8) != 0;
  request.recovery_point = Offset(choices.byte());
  request.now = model::Timestamp(2000);
  Machine machine;
  write_files(machine, choices, (flags & 4) != 0);
  const auto before = machine.content();
  const auto loaded = load_log(machine.files, request);
  if (!loaded.ok()) {
    STROM_CHECK(machine.content() == before, "a log that was refused was changed: {}",
                loaded.error().message);
    return;
  }
  read_log(machine, *loaded, request.trust == log::Trust::kSynced && request.recovery_point == Offset(0));

  request.trust = log::Trust::kAll;
  request.recovery_point = loaded->end;
  const auto again = load_log(machine.files, request);
  STROM_CHECK(again.ok(), "a log that was loaded is refused: {}", again.ok() ? "" : again.error().message);
  STROM_CHECK(again->end == loaded->end && again->segments.size() == loaded->segments.size(),
              "a log ended at {}, and ends at {} when it is loaded again", loaded->end, again->end);
}

std::vector<Buffer> log_file_seeds() {
  // Two segments of three batches, with an index entry each.
  Buffer files;
  log::WriterState writers;
  for (size_t base = 0; base < 6; base += 3) {
    Buffer segment;
    Buffer offsets(log::OffsetEntry::kSize);
    Buffer times(log::TimeEntry::kSize);
    for (size_t i = base; i < base + 3; ++i) {
      format::LogBatchBuilder batch({.writer = model::WriterId(1),
                                     .sequence = model::BatchSequence(static_cast<int32_t>(i)),
                                     .base_offset = Offset(static_cast<int64_t>(i)),
                                     .commit_timestamp = model::Timestamp(1000 + static_cast<int64_t>(i))});
      batch.add_row(format::ChangeType::kAppendOnly, Buffer(10));
      if (i == base + 1) {
        log::OffsetEntry{1, static_cast<int32_t>(segment.size())}.encode(offsets.data());
        log::TimeEntry{1000 + static_cast<int64_t>(i + 1), 2}.encode(times.data());
      }
      append(segment, std::move(batch).finish());
      writers.replay(
          format::LogBatchHeader::parse(ByteView(segment).last(segment.size() / (i - base + 1))).value());
    }
    add_file(files, LogFileKind::kLog, base, segment);
    add_file(files, LogFileKind::kIndex, base, offsets);
    add_file(files, LogFileKind::kTimeIndex, base, times);
  }
  add_file(files, LogFileKind::kWriterSnapshot, 6, as_bytes(make_writer_snapshot(writers, Offset(6)).json));
  return {seed({0, 0}, files), seed({0, 4}, files), seed({1, 6}, files), seed({4, 0}, files),
          seed({6, 0}, files)};
}

namespace {

template <class Parsed>
void check_written(const Parsed& written, bool same) {
  STROM_CHECK(written.ok() && same, "a file that was read is written as another one");
}

void checkpoint(std::string_view text) {
  const auto offsets = log::parse_checkpoint(text);
  if (!offsets.ok()) return;
  const auto again = log::parse_checkpoint(log::render_checkpoint(*offsets));
  check_written(again, again.ok() && *again == *offsets);
}

void writer_snapshot(std::string_view text) {
  const Offset offset(1000);
  (void)log::parse_snapshot_transactions(text, offset);
  const auto writers = log::parse_writer_snapshot(text, offset);
  if (!writers.ok()) return;
  const std::string json = log::make_writer_snapshot(*writers, offset).json;
  const auto again = log::parse_writer_snapshot(json, offset);
  check_written(again, again.ok() && log::make_writer_snapshot(*again, offset).json == json);
}

void disk_properties(std::string_view text) {
  const auto properties = log::parse_disk_properties(text);
  if (!properties.ok()) return;
  const auto again = log::parse_disk_properties(log::render_disk_properties(*properties));
  check_written(again, again.ok() && again->disk_id == properties->disk_id);
}

void incarnation(std::string_view text) {
  const auto last = log::DirectoryLife::parse_json(text);
  if (!last.ok()) return;
  const auto again = log::DirectoryLife::parse_json(last->to_json());
  check_written(again, again.ok() && again->life == last->life);
}

// The input is also taken as the body of a record with a valid checksum, which mutations would break.
void journal(std::string_view text) {
  Buffer framed = log::encode_journal_record(1, {});
  append(framed, as_bytes(text));
  store_le(framed.data() + 16, static_cast<uint32_t>(text.size()));
  store_le(framed.data() + 4, crc32c(ByteView(framed).subspan(8)));
  for (const ByteView input : {as_bytes(text), ByteView(framed)}) {
    const auto entries = log::parse_journal(input);
    STROM_CHECK(log::find_journal_damage(input).value_or(0) <= input.size(), "damage past the journal's end");
    const Buffer again = log::encode_journal_record(1, entries);
    STROM_CHECK(log::parse_journal(again).size() == entries.size(),
                "journal entries are lost when written again");
  }
}

void source_checkpoint(std::string_view text) {
  const auto positions = client::TablePositions::parse(text);
  if (!positions.ok()) return;
  const auto again = client::TablePositions::parse(positions->to_text());
  check_written(again, again.ok() && *again == *positions);
}

void record_time_index(std::string_view text) {
  const std::vector<log::TimeSpan> spans = log::decode_time_spans(as_bytes(text), Offset(7));
  STROM_CHECK(log::decode_time_spans(log::encode_time_spans(spans, Offset(7)), Offset(7)) == spans,
              "a record time index does not read back");
}

constexpr void (*kSmallFiles[])(std::string_view) = {
    checkpoint, writer_snapshot, disk_properties, incarnation, journal, source_checkpoint, record_time_index};

}  // namespace

void small_files(ByteView input) {
  Choices choices(input);
  kSmallFiles[choices.below(std::size(kSmallFiles))](as_text(choices.rest()));
}

std::vector<Buffer> small_file_seeds() {
  using namespace model;  // NOLINT: ids
  log::WriterState writers;
  for (int32_t i = 0; i < 7; ++i)
    writers.restore(WriterId(i % 2), {BatchSequence(i), Offset(10 * i), i, Timestamp(1000 + i)});
  writers.sources().restart_at(Offset(5));
  writers.sources().set(SourceId(3), {era_start(1), Offset(90), Timestamp(1009)});
  writers.restore(Producer{9, 1}, {BatchSequence(4), Offset(95), Timestamp(1010), true});
  writers.transactions().open({{9, 0}, Offset(91), Timestamp(1009)});
  writers.transactions().open({{8, 0}, Offset(92), Timestamp(1009)});
  writers.transactions().end(9, Offset(95), true);
  const std::string snapshot = log::make_writer_snapshot(writers, Offset(1000)).json;
  const log::JournalEntry entry{"db/t-7/log-0/00000000000000000000.log", 48, as_bytes(snapshot)};
  const Buffer record = log::encode_journal_record(1, std::span(&entry, 1));
  const log::TimeSpan span{.begin = Offset(7), .end = Offset(9), .end_position = 100};
  return {seed({6}, log::encode_time_spans(std::span(&span, 1), Offset(7))), seed({4}, record),
          seed({4}, ByteView(record).subspan(log::kJournalHeaderBytes)),
          seed({0}, log::render_checkpoint({{{TableId(7), PartitionId(1), BucketId(0)}, Offset(5)},
                                            {{TableId(7), std::nullopt, BucketId(1)}, Offset(6)}})),
          seed({1}, snapshot), seed({5}, "v1:3;0,0,0,-1;10,8,2,1,7=5,8=1"),
          // As Fluss writes it, without a checksum that mutations would break.
          seed({1}, snapshot.substr(0, snapshot.rfind(R"(,"crc32c")")) + "}"),
          seed({2}, log::render_disk_properties({make_uuid(1, 2), ServerId(3)})),
          seed({3}, log::DirectoryLife{{Incarnation(9), Incarnation(5)}, make_uuid(1, 2), true}.to_json())};
}

}  // namespace strom::fuzz
