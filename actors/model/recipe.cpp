#include "actors/model/recipe.hpp"

#include "actors/model/driver_traits.hpp"
#include "base/hash.hpp"

namespace glocal::model {

std::uint64_t recipe_of(const vnf_class& of) {
  auto hash = hash_text(of.driver);
  for (const auto& command : of.setup)
    hash = hash_text(command, hash);
  hash = hash_text(of.command, hash);
  if (of.ports)
    for (const auto* port : {&of.ports->in, &of.ports->out})
      hash = hash_text(port->interface + ' ' + to_string(port->address) + ' ' + to_string(port->peer), hash);
  if (of.rewrites)
    hash = hash_text("rewrites", hash);
  if (of.nat) // a running instance takes another pool
    hash = hash_text("nat", hash);
  if (of.mode != vnf_mode::routed)
    hash = hash_text(of.mode == vnf_mode::mirror ? "mirror" : "transparent", hash);
  if (!of.translations.empty())
    hash = hash_text(of.translations, hash);
  if (of.whole_frames)
    hash = hash_text(*of.whole_frames ? "whole frames" : "plain frames", hash);
  if (of.sessions)
    hash = hash_text(*of.sessions ? "sessions" : "no sessions", hash);
  if (of.bypass != bypass_mode::never)
    hash = hash_text(of.bypass == bypass_mode::marked ? "bypass marked" : "bypass established", hash);
  if (traits_of_driver(of.driver).runs_images) {
    for (const auto* text : {&of.image, &of.kernel, &of.initrd, &of.kernel_arguments})
      hash = hash_text(*text, hash);
    for (const auto& word : of.arguments)
      hash = hash_text(word, hash);
    for (const auto* texts : {&of.environment, &of.files})
      for (const auto& [name, text] : *texts)
        hash = hash_text(text, hash_text(name, hash));
    hash = hash_text(std::to_string(of.resources.cpu_millis) + ' ' + std::to_string(of.resources.memory_mib), hash);
  }
  return hash | 1;
}

} // namespace glocal::model
