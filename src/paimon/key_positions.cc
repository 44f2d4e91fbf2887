#include "paimon/key_positions.h"

#include <arrow/api.h>

#include "base/bit_words.h"
#include "base/endian.h"
#include "paimon/data_reader.h"
#include "paimon/file_order.h"
#include "paimon/vectors.h"

namespace strom::paimon {

namespace {

constexpr size_t kKeysPerSearch = size_t{1} << 18;

using HiddenRows = std::map<std::string, std::vector<bool>>;  // by hiding_name(), for every file of a section

std::string hiding_name(const DataFile& file) {
  return fmt::format("{} {} {}", file.name, file.bytes, file.vector != nullptr);
}

// What one file hides, for each of its targets and then for itself: the number of rows, and their positions.
Buffer encode_hidden(const std::vector<std::vector<uint32_t>>& positions) {
  Buffer stored;
  const auto put = [&stored](uint32_t value) {
    stored.resize(stored.size() + sizeof value);
    store_le(&stored[stored.size() - sizeof value], value);
  };
  for (const std::vector<uint32_t>& own : positions) {
    put(static_cast<uint32_t>(own.size()));
    std::ranges::for_each(own, put);
  }
  return stored;
}

class SectionFlattener {
 public:
  SectionFlattener(const TableDirectory& directory, const FileLayout& layout,
                   const columnar::KeyedFiles& keyed, const DataFiles& files,
                   const lake::KeepGoing& keep_going)
      : directory_(directory),
        schema_(*layout.schema),
        layout_(layout),
        keyed_(keyed),
        files_(files),
        keep_going_(keep_going) {}

  // Returns null if the index is unavailable, or if only a merge can tell which record is the newest.
  // `earlier` is the result for another snapshot, or null.
  Result<std::shared_ptr<HiddenRows>> run(const std::shared_ptr<HiddenRows>& earlier) {
    const std::shared_ptr<HiddenRows> none;
    if (earlier != nullptr && has_only_gained_newer_files(*earlier)) {
      if (earlier->size() == files_.size()) return earlier;
      *hidden_ = *earlier;
    }
    DataFiles added = files_;
    std::erase_if(
        added, [this](const DataFilePtr& file) { return !hidden_->try_emplace(hiding_name(*file)).second; });
    index_ = keyed_.open_index();
    if (index_ == nullptr) return none;
    for (const DataFilePtr& file : added) {
      DataFiles older;
      for (const DataFilePtr& other : STROM_TRY(overlapping_files(schema_, files_, {file}))) {
        if (other->max_sequence < file->min_sequence) {
          older.push_back(other);
        } else if (other != file && other->min_sequence <= file->max_sequence) {
          return none;
        }
      }
      if (older.empty() && file->deleted_rows == 0) continue;
      if (file->vector != nullptr || !STROM_TRY(hide(file, std::move(older)))) return none;
    }
    return hidden_;
  }

 private:
  bool has_only_gained_newer_files(const HiddenRows& earlier) const {
    size_t kept = 0;
    int64_t last_kept = INT64_MIN;
    int64_t first_added = INT64_MAX;
    for (const DataFilePtr& file : files_) {
      if (earlier.contains(hiding_name(*file))) {
        ++kept;
        last_kept = std::max(last_kept, file->max_sequence);
      } else {
        first_added = std::min(first_added, file->min_sequence);
      }
    }
    return kept == earlier.size() && last_kept < first_added;
  }

  // The result for a file stays valid until a compaction replaces it or one of its targets.
  Result<bool> hide(const DataFilePtr& file, DataFiles older) {
    older.push_back(file);
    std::string names;
    for (const DataFilePtr& target : older)
      names += fmt::format("{} {} {}\n", target->name, target->bytes, target->rows);
    const Hash128 hash = siphash128(index_->secret(), as_bytes(keyed_.bucket + '\n' + names));
    const std::string key = fmt::format("{}\nhidden\n{:016x}{:016x}", keyed_.scope.table, hash[0], hash[1]);
    lake::DiskCache& disk = keyed_.scope.cache->disk();
    std::optional<Buffer> stored = disk.read_value(key);
    if (!stored) {
      stored = STROM_TRY(search(file, {older.begin(), older.end() - 1}));
      if (!stored) return false;
      disk.write_value(key, *stored);
    }
    if (apply(*stored, older)) return true;
    disk.remove(key);
    return false;
  }

  Result<std::optional<Buffer>> search(const DataFilePtr& file, const DataFiles& older) {
    std::vector<std::vector<uint32_t>> positions(older.size() + 1);
    if (!older.empty()) {
      const auto note = [&](int64_t, size_t target, uint32_t position) {
        positions[target].push_back(position);
      };
      if (!STROM_TRY(find_rows(keyed_, *index_,
                               STROM_TRY(read_files(directory_, schema_, {file}, keyed_.key)),
                               STROM_TRY(indexed_files(directory_, schema_, older)), note, keep_going_)))
        return std::optional<Buffer>();
    }
    if (file->deleted_rows != 0) {
      const auto kind = arrow::schema({layout_.records->GetFieldByName(kKindColumn)});
      columnar::BatchStream kinds = STROM_TRY(read_files(directory_, schema_, {file}, kind));
      uint32_t position = 0;
      while (const columnar::Batch batch = STROM_TRY(kinds())) {
        const auto* values = batch->column_data(0)->GetValues<int8_t>(1);
        for (int64_t row = 0; row < batch->num_rows(); ++row, ++position) {
          if (is_tombstone(values[row])) positions.back().push_back(position);
        }
      }
    }
    return std::optional(encode_hidden(positions));
  }

