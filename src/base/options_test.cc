#include "base/options.h"

#include <fstream>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/data_dirs.h"
#include "base/options_defaults.h"
#include "base/options_dynamic.h"
#include "base/options_render.h"
#include "base/source_tree_testing.h"

namespace strom {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

Result<Options> load(std::initializer_list<std::pair<std::string, std::string>> pairs) {
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : pairs) settings.push_back({key, value, "-D"});
  return Options::from_settings(settings);
}

std::string error_of(std::initializer_list<std::pair<std::string, std::string>> pairs) {
  const auto options = load(pairs);
  return options ? "no error" : options.error().message;
}

// Without any configuration the values are the documented ones, of each type.
TEST(Options, HaveDefaults) {
  const Options options;
  EXPECT_EQ(options.get(option::kBindListeners), (Listeners{{"FLUSS", {"localhost", 9123}}}));
  EXPECT_EQ(options.get(option::kDataDir), "./strom-data");
  EXPECT_EQ(options.get(option::kRemoteDataDir), "./strom-data/remote.data");
  EXPECT_EQ(options.get(option::kMaxRequestSize).bytes, 100 << 20);
  EXPECT_EQ(options.get(option::kWriterIdExpirationTime), std::chrono::hours(7 * 24));
  EXPECT_EQ(options.get(option::kLogFlushIntervalMessages), std::numeric_limits<int64_t>::max());
  EXPECT_EQ(options.get(option::kDiskWriteLimitRatio), 0.85);
  EXPECT_TRUE(options.get(option::kAllowCreateLogTables));
  EXPECT_EQ(options.get(option::kHttpListen), std::nullopt);
  EXPECT_FALSE(options.is_set(option::kDataDir));
}

// The file's format: comments end a line even inside a value, keys and values are trimmed, the colon needs
// its space.
TEST(Options, FileLines) {
  const auto settings =
      parse_option_lines("# head\n\n data.dir : /a b#c\r\nbind.listeners: FLUSS://[::1]:1\n", "s");
  ASSERT_TRUE(settings.ok()) << settings.error().message;
  ASSERT_EQ(settings->size(), 2u);
  EXPECT_EQ((*settings)[0].key, "data.dir");
  EXPECT_EQ((*settings)[0].value, "/a b");
  EXPECT_EQ((*settings)[1].value, "FLUSS://[::1]:1");
  EXPECT_EQ((*settings)[1].origin, "s:4");
  EXPECT_THAT(parse_option_lines("\na:b", "s").error().message, HasSubstr("s:2: expected 'key: value'"));
  EXPECT_EQ(read_option_file("/nonexistent/server.yaml").code(), ErrorCode::kInvalidConfig);
}

// An override is split at its first '=', and of several settings of one key the last wins.
TEST(Options, LaterSettingsWin) {
  const auto override = parse_option_override("remote.data.dir = s3://b/x=y");
  ASSERT_TRUE(override.ok());
  EXPECT_EQ(override->key, "remote.data.dir");
  EXPECT_EQ(override->value, "s3://b/x=y");
  EXPECT_FALSE(parse_option_override("data.dir").ok());
  EXPECT_FALSE(parse_option_override("=1").ok());
  const auto options = load({{"max.bucket.num", "3"}, {"max.bucket.num", "4"}});
  ASSERT_TRUE(options.ok());
  EXPECT_EQ(options->get(option::kMaxBucketNum), 4);
  EXPECT_TRUE(options->is_set(option::kMaxBucketNum));
}

// Each type reads the text that Fluss accepts.
TEST(Options, ReadTypedValues) {
  const auto options = load({{"log.segment.file-size", "64 kb"},
                             {"auto-partition.check.interval", "1h"},
                             {"allow.create.kv.tables", "FALSE"},
                             {"bind.listeners", "FLUSS://0.0.0.0:0, CLIENT://[::1]:9124"},
                             {"strom.http.listen", "localhost:8080"},
                             {"datalake.format", "PAIMON"},
                             {"data.dir", "/d"}});
  ASSERT_TRUE(options.ok()) << options.error().message;
  EXPECT_EQ(options->get(option::kLogSegmentFileSize).bytes, 65536);
  EXPECT_EQ(options->get(option::kAutoPartitionCheckInterval), std::chrono::hours(1));
  EXPECT_FALSE(options->get(option::kAllowCreateKvTables));
  EXPECT_THAT(options->get(option::kBindListeners),
              ElementsAre(Listener{"FLUSS", {"0.0.0.0", 0}}, Listener{"CLIENT", {"::1", 9124}}));
  EXPECT_EQ(options->get(option::kHttpListen), (HostPort{"localhost", 8080}));
  EXPECT_EQ(options->get(option::kDatalakeFormat), "paimon");
  EXPECT_EQ(options->get(option::kRemoteDataDir), "/d/remote.data");
}

