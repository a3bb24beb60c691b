#include "dataplane/offload/tc/tc_program.hpp"

#include "base/hash.hpp"
#include "base/log.hpp"
#include "base/os/descriptor.hpp"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <map>
#include <string_view>
#include <system_error>
#include <vector>

#include <net/if.h>
#include <sys/mman.h>

namespace glocal::dataplane {
namespace {

/// tc_program.bpf.c, compiled.
// NOLINTNEXTLINE(modernize-avoid-c-arrays): its size is the file's.
alignas(8) constexpr unsigned char compiled_program[] = {
#include "dataplane/offload/tc/tc_program.bpf.inc"
};

/// Behind the filters that an operator adds, which tc numbers downwards from 49152.
constexpr std::uint32_t filter_priority = 50'000;

int log_of_libbpf(libbpf_print_level level, const char* format, va_list arguments) {
  if (level == LIBBPF_DEBUG)
    return 0;
  std::array<char, 4096> text{};
  (void)std::vsnprintf(text.data(), text.size(), format, arguments);
  spdlog::debug("{}", text.data());
  return 0;
}

std::string text_of(int error) {
  return std::generic_category().message(error);
}

/// Where an owner's program stands on a device.
struct filter_place {
  filter_place(const std::string& owner, unsigned ifindex) {
    libbpf_set_print(log_of_libbpf);
    hook.sz = sizeof hook;
    hook.ifindex = static_cast<int>(ifindex);
    hook.attach_point = BPF_TC_INGRESS;
    filter.sz = sizeof filter;
    filter.handle = static_cast<std::uint32_t>(hash_text(owner)) | 1;
    filter.priority = filter_priority;
  }

  bpf_tc_hook hook{};
  bpf_tc_opts filter{};
};

template <class Info>
bool read_info(const descriptor& of, Info& out) {
  std::uint32_t bytes = sizeof out;
  return of && bpf_obj_get_info_by_fd(of.get(), &out, &bytes) == 0;
}

int map_named(const bpf_object* object, const char* name) {
  return bpf_map__fd(bpf_object__find_map_by_name(object, name));
}

int program_named(const bpf_object* object, const char* name) {
  return bpf_program__fd(bpf_object__find_program_by_name(object, name));
}

std::vector<tc_device> one_for_each_processor() {
  return std::vector<tc_device>(static_cast<std::size_t>(std::max(libbpf_num_possible_cpus(), 1)));
}

} // namespace

expected<std::unique_ptr<tc_program>, std::string> tc_program::load(const std::string& owner, std::uint32_t entries,
                                                                    std::uint32_t meters,
                                                                    const std::set<std::string>& interfaces) {
  libbpf_set_print(log_of_libbpf);
  std::unique_ptr<tc_program> made{new tc_program{owner}};
  made->object_ = bpf_object__open_mem(compiled_program, sizeof compiled_program, nullptr);
  if (made->object_ == nullptr)
    return unexpected{"libbpf can't read the eBPF program: " + text_of(errno)};
  bpf_map__set_max_entries(bpf_object__find_map_by_name(made->object_, "entries"), entries);
  bpf_map__set_max_entries(bpf_object__find_map_by_name(made->object_, "meters"), meters);
  if (std::ranges::none_of(interfaces,
                           [&](const auto& name) { return made->reuse_maps_at(if_nametoindex(name.c_str())); }))
    detach(owner, interfaces);
  if (const int error = -bpf_object__load(made->object_); error == EPERM)
    return unexpected{
        std::string{"loading an eBPF program needs CAP_BPF and CAP_NET_ADMIN outside any user namespace; run as root"}};
  else if (error != 0)
    return unexpected{"the kernel refuses the eBPF program: " + text_of(error) + "; it has run on Linux 6.1 and 7.3"};
  if (!made->map_memory())
    return unexpected{"the eBPF maps can't be mapped into memory: " + text_of(errno)};
  return made;
}

/// All of them or none.
bool tc_program::reuse_maps_at(unsigned ifindex) {
  filter_place former{owner_, ifindex};
  if (ifindex == 0 || bpf_tc_query(&former.hook, &former.filter) != 0)
    return false;
  std::array<std::uint32_t, 5> ids{}; // of all the program's maps
  bpf_prog_info program{};
  program.nr_map_ids = ids.size();
  program.map_ids = reinterpret_cast<std::uintptr_t>(ids.data());
  if (!read_info(descriptor{bpf_prog_get_fd_by_id(former.filter.prog_id)}, program) || program.nr_map_ids != ids.size())
    return false;
  std::map<bpf_map*, descriptor> found;
  for (const auto id : ids) {
    descriptor map{bpf_map_get_fd_by_id(id)};
    bpf_map_info about{};
    auto* ours = read_info(map, about) ? bpf_object__find_map_by_name(object_, about.name) : nullptr;
    if (ours == nullptr || about.value_size != bpf_map__value_size(ours) ||
        about.max_entries != bpf_map__max_entries(ours))
      return false;
    if (const std::uint32_t first = 0; std::string_view{about.name} == "control") {
      const auto control = std::make_unique<tc_control>();
      if (bpf_map_lookup_elem(map.get(), &first, control.get()) != 0 || control->layout != tc_layout)
        return false;
    }
    found[ours] = std::move(map);
  }
  return std::ranges::all_of(found,
                             [](const auto& each) { return bpf_map__reuse_fd(each.first, each.second.get()) == 0; });
}

bool tc_program::map_memory() {
  const auto map = [&](const char* name, std::size_t bytes) {
    auto* at = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_POPULATE, map_named(object_, name), 0);
    return at != MAP_FAILED ? at : nullptr;
  };
  control_ = static_cast<tc_control*>(map("control", sizeof(tc_control)));
  const auto map_all = [&]<class Value>(const char* name, std::span<Value>& into) {
    const std::size_t count = bpf_map__max_entries(bpf_object__find_map_by_name(object_, name));
    if (auto* first = map(name, count * sizeof(Value)))
      into = {static_cast<Value*>(first), count};
    return !into.empty();
  };
  return control_ != nullptr && map_all("entries", entries_) && map_all("meters", meters_);
}

