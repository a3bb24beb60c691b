// Real containers and the steps before a VM, in namespaces of the test's own. Root stays root, so its functions get
// ids.
#include "node/drivers/image_driver.hpp"

#include "node/drivers/function_log.hpp"
#include "node/drivers/image_source.hpp"
#include "tests/support/own_namespaces.hpp"
#include "tests/support/skip.hpp"

#include <catch2/catch.hpp>

namespace glocal::node {
namespace {

[[gnu::constructor]] void before_main(int argc, char** argv) {
  enter_own_namespaces(argc, argv, /*keeps_root=*/true);
}

struct edge_with_image {
  edge_with_image() {
    shell("mkdir -p root/bin; cp /bin/busybox root/bin; ln -s busybox root/bin/sh;"
          "cp -L --parents $(ldd /bin/busybox | grep -o '/[^ ]*') /bin/busybox root;"
          "umoci init --layout layout; umoci new --image layout:v1");
    add_layer("--owner 0 --group 0 -C root .");
    spec.name = "fw-0";
    spec.in_interface = "fw-0-in";
    spec.out_interface = "fw-0-out";
    spec.vnf_class.driver = "container";
  }
  ~edge_with_image() {
    (void)namespaces->stop_all({});
    std::filesystem::remove_all(directory);
  }

  static std::string new_directory() {
    std::string name = "/tmp/image_driver_test.XXXXXX";
    return ::mkdtemp(name.data());
  }
  void shell(const std::string& line) const {
    const auto done = run_checked({.argv = {"sh", "-ec", "cd " + directory + "; " + line + "; chmod -R a+rX ."}});
    if (!done)
      FAIL(done.error().message);
  }
  /// @param members arguments of tar.
  void add_layer(const std::string& members) const {
    shell("tar -cf layer.tar " + members + "; umoci raw add-layer --image layout:v1 layer.tar");
  }
  expected<started_instance, driver_error> start_container(const std::string& line) {
    const auto image = parse_image_reference("oci:" + directory + "/layout:v1").value();
    spec.vnf_class.image = to_string(image) + "@" + read_local_image(image, {})->digest;
    spec.vnf_class.command = "{ " + line + "; } >/said 2>&1; busybox mv /said /all; exec busybox sleep 1000";
    const auto images = std::make_shared<image_store>(directory + "/store", file_rules{});
    return image_driver{namespaces, images, launch_container}.start(spec);
  }
  std::string output_of(const std::string& line) {
    if (const auto started = start_container(line); !started)
      FAIL(started.error().message);
    const auto said = namespaces->run_inside(
        spec.name, "until cat /run/container/rootfs/all; do sleep 0.01; done 2>/dev/null", "", std::chrono::minutes{1});
    if (!said)
      FAIL(said.error().message);
    return *said;
  }

  const std::string directory = new_directory();
  const std::shared_ptr<netns_driver> namespaces = std::make_shared<netns_driver>(directory + "/records");
  instance_spec spec;
};

bool gives_ids() {
  const bool is_root = run_checked({.argv = {"grep", "-q", "4294967295", "/proc/self/uid_map"}}).has_value();
  if (!is_root)
    skip_test("only root has user ids to give");
  return is_root;
}

TEST_CASE_METHOD(edge_with_image, "a container has localhost and its own name as hosts, and the machine's resolvers") {
  const auto resolvers = run({.argv = {"cat", "/etc/resolv.conf"}})->output;
  CHECK(output_of("busybox cat /etc/hosts /etc/resolv.conf") ==
        "127.0.0.1 localhost\n::1 localhost ip6-localhost\n127.0.1.1 fw-0\n" + resolvers);
}

TEST_CASE_METHOD(edge_with_image, "a class's files come before the default hosts and resolvers") {
  spec.vnf_class.files = {{"/etc/hosts", "192.0.2.1 licence\n"}, {"/etc/resolv.conf", "nameserver 192.0.2.53\n"}};
  CHECK(output_of("busybox cat /etc/hosts /etc/resolv.conf") == "192.0.2.1 licence\nnameserver 192.0.2.53\n");
}

TEST_CASE_METHOD(edge_with_image, "a volume is a directory with what the image has there, also behind links") {
  shell("mkdir -p more/var more/rules; echo drop >more/rules/all; ln -s /run more/var/run; ln -s ../../.. more/var/up");
  add_layer("--owner 0 --group 0 -C more .");
  shell("umoci config --image layout:v1 --config.volume '/var/lib/my data' --config.volume /rules"
        " --config.volume /var/run/fw --config.volume /var/up/top");
  CHECK(output_of("busybox touch '/var/lib/my data/x' /run/fw/x /top/x && busybox cat /rules/all") == "drop\n");
}

TEST_CASE_METHOD(edge_with_image, "a volume behind a loop of links is named") {
  shell("ln -s loop loop");
  add_layer("--owner 0 --group 0 loop");
  shell("umoci config --image layout:v1 --config.volume /loop/data");
  const auto started = start_container("true");
  REQUIRE_FALSE(started);
  CHECK_THAT(started.error().message, Catch::Contains("/loop: too many levels of symbolic links"));
}

TEST_CASE_METHOD(edge_with_image, "a file whose owner is beyond a function's ids is named as the cause", "[root]") {
  if (!gives_ids())
    return;
  shell("touch last beyond");
  add_layer("--owner 65535 --group 65535 last");
  CHECK(output_of("busybox stat -c %u /last") == "65535\n");
  REQUIRE(namespaces->stop(spec.name));
  add_layer("--owner 100000 beyond");
  const auto started = start_container("true");
  REQUIRE_FALSE(started);
  CHECK_THAT(started.error().message, Catch::Contains("beyond") && Catch::Contains("id above 65535"));
}

TEST_CASE_METHOD(edge_with_image, "a VM may open /dev/kvm by that file's group, unless it is root's", "[root]") {
  if (!gives_ids())
    return;
  const std::string group = GENERATE("4242", "0");
  // A plain file stands for the device.
  shell("mkdir -p /run/dev/net; for each in null zero full random urandom tty net/tun; do cp -a /dev/$each "
        "/run/dev/$each;"
        "done; install -m 660 -g " +
        group + " /dev/null /run/dev/kvm; mount --bind /run/dev /dev");
  launch_vm(spec, {});
  spec.program.clear();
  const auto started = namespaces->start(spec);
  shell("umount -l /dev; rm -r /run/dev");
  if (!started)
    FAIL(started.error().message);
  CHECK_THAT(read_log(namespaces->log_of(spec), 4096),
             Catch::Contains(group == "0" ? "can't open /dev/kvm" : "KVM runs no guest here"));
}

} // namespace
} // namespace glocal::node