// A bad value is refused with its key, its text and what is allowed, for each type and kind of constraint.
TEST(Options, RefuseBadValues) {
  EXPECT_EQ(error_of({{"max.bucket.num", "many"}}),
            "-D: invalid value 'many' for max.bucket.num: expected an integer of at least 1");
  EXPECT_THAT(error_of({{"max.bucket.num", "0"}}), HasSubstr("of at least 1"));
  EXPECT_THAT(error_of({{"max.bucket.num", "2147483648"}}), HasSubstr("an integer"));
  EXPECT_THAT(error_of({{"server.data-disk.write-limit-ratio", "1.5"}}), HasSubstr("a number from 0 to 1"));
  EXPECT_THAT(error_of({{"server.data-disk.write-limit-ratio", "nan"}}), HasSubstr("a number from 0 to 1"));
  EXPECT_THAT(error_of({{"allow.create.log.tables", "yes"}}), HasSubstr("true or false"));
  EXPECT_THAT(error_of({{"log.segment.file-size", "10"}}), HasSubstr("a size such as"));
  EXPECT_THAT(error_of({{"log.segment.file-size", "4gb"}}), HasSubstr("to 2147483647 bytes"));
  EXPECT_THAT(error_of({{"auto-partition.check.interval", "0s"}}), HasSubstr("at least 1 ms"));
  EXPECT_THAT(error_of({{"auto-partition.check.interval", "soon"}}), HasSubstr("a duration such as"));
  EXPECT_THAT(error_of({{"bind.listeners", "localhost:9123"}}), HasSubstr("NAME://host:port"));
  EXPECT_THAT(error_of({{"bind.listeners", "A://h:1,A://h:2"}}), HasSubstr("unique names"));
  EXPECT_THAT(error_of({{"bind.listeners", "A://h:65536"}}), HasSubstr("ports 0 to 65535"));
  EXPECT_THAT(error_of({{"strom.http.listen", "8080"}}), HasSubstr("host:port"));
  EXPECT_THAT(error_of({{"datalake.format", "delta"}}), HasSubstr("one of paimon, iceberg, lance, hudi"));
}

// Options that only make sense together are checked together.
TEST(Options, RefuseContradictions) {
  EXPECT_THAT(error_of({{"advertised.listeners", "CLIENT://h:1"}}), HasSubstr("CLIENT"));
  EXPECT_THAT(error_of({{"internal.listener.name", "INTERNAL"}}), HasSubstr("valid values: FLUSS"));
  EXPECT_THAT(error_of({{"server.data-disk.write-recover-ratio", "0.9"}}),
              HasSubstr("write-limit-ratio, 0.85"));
  EXPECT_THAT(error_of({{"bind.listeners", ""}}), HasSubstr("at least one"));
  EXPECT_THAT(error_of({{"data.dir", ""}}), HasSubstr("data.dir is empty"));
}

// Several data directories stand for data.dir; what there is only once lies in the first. None may lie in
// another.
TEST(Options, SeveralDataDirectories) {
  const Options one = load({{"data.dir", "/d"}}).value();
  EXPECT_THAT(data_dirs(one).value(), ElementsAre("/d"));
  const Options two = load({{"data.dir", "/d"}, {"data.dirs", "/a/1, /a/10"}}).value();
  EXPECT_THAT(data_dirs(two).value(), ElementsAre("/a/1", "/a/10"));
  EXPECT_EQ(two.get(option::kDataDir), "/a/1");
  EXPECT_EQ(two.get(option::kRemoteDataDir), "/a/1/remote.data");
  EXPECT_THAT(error_of({{"data.dirs", "/a/1,"}}), HasSubstr("an empty entry"));
  for (const char* overlap : {"/a,/a/", "/a,/a/b/../c", "x/../y,y/z", "/a/b,/c,/a"})
    EXPECT_THAT(error_of({{"data.dirs", overlap}}), HasSubstr("overlapping directories")) << overlap;
}

TEST(Options, BlankItemsOfAListAreNotNull) {
  for (const std::string_view item : split(" ,,a", ',')) EXPECT_NE(item.data(), nullptr);
}

