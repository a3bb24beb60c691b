#pragma once
// The VNF classes of the catalogue, each with its recipe, which is too costly to compute at each look.
// Threading: one owner.

#include "actors/model/model.hpp"
#include "actors/model/recipe.hpp"

#include <map>
#include <string>

namespace glocal::mano {

struct known_class : model::vnf_class {
  /// As recipe_of() says.
  std::uint64_t recipe = 0;
};

class class_table {
public:
  void put(const std::string& name, const model::vnf_class& vnf_class) {
    classes_.insert_or_assign(name, known_class{vnf_class, model::recipe_of(vnf_class)});
  }
  void erase(const std::string& name) { classes_.erase(name); }

  /// Null if it is not in the catalogue.
  [[nodiscard]] const known_class* find(const std::string& name) const {
    const auto found = classes_.find(name);
    return found == classes_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const std::map<std::string, known_class>& all() const noexcept { return classes_; }

private:
  std::map<std::string, known_class> classes_;
};

} // namespace glocal::mano
