#include "actors/edge/service/chain_chooser.hpp"

#include "actors/model/keys.hpp"
#include "base/hash.hpp"
#include "dataplane/classify/classifier.hpp"

#include <algorithm>
#include <utility>

namespace glocal::actors {
namespace {

/// Linux's least retransmission timeout.
constexpr double retransmission_us = 200'000;
/// Some MB; edges have a few thousand chains in use.
constexpr std::size_t most_named = 16384;

/// Nothing while a set that decides it is not read.
std::optional<bool> fits(const model::chain_branch& branch, const five_tuple& tuple, const edge_sets* sets,
                         model::tenant_id tenant) {
  dataplane::packet_fields fields;
  fields.source = tuple.source, fields.destination = tuple.destination;
  fields.source_port = tuple.source_port, fields.destination_port = tuple.destination_port;
  fields.protocol = tuple.protocol;
  std::optional<bool> out = false;
  for (std::uint32_t i = 0; i < branch.when.size(); ++i) {
    if (!dataplane::matches(branch.when[i], fields))
      continue;
    using enum dataplane::membership;
    const auto named = branch.sets.find(i);
    const auto answer = named == branch.sets.end() ? yes
                        : sets == nullptr          ? unread
                                                   : sets->ask(tenant, named->second, fields);
    if (answer == yes)
      return true;
    if (answer == unread || answer == elsewhere)
      out.reset();
  }
  return out;
}

} // namespace

double price_us(const model::link_state& link) noexcept {
  return link.delay_us + std::clamp(link.loss, 0.0, 1.0) * retransmission_us;
}

chain_chooser::chain_chooser(const policy::settings& rule, std::vector<std::string> classes, const std::string& edge,
                             std::uint64_t seed, std::vector<model::chain_branch> branches,
                             std::shared_ptr<const edge_sets> sets)
    : rule_{rule}, classes_{std::move(classes)}, branches_{std::move(branches)}, sets_{std::move(sets)},
      routes_(1u << branches_.size()), rates_(classes_.size()) {
  for (std::size_t taken = 0; taken < routes_.size(); ++taken) {
    auto& route = routes_[taken];
    std::vector<std::string> crossed;
    for (std::size_t i = 0; i < classes_.size(); ++i) {
      const auto in = std::ranges::find_if(
          branches_, [&](const auto& branch) { return branch.first <= i && i < branch.first + branch.count; });
      if (in != branches_.end() && (taken >> (in - branches_.begin()) & 1) == 0)
        continue;
      route.classes.push_back(i);
      crossed.push_back(classes_[i]);
    }
    if (!crossed.empty())
      route.planner.emplace(rule_, std::move(crossed), edge, seed + taken);
  }
}

expected<chain_chooser::route*, no_candidate> chain_chooser::route_of(model::tenant_id tenant,
                                                                      const five_tuple& tuple) {
  std::size_t taken = 0;
  for (std::size_t i = 0; i < branches_.size(); ++i) {
    const auto is_taken = fits(branches_[i], tuple, sets_.get(), tenant);
    if (!is_taken)
      return unexpected{no_candidate{classes_[branches_[i].first]}};
    taken |= std::size_t{*is_taken} << i;
  }
  return &routes_[taken];
}

void chain_chooser::per_subscriber(const std::string& vnf_class, bool is_so) {
  if (!is_so)
    rings_.erase(vnf_class);
  else if (rings_.try_emplace(vnf_class).second)
    refresh_ring(vnf_class);
}

void chain_chooser::refresh_ring(const std::string& vnf_class) {
  const auto ring = rings_.find(vnf_class);
  if (ring == rings_.end())
    return;
  std::vector<std::string> reached;
  if (const auto whole = whole_.find(vnf_class); whole != whole_.end())
    reached = whole->second->reached;
  else if (const auto digest = digests_.find(vnf_class); digest != digests_.end())
    for (const auto& each : digest->second.candidates)
      if (!unreachable_.contains(each.node))
        reached.push_back(each.instance);
  ring->second = subscriber_ring{std::move(reached)};
}

shared_chain chain_chooser::kept_to(const shared_chain& chosen, const std::vector<std::string>& used,
                                    explanation* why) const {
  std::vector<std::string> out;
  for (std::size_t place = 0; place < used.size() && used.size() == chosen.instances().size(); ++place) {
    const auto& wanted = chosen.instances()[place];
    if (wanted == used[place] || wanted == model::not_crossed)
      continue;
    if (const auto ring = rings_.find(classes_[place]); ring == rings_.end() || !ring->second.contains(used[place]))
      continue;
    if (out.empty())
      out = chosen.instances();
    out[place] = used[place];
    if (why != nullptr)
      why->reason += "; but its running flows cross " + used[place];
  }
  return out.empty() ? chosen : shared_chain{std::move(out)};
}

shared_chain chain_chooser::of_subscriber(const shared_chain& chosen, model::tenant_id tenant,
                                          const ip_address& subscriber, explanation* why) const {
  auto out = chosen.instances();
  for (std::size_t place = 0; place < out.size(); ++place) {
    const auto ring = rings_.find(classes_[place]);
    if (ring == rings_.end() || ring->second.empty() || out[place] == model::not_crossed)
      continue;
    out[place] = ring->second.instance_of(tenant, subscriber);
    if (why == nullptr)
      continue;
    why->classes[place].clear(); // the policy had no say
    why->reason += subscriber_reason(out[place], classes_[place]);
  }
  return out == chosen.instances() ? chosen : shared_chain{std::move(out)};
}

void chain_chooser::update(const model::class_digest& digest) {
  digests_.insert_or_assign(digest.vnf_class, digest);
  refresh(digest.vnf_class);
}

void chain_chooser::update(const std::string& vnf_class, const members& all) {
  if (all.empty()) {
    whole_.erase(vnf_class);
    return refresh_ring(vnf_class);
  }
  std::vector<std::string> reached;
  for (const auto& [instance, edge] : all)
    if (!unreachable_.contains(edge))
      reached.push_back(instance);
  const policy::maglev_table table{reached};
  whole_[vnf_class] = std::make_shared<const whole_class>(whole_class{all, std::move(reached), table});
  refresh_ring(vnf_class);
}

bool chain_chooser::is_member(const std::string& vnf_class, const std::string& instance) const {
  const auto whole = whole_.find(vnf_class);
  return whole != whole_.end() && std::ranges::binary_search(whole->second->reached, instance);
}

void chain_chooser::when_down(const std::string& vnf_class, model::fallback rule) {
  if (rule == model::fallback::pass ? optional_.insert(vnf_class).second : optional_.erase(vnf_class) > 0)
    refresh(vnf_class);
}

bool chain_chooser::lacks_candidate() const {
  return std::ranges::any_of(classes_, [this](const std::string& vnf_class) {
    const auto known = digests_.find(vnf_class);
    const auto is_reached = [this](const auto& each) { return !unreachable_.contains(each.node); };
    return !optional_.contains(vnf_class) &&
           (known == digests_.end() || std::ranges::none_of(known->second.candidates, is_reached));
  });
}

void chain_chooser::unreachable(std::set<std::string> edges) {
  if (edges == unreachable_)
    return;
  unreachable_ = std::move(edges);
  for (const auto& vnf_class : classes_) {
    refresh(vnf_class);
    if (const auto whole = whole_.find(vnf_class); whole != whole_.end())
      update(vnf_class, whole->second->all);
  }
}

void chain_chooser::refresh(const std::string& vnf_class) {
  const auto known = digests_.find(vnf_class);
  if (known == digests_.end())
    return;
  refresh_ring(vnf_class);
  const auto& digest = known->second;
  std::vector<policy::candidate> candidates;
  std::vector<double> rates;
  candidates.reserve(digest.candidates.size());
  for (const auto& each : digest.candidates) {
    if (unreachable_.contains(each.node))
      continue;
    candidates.push_back(
        {each.instance, each.node, static_cast<double>(each.flows), static_cast<double>(each.capacity)});
    rates.push_back(each.rate_pps);
  }
  if (candidates.empty() && optional_.contains(vnf_class))
    candidates.push_back({std::string{model::bypassed}, ""});
  for (auto& route : routes_)
    if (route.planner) {
      route.planner->update(digest.vnf_class, candidates);
      route.named.clear();
    }
  for (std::size_t i = 0; i < classes_.size(); ++i)
    if (classes_[i] == digest.vnf_class)
      rates_[i] = rates;
}

template <class Change>
void chain_chooser::change_delays(Change change) {
  for (auto& route : routes_)
    if (route.planner)
      change(route.planner->delays());
}

void chain_chooser::update(const model::link_state& link) {
  change_delays([&](policy::delay_table& delays) {
    const auto from = delays.number(link.from), to = delays.number(link.to);
    delays.set(from, to, static_cast<float>(price_us(link)));
  });
}

void chain_chooser::erase_link(const std::string& from, const std::string& to) {
  change_delays([&](policy::delay_table& delays) {
    const auto a = delays.number(from), b = delays.number(to);
    delays.set(a, b, -1);
  });
}

std::uint64_t chain_chooser::similarity(model::tenant_id tenant, const five_tuple& tuple) const {
  const auto hash = [&](const ip_address& address, std::uint64_t seed) {
    return hash_bytes(address.octets.data(), address.octets.size(), seed);
  };
  switch (rule_.reuse) {
  case policy::similarity::none: return 0;
  case policy::similarity::source: return hash(tuple.source, tenant);
  case policy::similarity::destination: return hash(tuple.destination, tenant);
  case policy::similarity::pair: return hash(tuple.destination, hash(tuple.source, tenant));
  }
  return 0;
}

expected<shared_chain, no_candidate> chain_chooser::choose(model::tenant_id tenant, const five_tuple& tuple,
                                                           std::chrono::nanoseconds now, explanation* why,
                                                           const std::string& egress) {
  script_error_.clear();
  const auto route = route_of(tenant, tuple);
  if (!route)
    return unexpected{route.error()};
  auto& taken = **route;
  if (!taken.planner) {
    if (why != nullptr)
      *why = {"the flow takes no branch", 0, false, std::vector<std::vector<weighed_candidate>>(classes_.size())};
    return name(taken, {});
  }
  policy::flow_request flow;
  flow.similarity = similarity(tenant, tuple);
  // Of the flow's key, so that both directions of a connection hash alike. No hand keeps a chain for similar flows.
  if (rule_.kind == policy::kind::consistent)
    flow.hash = policy::random_source::mix(
        flow.similarity != 0 && !whole_.empty() ? flow.similarity : hash_text(model::keys::flow(tenant, tuple)));
  flow.now = now;
  flow.tuple = tuple;
  flow.spares_paths = spares_paths_;
  if (!egress.empty())
    flow.egress = std::as_const(*taken.planner).delays().find(egress);
  const auto chosen = taken.planner->choose(flow);
  if (!chosen)
    return unexpected{no_candidate{taken.planner->classes()[chosen.error().index]}};
  if (chosen->has_script_failed)
    script_error_ = taken.planner->script_error();
  if (why != nullptr)
    explain(taken, *chosen, *why);
  const auto& chain = name(taken, chosen->candidates);
  auto out = whole_.empty() || rule_.kind != policy::kind::consistent ? chain : among_all(chain, flow.hash, why);
  return rings_.empty() ? out : of_subscriber(out, tenant, tuple.source, why);
}

shared_chain chain_chooser::among_all(const shared_chain& of_hands, std::uint64_t hash, explanation* why) const {
  auto out = of_hands.instances();
  for (std::size_t place = 0; place < out.size(); ++place) {
    const auto known = whole_.find(classes_[place]);
    if (known == whole_.end() || known->second->reached.empty() || out[place] == model::not_crossed)
      continue;
    const auto& reached = known->second->reached;
    out[place] = reached[known->second->table.find(hash)];
    if (why == nullptr)
      continue;
    why->classes[place].clear(); // the hand had no say
    why->reason += ", among all " + std::to_string(reached.size()) + " of " + classes_[place];
  }
  return out;
}

const shared_chain& chain_chooser::name(route& taken, const places& candidates) const {
  if (const auto known = taken.named.find(candidates); known != taken.named.end())
    return known->second;
  if (taken.named.size() >= most_named)
    taken.named.clear();
  shared_chain::names out(classes_.size(), std::string{model::not_crossed});
  for (std::size_t i = 0; i < taken.classes.size(); ++i)
    out[taken.classes[i]] = taken.planner->instance(i, candidates[i]);
  return taken.named.emplace(candidates, std::move(out)).first->second;
}

void chain_chooser::explain(const route& taken, const policy::chosen_chain& chosen, explanation& why) const {
  const auto explained = taken.planner->explain(chosen);
  why = {explained.reason, explained.cost, explained.reused,
         std::vector<std::vector<weighed_candidate>>(classes_.size())};
  for (std::size_t i = 0; i < explained.classes.size(); ++i) {
    const auto place = taken.classes[i];
    const auto& rates = rates_[place];
    for (std::size_t k = 0; k < explained.classes[i].size(); ++k) {
      const auto& each = explained.classes[i][k];
      const bool offered = each.cost < policy::not_offered;
      why.classes[place].push_back({each.instance, each.edge, static_cast<std::uint64_t>(each.published),
                                    static_cast<std::uint64_t>(each.own), k < rates.size() ? rates[k] : 0, offered,
                                    each.chosen, each.utilisation, each.delay_us, offered ? each.cost : 0});
    }
  }
}

void chain_chooser::forget(const std::vector<std::string>& instances) {
  std::vector<std::size_t> places;
  std::vector<std::string> crossed;
  for (std::size_t i = 0; i < instances.size(); ++i)
    if (instances[i] != model::not_crossed) {
      places.push_back(i);
      crossed.push_back(instances[i]);
    }
  for (auto& route : routes_)
    if (route.planner && route.classes == places)
      return route.planner->forget(crossed);
}

model::path_id first_path_id(const std::string& service, const std::vector<std::string>& instances) {
  auto hash = hash_text(service);
  for (const auto& instance : instances)
    hash = hash_text(instance, hash);
  const auto id = static_cast<model::path_id>(hash) & 0xfffffe;
  return id == 0 ? 2 : id;
}

model::path_id next_path_id(model::path_id id) noexcept {
  return id == 0xfffffe ? 2 : id + 2;
}

bool is_made_for(model::path_id id, const std::string& service, const std::vector<std::string>& instances) {
  return ((id - first_path_id(service, instances)) & 0xffffff) < 2 * 64;
}

} // namespace glocal::actors
