#pragma once
// CAF 0.17 keeps the arguments of a function-based actor behind a pointer, which is null if there are none, and
// dereferences it all the same. Nothing is read, but libstdc++'s assertions of debug builds abort there.

#include_next <caf/detail/init_fun_factory.hpp>

#include <memory>
#include <optional>
#include <tuple>
#include <utility>

namespace caf::detail {

template <class Base, class F, bool ReturnsBehavior, bool HasSelfPtr>
class init_fun_factory_helper<Base, F, std::shared_ptr<std::tuple<>>, ReturnsBehavior, HasSelfPtr> final
    : public init_fun_factory_helper_base {
public:
  init_fun_factory_helper(F function, const std::shared_ptr<std::tuple<>>&)
      : with_arguments_{std::move(function), std::tuple<>{}} {}

  behavior operator()(local_actor* self) override {
    if (hook_ != nullptr)
      hook_(self);
    return with_arguments_(self);
  }

private:
  init_fun_factory_helper<Base, F, std::optional<std::tuple<>>, ReturnsBehavior, HasSelfPtr> with_arguments_;
};

} // namespace caf::detail
