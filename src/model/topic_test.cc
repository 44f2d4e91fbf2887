#include "model/topic.h"

#include <set>

#include <gtest/gtest.h>

#include "model/table_options.h"
#include "model/table_path.h"

namespace strom::model {
namespace {

TEST(Topic, EveryValidNameHasATable) {
  EXPECT_EQ(topic_table_name("pg.public.orders-2"), "pg_public_orders-2");
  const std::string longest(kMaxTopicNameLength, 'a');
  std::set<std::string> tables;
  for (const std::string& name :
       {longest, longest.substr(1), std::string("__debezium-heartbeat.pg"), std::string("..."),
        std::string("___"), std::string("._a"), std::string("_schemas")}) {
    EXPECT_TRUE(validate_topic_name(name).ok()) << name;
    EXPECT_TRUE(validate_table_name(topic_table_name(name)).ok()) << name;
    EXPECT_TRUE(tables.insert(topic_table_name(name)).second) << name;
  }
  for (const std::string& name :
       {std::string(), std::string("."), std::string(".."), std::string("a b"), longest + "a"})
    EXPECT_EQ(validate_topic_name(name).code(), ErrorCode::kInvalidTable) << name;
}

TEST(Topic, ATableNeedsTheNameAndLayoutOfItsTopic) {
  const TableDescriptor sent = TableDescriptor::parse_json(topic_descriptor("a.b").to_json()).value();
  EXPECT_TRUE(validate_topic_table("a_b", sent).ok());
  EXPECT_EQ(TableOptions::parse(sent.properties)->topic.name, "a.b");
  EXPECT_FALSE(validate_topic_table("other", sent).ok());
  std::vector<TableDescriptor> changed(4, sent);
  changed[0].schema = SchemaBuilder(sent.schema).column("more", DataType::integer()).build().value();
  changed[1].partition_keys = {"key"};
  changed[2].distribution = Distribution{1, {"key"}};
  changed[3].properties.set(kLogFormatKey, "INDEXED");
  for (const TableDescriptor& descriptor : changed)
    EXPECT_FALSE(validate_topic_table("a_b", descriptor).ok());
}

TEST(Topic, WriterIdsHoldTheProducerAndItsEpoch) {
  for (const Producer producer :
       {Producer{0, 0}, Producer{57'000'000'000'000, 3}, Producer{Producer::kMaxId, INT16_MAX}}) {
    EXPECT_TRUE(Producer::is_producer(producer.writer()));
    EXPECT_EQ(Producer::of(producer.writer()).id, producer.id);
    EXPECT_EQ(Producer::of(producer.writer()).epoch, producer.epoch);
  }
  EXPECT_FALSE(Producer::is_producer(WriterId(int64_t{1} << 53)));
}

}  // namespace
}  // namespace strom::model
