// Runs the real driver of table mirrors between two simulated clusters, while both and the worker fail. After
// each round of faults, every target has the rows of its source.
#include <gtest/gtest.h>

#include "async/sim_net.h"
#include "client/append_writer.h"
#include "client/upsert_writer.h"
#include "ingest/jobs.h"
#include "tests/sim/pipelines/pipeline_world.h"
#include "tests/sim/seeds.h"

namespace strom::sim {
namespace {

using async::Task;
using namespace std::chrono_literals;

class TableScenario {
 public:
  explicit TableScenario(uint64_t seed)
      : world_(seed),
        source_(world_,
                {.machine = "source",
                 .options = {{"strom.scrub.interval", "1 h"}, {"server.data-disk.check-interval", "1 h"}}}),
        pipes_(world_, {ingest::check_pipeline, ingest::run_pipeline}) {
    source_.start().value();
    connection_ = pipes_.connect("source");
    admin_.emplace(*connection_);
    pipes_.run(admin_->create_database("mirror", {}, client::IfExists::kFail, pipes_.until())).value();
    create_table("keyed");
    create_table("log");
    model::Pipeline pipeline{.name = kPipeline, .from = "fluss://source:9123", .include = {"mirror.*"}};
    pipeline.settings.set("mode", "mirror");
    const auto created = pipes_.change({.pipeline = std::move(pipeline)});
    STROM_CHECK(created.ok(), "{}; seed {}", created.error().message, seed);
  }

  ~TableScenario() {
    pipes_.run(connection_->close());
    EXPECT_TRUE(source_.stop().ok());
  }

  // Returns the first broken promise, or an empty string.
  std::string run() {
    for (int round = 0; round < 2 && pipes_.violation().empty(); ++round) {
      for (uint64_t steps = world_.random(20, 60); steps > 0; --steps) step();
      pipes_.heal();
      if (world_.chance(0.3)) {
        pipes_.expect(pipes_.sync({.targets = {"keyed"}}).ok(), "the sync of one table has failed");
        pipes_.expect_equal("keyed", rows_of(pipes_.connection(), "keyed"), rows_of(*connection_, "keyed"));
      }
      const Status synced = pipes_.sync();
      pipes_.expect(synced.ok(),
                    synced.ok() ? "" : synced.error().message + ": " + pipes_.status().first_error());
      for (const auto& [name, columns] : tables_) {
        if (synced.ok())
          pipes_.expect_equal(name, rows_of(pipes_.connection(), name), rows_of(*connection_, name));
      }
    }
    return pipes_.violation();
  }

 private:
  void create_table(const std::string& name) {
    model::SchemaBuilder schema;
    schema.column("id", model::DataType::big_int()).column("v", model::DataType::big_int());
    if (name != "log") schema.primary_key({"id"});
    const model::TableDescriptor table{
        .schema = schema.build().value(),
        .distribution = model::Distribution{static_cast<int32_t>(world_.random(1, 3)), {"id"}}};
    pipes_.run(admin_->create_table({"mirror", name}, table, client::IfExists::kFail, pipes_.until()))
        .value();
    tables_[name] = 2;
    pipes_.run(write(name, world_.random(0, 30))).value();
  }

  format::RowValue new_row(const std::string& name) {
    format::RowValue row{std::vector<format::Value>(tables_.at(name), ++next_value_)};
    row.fields[0] = static_cast<int64_t>(world_.random(0, 19));
    return row;
  }

  Task<Status> write(std::string name, uint64_t rows) {
    const async::Deadline deadline = pipes_.until();
    if (name == "log") {
      auto writer =
          STROM_CO_TRY(co_await client::AppendWriter::open(*connection_, {"mirror", name}, {}, deadline));
      for (; rows > 0; --rows) (co_await writer->append(new_row(name), deadline)).value();
      const Status flushed = co_await writer->flush(deadline);
      co_await writer->close();
      co_return flushed;
    }
    auto writer =
        STROM_CO_TRY(co_await client::UpsertWriter::open(*connection_, {"mirror", name}, {}, deadline));
    for (; rows > 0; --rows) {
      format::RowValue row = new_row(name);
      (co_await (world_.chance(0.2) ? writer->remove(row, deadline) : writer->upsert(row, deadline))).value();
    }
    const Status flushed = co_await writer->flush(deadline);
    co_await writer->close();
    co_return flushed;
  }

  void step() {
    const auto chosen = static_cast<ptrdiff_t>(world_.random(0, tables_.size() - 1));
    auto& [name, columns] = *std::next(tables_.begin(), chosen);
    const uint64_t kind = world_.random(0, 99);
    if (kind < 78) {
      pipes_.run(write(name, world_.random(1, 5))).value();
    } else if (kind < 82) {
      const model::ColumnChanges changes{
          .add = {{{fmt::format("c{}", columns++), model::DataType::big_int()}}}};
      pipes_.run(admin_->alter_columns({"mirror", name}, changes, pipes_.until())).value();
    } else if (kind < 84) {
      if (!tables_.contains("later")) create_table("later");
    } else if (kind < 87) {
      source_.crash(async::Crash::kProcess);
      pipes_.wait(Millis(world_.random(0, 3000)));
      source_.start().value();
    } else if (kind < 89) {
      pipes_.heal();
      (void)pipes_.order(model::PipelineAction::kResync, {"mirror." + name});
    } else {
      pipes_.break_something();
    }
    pipes_.wait(Millis(world_.random(0, world_.chance(0.1) ? 2000 : 200)));
  }

  std::multiset<std::string> rows_of(client::Connection& cluster, const std::string& name) {
    std::multiset<std::string> rows;
    for (const NamedRow& row : pipes_.rows({"mirror", name}, &cluster)) rows.insert(to_string(row));
    return rows;
  }

  async::SimWorld world_;
  SimServer source_;
  PipelineWorld pipes_;
  std::unique_ptr<client::Connection> connection_;
  std::optional<client::Admin> admin_;
  std::map<std::string, size_t> tables_;  // the number of columns of each
  int64_t next_value_ = 0;
};

TEST(TableMirrorSimulation, ManySeeds) {
  for (const uint64_t seed : seeds(20, 5000)) ASSERT_EQ(TableScenario(seed).run(), "") << run_again(seed);
}

}  // namespace
}  // namespace strom::sim
