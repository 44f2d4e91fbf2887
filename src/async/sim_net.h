// SimFabric: the network between simulated machines: ordered byte streams with delays of the seed's choice.
// Machines have their name as address; "localhost" is the machine itself. Faults: cut links, which lose what
// is on the way and break the connections that use them; stalled links, over which all comes late. A request
// that was sent again over another connection may so arrive twice, and after later ones.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "async/net.h"

namespace strom::async {

class SimWorld;
class SimListener;
struct SimPipe;

class SimFabric {
 public:
  explicit SimFabric(SimWorld& world) : world_(world) {}

  // The network as one process sees it: all calls fail once `*crashed`.
  std::unique_ptr<Network> network_of(const std::string& machine, std::shared_ptr<bool> crashed);

  // Breaks all connections between the two machines, and refuses new ones until heal().
  void cut(const std::string& a, const std::string& b);
  void heal(const std::string& a, const std::string& b);
  bool is_cut(const std::string& a, const std::string& b) const;
  // Refuses new connections in this direction until admit(), and breaks those that have carried nothing yet.
  // To a probe, that looks like a crash.
  void refuse(const std::string& from, const std::string& to);
  void admit(const std::string& from, const std::string& to);
  // In this direction nothing arrives until release(): then all that was sent does, in its order, also that a
  // connection has ended. New connections between the two wait.
  void stall(const std::string& from, const std::string& to);
  void release(const std::string& from, const std::string& to);
  bool is_stalled(const std::string& a, const std::string& b) const;  // in one direction at least
  // Stalls the connections that `client` opens to `server`, as a firewall before the server's ports does.
  // Connections that `server` opens are not affected.
  void block_ports(const std::string& client, const std::string& server);
  void unblock_ports(const std::string& client, const std::string& server);
  // Breaks all connections of a machine and forgets its listeners. Whoever is behind a stalled link does not
  // notice before that is released.
  void cut_machine(const std::string& machine);
  // The bytes that have crossed the link in this direction.
  size_t bytes_sent(const std::string& from, const std::string& to) { return bytes_sent_[{from, to}]; }

 private:
  friend class SimNetwork;
  friend class SimListener;
  friend class SimConnection;

  Duration delay();
  // After `bytes` the writer has closed the connection, if `is_end`.
  void arrive(SimPipe& pipe, Buffer bytes, bool is_end);
  std::vector<std::shared_ptr<SimPipe>> pipes();
  bool is_blocked(const SimPipe& pipe) const;
  bool holds(const SimPipe& pipe) const;
  void deliver_late();

  SimWorld& world_;
  std::map<Address, SimListener*> listeners_;
  std::set<std::pair<std::string, std::string>> cuts_;
  std::set<std::pair<std::string, std::string>> stalled_;   // from, to
  std::set<std::pair<std::string, std::string>> refusing_;  // likewise
  std::set<std::pair<std::string, std::string>> blocked_;   // client, server
  std::vector<std::weak_ptr<SimPipe>> pipes_;
  std::map<std::pair<std::string, std::string>, size_t> bytes_sent_;  // from, to
  int next_port_ = 20000;
};

}  // namespace strom::async
