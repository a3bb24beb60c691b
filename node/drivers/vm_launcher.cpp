// The driver "vm". In the instance's namespace tc ties each arm to a tap device, so the guest's card is the arm as far
// as the edge can tell, with the arm's MAC address and in any mode:
//
//   in  ── tc mirred ── tap-in  ── the guest's first card
//   out ── tc mirred ── tap-out ── its second
#include "node/drivers/image_driver.hpp"
#include "node/drivers/named_namespace.hpp"

#include <algorithm>

namespace glocal::node {
namespace {

constexpr std::uint32_t default_guest_mib = 256;
/// QEMU itself with its translated code, and what the guest writes to its disk.
constexpr std::uint32_t emulator_mib = 256;
constexpr std::uint32_t millis_of_a_cpu = 1000;

constexpr auto make_taps = R"(set -e
for arm in in out; do
  ip tuntap add dev tap-$arm mode tap vnet_hdr
  ip link set dev tap-$arm mtu "$GLOCAL_MTU" up
  for ends in "$arm tap-$arm" "tap-$arm $arm"; do
    set -- $ends
    tc qdisc add dev $1 ingress
    tc filter add dev $1 ingress protocol all u32 match u32 0 0 action mirred egress redirect dev $2
  done
done)";

/// Sets `kvm_user` to the words before a program that is to open /dev/kvm.
std::string join_kvm_group() {
  return "group=" + std::to_string(device_group) + R"sh(
[ "$(stat -c %g /dev/kvm 2>/dev/null)" = $group ] && kvm_user="setpriv --groups $group" || kvm_user=
)sh";
}

/// /dev/kvm may open and yet run no guest, as under some hypervisors. So a guest has to show it: one whose boot sector
/// is `mov al, 16; out 0xf4, al`, at which QEMU exits with 33. That takes 0.1 s where KVM works.
constexpr auto choose_accelerator = R"(
echo tcg >/run/accelerator
$kvm_user sh -c 'true <>/dev/kvm' 2>/dev/null || { echo "this user can't open /dev/kvm; the CPU is emulated"; exit; }
printf '\260\020\346\364' >/run/probe; truncate -s 510 /run/probe; printf '\125\252' >>/run/probe; truncate -s 1M /run/probe
$kvm_user timeout -s KILL 2 qemu-system-x86_64 -M q35 -accel kvm -cpu max -m 16 -nodefaults -display none \
  -device isa-debug-exit,iobase=0xf4 -drive file=/run/probe,format=raw,if=virtio
if [ $? = 33 ]; then echo kvm | tee /run/accelerator; else echo "KVM runs no guest here; the CPU is emulated"; fi)";

expected<void, std::string> make_machine(const sandbox_step& run, const model::vnf_class& of,
                                         const std::vector<std::string>& variables) {
  std::string environment, command_line = "console=ttyS0 panic=-1";
  for (const auto& [name, value] : of.environment)
    environment.append(name).append("=").append(value).append("\n");
  for (const auto& each : variables) {
    environment += each + '\n';
    command_line += ' ' + each;
  }
  struct step {
    const char* label;
    std::string line, input;
  };
  for (const auto& [label, line, input] :
       {step{"creating the tap devices", make_taps, ""}, step{"trying KVM", join_kvm_group() + choose_accelerator, ""},
        step{"writing the variables", "cat >/run/variables", environment},
        step{"writing the kernel's arguments", "cat >/run/arguments", command_line + ' ' + of.kernel_arguments}})
    if (const auto done = run(label, line, input, false); !done)
      return unexpected{done.error()};
  return {};
}

/// It holds no text of the class's. A guest that reboots or panics ends QEMU, and is made anew as any dead instance.
std::string qemu_command(const model::vnf_class& of, std::uint32_t guest_mib) {
  const auto cpus = std::max(1U, (of.resources.cpu_millis + millis_of_a_cpu - 1) / millis_of_a_cpu);
  std::string out = join_kvm_group() + R"sh(read -r accelerator </run/accelerator
[ $accelerator = kvm ] && cpu=host || { accelerator=tcg,tb-size=64; cpu=qemu64; kvm_user=; }
exec $kvm_user qemu-system-x86_64 -name "$GLOCAL_INSTANCE" -M q35 -accel $accelerator -cpu $cpu -nodefaults \
  -no-user-config -display none -serial stdio -no-reboot -sandbox on,obsolete=deny,elevateprivileges=deny,spawn=deny \
  -fw_cfg name=opt/glocal/env,file=/run/variables -device virtio-rng-pci \
  -netdev tap,id=in,ifname=tap-in,script=no,downscript=no -netdev tap,id=out,ifname=tap-out,script=no,downscript=no \
  -device "virtio-net-pci,netdev=in,romfile=,mac=$GLOCAL_IN_MAC,host_mtu=$GLOCAL_MTU" \
  -device "virtio-net-pci,netdev=out,romfile=,mac=$GLOCAL_OUT_MAC,host_mtu=$GLOCAL_MTU")sh";
  out += " -m " + std::to_string(guest_mib) + " -smp " + std::to_string(cpus);
  if (!of.image.empty())
    out.append(" -drive if=virtio,snapshot=on,file=").append(shown_image);
  if (!of.kernel.empty())
    out.append(R"sh( -append "$(cat /run/arguments)" -kernel )sh").append(shown_kernel);
  if (!of.initrd.empty())
    out.append(" -initrd ").append(shown_initrd);
  return out;
}

} // namespace

void launch_vm(instance_spec& spec, const std::vector<std::string>& variables) {
  const auto& of = spec.vnf_class;
  const auto guest_mib = of.resources.memory_mib == 0 ? default_guest_mib : of.resources.memory_mib;
  spec.prepare = [of, variables](const sandbox_step& run) { return make_machine(run, of, variables); };
  spec.program = qemu_command(of, guest_mib);
  spec.program_label = "the VM";
  spec.memory_bytes = std::uint64_t{guest_mib + emulator_mib} << 20;
  spec.mounts_kvm = true;
}

} // namespace glocal::node
