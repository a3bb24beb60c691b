#pragma once
// Hosts that talk, and the functions between them. Each packet is followed, and what it must never do is
// noted: reach its host past a class of its chain, or by another instance of a stateful class than those before it; or
// reach another tenant.

#include "tests/edges/simulated_cluster.hpp"

namespace glocal::edges {

/// Stands for the edge of a host that is in a LISP site.
inline const std::string in_site = "site";

struct host {
  std::string address;
  /// Where it is now.
  std::string edge;
  std::string attachment = "hosts";
  model::tenant_id tenant = 0;
  /// Until then the site sends to the edge that it has left.
  std::chrono::milliseconds site_errs_until{0};
};

struct connection {
  enum class phase : std::uint8_t { opening, open, closing, over };

  /// Among the hosts.
  std::size_t client = 0, server = 0;
  /// As the client sends it. No two of a tenant at once have the same source port.
  five_tuple tuple{};
  std::string service;
  phase is = phase::opening;
  std::chrono::milliseconds silent_until{0};
  /// It closes as soon as it is open, and never begins again.
  bool is_brief = false;
  /// Who asks, and who only answers.
  bool server_asks = false;
  /// Each of its packets is two fragments; of UDP only.
  bool is_in_pieces = false;
  /// Before each answer comes an ICMP error about the question.
  bool has_errors = false;
  /// When one of its hosts has roamed, until it is answered there and the store has had time to hear of it.
  std::optional<std::chrono::milliseconds> roamed{};
  /// Until then it may get other instances.
  std::chrono::milliseconds is_excused_until{0};
  /// It has lived while its service was gone, or let flows pass for want of the store.
  bool may_pass = false;
  /// Another service takes its flow, which is ended and begins anew if it can't follow.
  bool changes_service = false, has_changed_service = false;
  /// The server's edge has lost its entries, and no packet of the client has come since to make them anew.
  bool is_unknown_at_server = false;
  /// Meanwhile its row may have been missing, so that edge may take the server's packets for replies without a row.
  bool is_unknown_in_store = false;

  /// The classes that it has crossed and must, each with the memory of its function if it is stateful.
  std::string way{};
  /// All classes that it has crossed.
  std::vector<std::string> classes{};
  /// Those functions that have one.
  std::vector<std::string> instances{};
  /// They carry sessions, and one may have handed it on with the store's help.
  bool is_carried = false;
  /// The client's address as the server sees it.
  std::string source{};
  /// And as its NAT does.
  std::string inside{};
  /// Of a server in the site: the edge that the client's packets come from.
  ip_address gleaned{};
  /// When a packet last reached its host, and when an answer did, and an error.
  std::chrono::milliseconds heard{0}, answered{0}, warned{0};
};

class traffic final : public simulated_cluster::surroundings {
public:
  /// Of each connection that is not silent, one question.
  void talk();
  /// Of class names: what it may have been given, by all that its service has been.
  [[nodiscard]] std::set<std::vector<std::string>> chains_of(const connection& it) const;
  /// Where its row belongs: at its client's edge, or that of the server if the client has none.
  [[nodiscard]] const std::string& edge_of(const connection& it) const;
  /// A packet of no service, by which its edge finds it.
  void announce(const host& who) const;
  /// Packets that were sent and have not arrived.
  [[nodiscard]] std::size_t lost() const;

  void receive(const std::string& edge, const std::string& attachment, const bytes& frame) override;
  void receive_in_underlay(const bytes& frame) override;
  [[nodiscard]] bytes cross(const lasting_functions::function& function, bytes frame) override;

  simulated_cluster* cluster = nullptr;
  std::vector<host> hosts;
  /// Of the xTR of the site.
  ip_address site_rloc;
  /// By name, all that each has been, and those that took its traffic.
  std::map<std::string, std::vector<model::service>> services;
  std::vector<connection> connections;
  /// Whether an instance, or its edge, is out or was lately.
  std::function<bool(const std::string&)> is_lost;
  /// For hosts behind several edges: by which one a host sends a connection's packets, and whether one reaches it.
  std::function<std::string(const host&, const connection&)> entry_of = [](const host& who, const connection&) {
    return who.edge;
  };
  std::function<bool(const host&, const std::string&)> is_behind = [](const host& who, const std::string& edge) {
    return who.edge == edge;
  };
  /// Instances that let nothing through.
  std::set<std::string> stuck;
  /// What must not have happened, in words.
  std::vector<std::string> wrongs;

private:
  struct crossing {
    std::string instance, vnf_class;
    /// Empty of a stateless class.
    std::string memory;
    bool may_be_left_out = false;
  };
  /// The last piece has the number behind the first one's.
  enum class form : std::uint8_t { whole, first_piece, last_piece, error };
  struct packet {
    std::size_t connection = 0;
    bool is_of_client = false, is_answer = false;
    std::uint8_t flags = 0;
    form is = form::whole;
    std::vector<crossing> crossed{};
    bool has_arrived = false;
    /// Of its connection, when it was sent.
    bool was_unknown_in_store = false;
  };

  void send(packet what);
  void send_from_site(const packet& what, const bytes& frame);
  /// Nothing of what edges send themselves: checks, and errors about packets.
  [[nodiscard]] std::optional<std::size_t> number_of(const bytes& frame, const dataplane::parsed_packet& parsed) const;
  [[nodiscard]] bytes frame_of(std::size_t number, const std::string& client_address) const;
  /// Whether its service has no stateful class in any branch, or has had none.
  [[nodiscard]] bool may_be_stateless(const connection& it) const;
  /// The entry of a function that carries sessions, made if need be; null if the packet can have none.
  [[nodiscard]] const model::connection* track(const lasting_functions::function& function, const packet& what,
                                               const dataplane::parsed_packet& parsed);
  /// Hosts send none, so it is an edge's.
  void take_reset(const std::string& attachment, const five_tuple& tuple);
  void judge(packet& arrived);
  void note(const packet& about, const std::string& wrong);

  std::vector<packet> packets_;
  /// By the mark of a conntrack entry: the connection that it was made for, and the class that made it.
  std::vector<std::pair<std::size_t, std::string>> marks_;
};

} // namespace glocal::edges
