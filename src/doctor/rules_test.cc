#include "doctor/rules.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::doctor {
namespace {

Evidence sound_cluster() {
  Evidence evidence;
  for (int32_t id = 0; id < 3; ++id) {
    client::ServerStatus status{.open_files = 100,
                                .max_open_files = 65'536,
                                .advertised_listeners = "FLUSS://host:9123",
                                .bind_listeners = "FLUSS://0.0.0.0:9123",
                                .directories = {{"/data", 1000, 500, 0.85}},
                                .remote = {"s3://bucket", "ok"},
                                .config = {{"log.replica.min-in-sync-replicas-number", {"2", "file"}},
                                           {"strom.backup.dir", {"s3://backup", "file"}}}};
    evidence.cluster.tablet_servers.push_back({.id = model::ServerId(id), .state = "live", .status = status});
  }
  evidence.tables.push_back({.path = {"db", "t"}, .replication_factor = 3});
  return evidence;
}

std::string summary(const Evidence& evidence) {
  std::string text;
  for (const Finding& finding : diagnose(evidence, {}))
    text += fmt::format("{} {};", to_string(finding.level), finding.check);
  return text;
}

TEST(DoctorRules, CertificatesThatExpire) {
  Evidence evidence = sound_cluster();
  evidence.cluster.tablet_servers[1].status->certificates = {
      {"a.pem", std::chrono::days(15)}, {"b.pem", std::chrono::days(13)}, {"c.pem", Millis(-1)}};
  EXPECT_EQ(summary(evidence), "error certificate;warning certificate;");
}

TEST(DoctorRules, AdvisesTheDefaultsOnceEveryServerKnowsThem) {
  Evidence evidence = sound_cluster();
  for (auto& server : evidence.cluster.tablet_servers) {
    EXPECT_EQ(summary(evidence), "");
    server.status->config["strom.defaults"].value = "";
  }
  for (auto& server : evidence.cluster.tablet_servers) {
    EXPECT_EQ(summary(evidence), "advice defaults;");
    server.status->config["strom.defaults"].value = "0.5";
  }
  EXPECT_EQ(summary(evidence), "");
}

TEST(DoctorRules, EtcdVersionMembersAndTls) {
  Evidence evidence = sound_cluster();
  auto& members = evidence.cluster.metadata_store.emplace().members;
  members.resize(3);
  for (const char* version : {"", "3", "3.x", "3.5.0", "3.10.1", "4.0.0"}) {
    members[0].version = version;
    EXPECT_EQ(summary(evidence), "") << version;
  }
  members[2].version = "3.4.23";
  EXPECT_EQ(summary(evidence), "warning metadata-store;");
  members.resize(1);
  EXPECT_EQ(summary(evidence), "note metadata-store;");
  auto& config = evidence.cluster.tablet_servers[0].status->config;
  config["security.protocol.map"].value = "FLUSS:SASL";
  config["authorizer.enabled"].value = "true";
  EXPECT_EQ(summary(evidence), "warning metadata-store;note metadata-store;");
}

TEST(DoctorRules, OnlyTheRemedyForS3NamesItsEndpoint) {
  for (const std::string root : {"s3://b/r", "gs://b/r", "file:/r", "/r"}) {
    Evidence evidence = sound_cluster();
    client::RemoteStorageStatus& remote = evidence.cluster.tablet_servers[0].status->remote;
    remote.root = root;
    remote.error = "Permission denied";
    Findings findings;
    check_remote_storage(evidence, findings);
    EXPECT_EQ(findings.at(0).remedy.contains("s3.endpoint"), root.starts_with("s3:")) << root;
  }
}

// The findings that no test on loopback can provoke, and their order.
TEST(DoctorRules, SettingsOfOtherMachines) {
  Evidence evidence = sound_cluster();
  EXPECT_EQ(summary(evidence), "");
  auto& servers = evidence.cluster.tablet_servers;
  servers[0].status->config["s3.endpoint"] = {"http://127.0.0.1:9000", "file"};
  EXPECT_EQ(summary(evidence), "");
  servers[0].status->config["s3.endpoint"] = {"http://127.example.com:9000", "file"};
  EXPECT_EQ(summary(evidence), "note remote-storage;");
  servers[0].status->config["s3.endpoint"] = {"http://store:9000", "file"};
  servers[0].status->advertised_listeners = "FLUSS://localhost:9123";
  servers[1].status->advertised_listeners = "FLUSS://0.0.0.0:9123";
  servers[1].status->remote.state = "disabled";
  servers[2].status->open_files = 65'000;
  evidence.tables[0].replication_factor = 2;
  EXPECT_EQ(summary(evidence),
            "error file-descriptors;warning remote-storage;warning advertised-address;warning replication;"
            "note remote-storage;note advertised-address;");
}

TEST(DoctorRules, ListenerWithoutLoginBesideOneWithLogin) {
  Evidence evidence = sound_cluster();
  client::ServerStatus& status = *evidence.cluster.tablet_servers[0].status;
  status.bind_listeners = "FLUSS://0.0.0.0:9123,Clients://0.0.0.0:9124";
  EXPECT_EQ(summary(evidence), "");
  status.config["security.protocol.map"] = {"FLUSS:PLAINTEXT, Clients : sasl", "file"};
  EXPECT_EQ(summary(evidence), "note open-listener;note authorizer;");
  EXPECT_TRUE(diagnose(evidence, {})[0].message.ends_with("FLUSS://0.0.0.0:9123"));
  status.config["authorizer.enabled"] = {"true", "file"};
  status.config["security.protocol.map"] = {"FLUSS:mTLS,Clients:SASL", "file"};
  EXPECT_EQ(summary(evidence), "");
  status.config["security.protocol.map"] = {"Clients:SASL", "file"};
  EXPECT_EQ(summary(evidence), "note open-listener;");
  status.bind_listeners = "FLUSS://127.0.0.1:9123,Clients://0.0.0.0:9124";
  EXPECT_EQ(summary(evidence), "");
}

// Rows that are hashed evenly are never called skewed; a key that takes most rows always is.
TEST(DoctorRules, SkewHasNoFalseAlarms) {
  std::mt19937 random(7);  // NOLINT: seeded on purpose
  for (int round = 0; round < 50; ++round) {
    Evidence evidence = sound_cluster();
    std::vector<int64_t>& rows = evidence.bucket_rows[{"db", "t"}];
    rows.resize(2 + random() % (round % 2 == 0 ? 8 : 4000));
    const int64_t total = 10'000 + static_cast<int64_t>(random() % 20'000);
    for (int64_t row = 0; row < total; ++row) ++rows[random() % rows.size()];
    EXPECT_EQ(summary(evidence), "") << round;
    rows[random() % rows.size()] += 2 * total;
    EXPECT_EQ(summary(evidence), "warning bucket-skew;") << round;
  }
}

// A lake table lags when it has pending records and its last round is older than freshness plus the limit.
TEST(DoctorRules, LakeLag) {
  Evidence evidence = sound_cluster();
  evidence.lake = client::LakeStatus{.now = model::Timestamp(660'000)};
  evidence.lake->tables.push_back(
      {.path = {"db", "t"}, .freshness = Millis(60'000), .round_time = model::Timestamp(0)});
  evidence.tables[0].usage.lake_pending_records = 1;
  EXPECT_EQ(summary(evidence), "");
  evidence.lake->now = model::Timestamp(660'001);
  EXPECT_EQ(summary(evidence), "warning tiering-lag;");
  evidence.tables[0].usage.lake_pending_records = 0;
  EXPECT_EQ(summary(evidence), "");
}

}  // namespace
}  // namespace strom::doctor
