#include "tests/fuzz/avro_files.h"

#include "avro/file.h"

namespace strom::fuzz {

void avro_files(ByteView input) {
  const Result<avro::AvroFile> file = avro::read_avro(input, size_t{1} << 20);
  if (!file) return;
  // A union of several object types can make a valid record ambiguous, so writing may fail.
  const Result<Buffer> written = avro::write_avro(*file, static_cast<avro::AvroCodec>(input.size() % 4));
  if (!written) return;
  const Result<avro::AvroFile> again = avro::read_avro(*written);
  STROM_CHECK(again.ok() && again->records.size() == file->records.size(),
              "a written file does not read back");
}

std::vector<Buffer> avro_file_seeds() {
  avro::AvroFile file;
  file.schema = nlohmann::json::parse(R"({"type":"record","name":"n.R","fields":[
      {"name":"a","type":{"type":"array","items":["long","double","string","boolean"]}},
      {"name":"m","type":{"type":"map","values":{"type":"enum","name":"E","symbols":["X"]}},"default":{}},
      {"name":"f","type":{"type":"fixed","name":"F","size":1},"default":"x"},
      {"name":"r","type":["null","R"]}]})");
  file.records.push_back(nlohmann::json::parse(R"({"a":[1,2.5,"s",true],"m":{"k":"X"},"r":{"a":[]}})"));
  std::vector<Buffer> seeds;
  seeds.reserve(4);
  for (int codec = 0; codec < 4; ++codec)
    seeds.push_back(avro::write_avro(file, static_cast<avro::AvroCodec>(codec)).value());
  return seeds;
}

}  // namespace strom::fuzz