  bool apply(ByteView stored, const DataFiles& targets) {
    for (const DataFilePtr& target : targets) {
      const size_t count = stored.size() >= 4 ? load_le<uint32_t>(stored.data()) : 0;
      if (stored.size() / 4 <= count) return false;
      std::vector<bool>& hidden = hidden_->at(hiding_name(*target));
      if (count > 0) hidden.resize(static_cast<size_t>(target->rows));
      for (size_t i = 1; i <= count; ++i) {
        const auto position = load_le<uint32_t>(&stored[4 * i]);
        if (position >= hidden.size()) return false;
        hidden[position] = true;
      }
      stored = stored.subspan(4 * (count + 1));
    }
    return stored.empty();
  }

  const TableDirectory& directory_;
  const TableSchema& schema_;
  const FileLayout& layout_;
  const columnar::KeyedFiles& keyed_;
  const DataFiles& files_;
  const lake::KeepGoing& keep_going_;
  std::unique_ptr<lake::KeyIndex> index_;
  std::shared_ptr<HiddenRows> hidden_ = std::make_shared<HiddenRows>();
};

}  // namespace

Result<std::vector<lake::IndexedFile>> indexed_files(const TableDirectory& directory,
                                                     const TableSchema& schema, const DataFiles& files) {
  std::vector<lake::IndexedFile> indexed;
  for (const DataFilePtr& file : files)
    indexed.push_back({STROM_TRY(directory.data_path(schema, *file)), file->bytes, file->rows});
  return indexed;
}

KeyedFilesPtr keyed_files(const std::shared_ptr<TableDirectory>& directory, const FileLayout& layout,
                          const BucketKey& bucket, const DataFiles& files) {
  if (!directory->rows().has_index() || layout.keys.empty()) return nullptr;
  auto indexed = indexed_files(*directory, *layout.schema, files);
  arrow::FieldVector key;
  for (const std::string& name : layout.keys) key.push_back(layout.records->GetFieldByName(name));
  if (!indexed.ok() || std::ranges::count(key, nullptr) > 0) return nullptr;
  auto keyed = std::make_shared<columnar::KeyedFiles>(columnar::KeyedFiles{
      directory->rows(), fmt::format("{} {} {}", directory->root(), to_hex(bucket.partition), bucket.bucket),
      arrow::schema(key), *std::move(indexed)});
  keyed->read_keys = [directory, schema = layout.schema, files,
                      columns = keyed->key](const lake::IndexedFile& wanted) {
    const auto file = std::ranges::find_if(
        files, [&](const DataFilePtr& one) { return wanted.path.ends_with("/" + one->name); });
    STROM_CHECK(file != files.end(), "{} is not in its bucket", wanted.path);
    return read_files(*directory, *schema, {with_deleted_rows(**file, {})}, columns);
  };
  return keyed;
}

Result<bool> find_rows(const columnar::KeyedFiles& keyed, lake::KeyIndex& index, columnar::BatchStream keys,
                       std::span<const lake::IndexedFile> targets, const VisitRow& visit,
                       const lake::KeepGoing& keep_going) {
  std::map<std::string_view, size_t> numbers;
  for (size_t i = 0; i < targets.size(); ++i) numbers[targets[i].path] = i;
  int64_t first_key = 0;
  const auto note = [&](uint32_t key, const lake::IndexedFile& file, uint32_t position) {
    if (const auto target = numbers.find(file.path); target != numbers.end())
      visit(first_key + key, target->second, position);
  };
  for (bool has_more = true; has_more;) {
    std::vector<lake::KeyEntry> entries;
    while (has_more && entries.size() < kKeysPerSearch) {
      if (keep_going) STROM_TRY(keep_going());
      const columnar::Batch batch = STROM_TRY(keys());
      has_more = batch != nullptr;
      if (has_more) STROM_TRY(keyed.hash_keys(index.secret(), batch, entries));
    }
    const int64_t count = std::ssize(entries);
    for (size_t i = 0; i < entries.size(); ++i) entries[i].row = static_cast<uint32_t>(i);
    if (!STROM_TRY(keyed.find(index, targets, std::move(entries), note, keep_going))) return false;
    first_key += count;
  }
  return true;
}

Result<std::vector<columnar::PlainFile>> flatten_section(
    const TableDirectory& directory, const FileLayout& layout, const columnar::KeyedFiles& keyed,
    const DataFiles& files, std::vector<columnar::PlainFile> plain, const lake::KeepGoing& keep_going) {
  const DataFilePtr& oldest =
      *std::ranges::min_element(files, {}, [](const DataFilePtr& file) { return file->min_sequence; });
  const std::string key = fmt::format("hidden {} {}", keyed.bucket, oldest->name);
  size_t bytes = 0;
  for (const DataFilePtr& file : files) bytes += static_cast<size_t>(file->rows / 8);
  const std::shared_ptr<HiddenRows> hidden = STROM_TRY(
      SectionFlattener(directory, layout, keyed, files, keep_going).run(keyed.scope.find<HiddenRows>(key)));
  if (hidden == nullptr) return std::vector<columnar::PlainFile>();
  keyed.scope.keep(key, hidden, bytes);
  for (size_t i = 0; i < plain.size(); ++i) {
    const std::vector<bool>* own = &hidden->at(hiding_name(*files[i]));
    if (own->empty()) continue;
    plain[i].deleted_rows = [rows = std::shared_ptr<const std::vector<bool>>(hidden, own),
                             stored = std::move(plain[i].deleted_rows)]() -> Result<std::vector<bool>> {
      std::vector<bool> all = *rows;
      if (stored) set_bits(all, STROM_TRY(stored()));
      return all;
    };
  }
  return plain;
}

}  // namespace strom::paimon