// Kafka listeners come last, are never internal, and replace the default one.
TEST(Options, ArrangeKafkaListeners) {
  const auto by_default = load({{"kafka.enabled", "true"}, {"bind.listeners", "A://h:1"}});
  EXPECT_THAT(by_default->get(option::kBindListeners),
              ElementsAre(Listener{"A", {"h", 1}}, Listener{"KAFKA", {"localhost", 9092}}));
  EXPECT_EQ(by_default->get(option::kInternalListenerName), "A");
  const auto named = load(
      {{"kafka.enabled", "true"}, {"kafka.listener.names", "J, K"}, {"bind.listeners", "K://h:2,A://h:1"}});
  EXPECT_THAT(named->get(option::kBindListeners),
              ElementsAre(Listener{"A", {"h", 1}}, Listener{"K", {"h", 2}}));
  EXPECT_EQ(named->get(option::kInternalListenerName), "A");
  EXPECT_FALSE(load({{"bind.listeners", "KAFKA://h:1"}})->is_kafka_listener("KAFKA"));
  EXPECT_THAT(error_of({{"kafka.enabled", "true"}, {"bind.listeners", "KAFKA://h:1"}}),
              HasSubstr("only Kafka listeners"));
  EXPECT_THAT(error_of({{"kafka.enabled", "true"}, {"internal.listener.name", "KAFKA"}}),
              HasSubstr("is a Kafka listener"));
  EXPECT_THAT(error_of({{"kafka.enabled", "true"}, {"bind.listeners", "A://h:1,PLAINTEXT://h:9092"}}),
              HasSubstr("add KAFKA://host:port"));
}

// A setting that turns on a feature that does not exist is refused; the same key with the harmless value is
// not.
TEST(Options, RefuseFeaturesThatAreMissing) {
  EXPECT_THAT(error_of({{"remote.data.dirs", "/a,/b"},
                        {"remote.data.dirs.strategy", "WEIGHTED_ROUND_ROBIN"},
                        {"remote.data.dirs.weights", "1"}}),
              HasSubstr("one per directory"));
  EXPECT_THAT(error_of({{"tablet-server.port", "9124"}}), HasSubstr("use bind.listeners"));
  EXPECT_THAT(error_of({{"zookeeper.client.config-path", "/f"}}), HasSubstr("not supported yet"));
  EXPECT_TRUE(load({{"security.protocol.map", "CLIENT:PLAINTEXT"},
                    {"authorizer.enabled", "False"},
                    {"kafka.enabled", "false"},
                    {"datalake.enabled", "false"}})
                  .ok());
}

// Old names work, keys of Fluss without effect are quiet, and only keys that nobody knows are collected, once
// each.
TEST(Options, CollectUnknownKeys) {
  const auto options = load({{"coordinator.io-pool.size", "3"},
                             {"recovery.zookeeper.client.session-timeout", "30 s"},
                             {"zookeeper.client.retry-wait", "1 s"},
                             {"kv.rocksdb.block.blocksize", "4kb"},
                             {"datalake.paimon.warehouse", "/w"},
                             {"client.id", "x"},
                             {"data.dri", "/tpyo"},
                             {"x", "1"},
                             {"data.dri", "/again"}});
  ASSERT_TRUE(options.ok()) << options.error().message;
  EXPECT_EQ(options->get(option::kIoPoolSize), 3);
  EXPECT_EQ(options->get(option::kZooKeeperSessionTimeout), std::chrono::seconds(30));
  EXPECT_THAT(options->unknown_keys(), ElementsAre("data.dri", "x"));
}

// Altered options are those of the configuration with other values; without a value, the default is back.
// What they would be together is checked, too.
TEST(Options, AreAltered) {
  const Options given = load({{"server.data-disk.write-limit-ratio", "0.9"}, {"data.dir", "/d"}}).value();
  const auto altered = given.altered({{"server.data-disk.write-recover-ratio", "0.7"}});
  ASSERT_TRUE(altered.ok()) << altered.error().message;
  EXPECT_EQ(altered->get(option::kDiskWriteRecoverRatio), 0.7);
  EXPECT_EQ(altered->get(option::kDiskWriteLimitRatio), 0.9);
  EXPECT_EQ(altered->get(option::kDataDir), "/d");
  EXPECT_EQ(given.altered({{"server.data-disk.write-limit-ratio", std::nullopt}})
                ->get(option::kDiskWriteLimitRatio),
            0.85);
  EXPECT_THAT(given.altered({{"server.data-disk.write-limit-ratio", "0.5"}}).error().message,
              HasSubstr("write-recover-ratio is 0.8"));
}

