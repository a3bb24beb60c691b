#include "node/launcher/sandbox.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <cstdio>
#include <fstream>

#include <linux/capability.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

namespace glocal::node {
namespace {

/// As under Ubuntu's AppArmor, the process can then make a user namespace and not map its id. Here that is because it
/// is root without CAP_SETFCAP (user_namespaces(7)).
bool restrict_user_namespaces(int apparmor_setting) {
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> none{};
  return enter_user_namespace() && ::mount("none", "/proc/sys/kernel", "tmpfs", 0, nullptr) == 0 &&
         std::ofstream{"/proc/sys/kernel/apparmor_restrict_unprivileged_userns"} << apparmor_setting << std::endl &&
         ::syscall(SYS_capset, &header, none.data()) == 0;
}

TEST_CASE("a user namespace that gives no capabilities is blamed on AppArmor if that restricts them") {
  const int setting = GENERATE(0, 1);
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  const auto child = ::fork();
  if (child == 0) {
    if (restrict_user_namespaces(setting)) {
      const auto made = sandbox::create("/", [](const auto&) { return false; });
      ::dprintf(ends[1], "%s", made ? "made" : made.error().c_str());
    }
    ::_exit(0);
  }
  ::close(ends[1]);
  ::waitpid(child, nullptr, 0);
  std::array<char, 512> said{};
  CHECK(::read(ends[0], said.data(), said.size() - 1) > 0);
  ::close(ends[0]);
  CHECK_THAT(said.data(), Catch::Contains(setting == 1 ? "sysctl kernel.apparmor_restrict_unprivileged_userns=0"
                                                       : "user.max_user_namespaces"));
}

} // namespace
} // namespace glocal::node