tc_program::~tc_program() {
  if (control_ != nullptr)
    munmap(control_, sizeof *control_);
  if (!entries_.empty())
    munmap(entries_.data(), entries_.size_bytes());
  if (!meters_.empty())
    munmap(meters_.data(), meters_.size_bytes());
  bpf_object__close(object_);
}

void tc_program::detach(const std::string& owner, const std::set<std::string>& interfaces) {
  for (const auto& name : interfaces)
    if (const auto ifindex = if_nametoindex(name.c_str()); ifindex != 0) {
      filter_place place{owner, ifindex};
      (void)bpf_tc_detach(&place.hook, &place.filter);
    }
}

bool tc_program::probe_whole_frames() const {
  std::array<std::uint8_t, 128> frame{};
  frame[12] = 0x08; // IPv4
  frame[14] = 0x45;
  bpf_test_run_opts run{};
  run.sz = sizeof run;
  run.data_in = frame.data();
  run.data_size_in = frame.size();
  return bpf_prog_test_run_opts(program_named(object_, "glocal_probe"), &run) == 0 && run.retval == 1;
}

int tc_program::socket_filter() const {
  return program_named(object_, "glocal_filter");
}

expected<void, std::string> tc_program::attach(unsigned ifindex) {
  forget_deleted_devices();
  if (const int error =
          -bpf_map_update_elem(map_named(object_, "devices"), &ifindex, one_for_each_processor().data(), BPF_NOEXIST);
      error != 0 && error != EEXIST)
    return unexpected{text_of(error)};
  filter_place place{owner_, ifindex};
  place.filter.prog_fd = program_named(object_, "glocal_forward");
  place.filter.flags = BPF_TC_F_REPLACE;
  int error = -bpf_tc_hook_create(&place.hook);
  if (error == 0 || error == EEXIST)
    error = -bpf_tc_attach(&place.hook, &place.filter);
  if (error == 0)
    return {};
  (void)bpf_map_delete_elem(map_named(object_, "devices"), &ifindex);
  return unexpected{text_of(error) + (error == ENOENT ? "; try: modprobe -a sch_ingress cls_bpf" : "")};
}

void tc_program::forget_deleted_devices() const {
  const auto devices = map_named(object_, "devices");
  std::vector<unsigned> deleted;
  std::array<char, IF_NAMESIZE> name{};
  unsigned ifindex = 0; // no device has it, so the walk begins at the first
  while (bpf_map_get_next_key(devices, &ifindex, &ifindex) == 0)
    if (if_indextoname(ifindex, name.data()) == nullptr && errno == ENXIO)
      deleted.push_back(ifindex);
  for (const auto each : deleted)
    (void)bpf_map_delete_elem(devices, &each);
}

std::uint64_t tc_program::frames_left_at(unsigned ifindex) const {
  auto parts = one_for_each_processor();
  std::uint64_t sum = 0;
  if (bpf_map_lookup_elem(map_named(object_, "devices"), &ifindex, parts.data()) == 0)
    for (const auto& each : parts)
      sum += each.left;
  return sum;
}

expected<tc_abilities, std::string> probe_tc() {
  const auto loaded = tc_program::load({}, tc_ways, 1, {});
  if (!loaded)
    return unexpected{loaded.error()};
  return tc_abilities{(*loaded)->probe_whole_frames()};
}

std::string to_string(const tc_abilities& abilities) {
  return abilities.whole_frames
             ? "tc-eBPF; segmentation-offloaded frames cross whole"
             : "tc-eBPF; segmentation-offloaded frames enter tunnels whole, and have to be segmented "
               "on the underlay, because this kernel lacks BPF_F_ADJ_ROOM_DECAP_L4_UDP";
}

} // namespace glocal::dataplane