// Every dynamic option is one of the catalogue; what can't be altered says why.
TEST(Options, OnlyDynamicOnesCanBeAltered) {
  EXPECT_TRUE(check_alterable("server.data-disk.write-limit-ratio").ok());
  EXPECT_EQ(check_alterable("data.dir").code(), ErrorCode::kConfig);
  EXPECT_THAT(check_alterable("data.dir").error().message, HasSubstr("restart the server"));
  EXPECT_THAT(check_alterable("zookeeper.client.retry-wait").error().message, HasSubstr("no effect"));
  EXPECT_THAT(check_alterable("no.such.key").error().message, HasSubstr("unknown option"));
  size_t dynamic = 0;
  for (const OptionRow& row : option_rows()) dynamic += is_dynamic_option(row.key);
  EXPECT_EQ(dynamic, 16u + switched_defaults().size());
  EXPECT_TRUE(is_secret_option("security.sasl.credentials"));
  EXPECT_FALSE(is_secret_option("data.dir"));
}

TEST(Options, TheSwitchChangesOnlyOptionsThatAreNotSet) {
  const std::string key = "strom.s3.read-only-clients";
  const auto is_on = [](const Result<Options>& options) {
    return options.value().get(option::kS3ReadOnlyClients);
  };
  EXPECT_FALSE(is_on(load({})));
  EXPECT_TRUE(is_on(load({{key, "true"}})));
  EXPECT_FALSE(is_on(load({{key, "false"}, {"strom.defaults", "0.5"}})));
  EXPECT_FALSE(is_on(load({{key, "false"}})->altered({{"strom.defaults", "0.5"}})));
  const Options on = load({{"strom.defaults", "0.5"}}).value();
  EXPECT_TRUE(is_on(on.altered({})));
  EXPECT_FALSE(is_on(on.altered({{key, "false"}})));
  EXPECT_FALSE(is_on(on.altered({{"strom.defaults", ""}})));
  EXPECT_FALSE(is_on(on.altered({{"strom.defaults", std::nullopt}})));
  for (const char* value : {"0.4", "0.5.0", "0.50", "true"}) {
    EXPECT_EQ(error_of({{"strom.defaults", value}}),
              fmt::format("-D: invalid value '{}' for strom.defaults: expected 0.5", value));
  }
}

// The section's table starts each row with the key and its value under the switch.
TEST(Options, ThePageOnUpgradingListsTheSwitchedDefaults) {
  std::vector<std::string> listed;
  std::ifstream page(source_path("docs/operations/upgrading.md"));
  bool in_section = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with('#')) in_section = to_lower(line).contains("defaults");
    if (in_section && line.starts_with("| `")) listed.emplace_back(split(line, '`').at(1));
  }
  std::vector<std::string> expected;
  for (const SwitchedDefault& row : switched_defaults())
    expected.push_back(fmt::format("{}: {}", row.key, row.value));
  EXPECT_EQ(listed, expected);
}

// The sample configuration is readable by the parser once its comment signs are gone, and gives the defaults.
TEST(Options, SampleConfigurationLoads) {
  std::istringstream sample(render_sample_config());
  std::string lines;
  for (std::string line; std::getline(sample, line);) {
    for (const OptionRow& row : option_rows()) {
      if (line.starts_with(fmt::format("# {}: ", row.key)) && !row.default_text.empty())
        lines += line.substr(2) + "\n";
    }
  }
  const auto settings = parse_option_lines(lines, "sample");
  ASSERT_TRUE(settings.ok()) << settings.error().message;
  EXPECT_GT(settings->size(), 25u);
  const auto options = Options::from_settings(*settings);
  ASSERT_TRUE(options.ok()) << options.error().message;
  EXPECT_TRUE(options->unknown_keys().empty());
  EXPECT_EQ(options->get(option::kMaxRequestSize), Options().get(option::kMaxRequestSize));
}

// docs/reference/config.md is what the catalogue says now. `./dev gen` writes it.
TEST(Options, PageIsCurrent) {
  std::ifstream file(source_path("docs/reference/config.md"));
  std::stringstream page;
  page << file.rdbuf();
  EXPECT_EQ(page.str(), render_options_markdown()) << "run ./dev gen";
}

}  // namespace
}  // namespace strom
