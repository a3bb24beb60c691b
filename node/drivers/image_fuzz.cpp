// A reference to an image reads back as it was printed, and no index or manifest names a blob outside its layout.
// The search for an architecture ends, although every file that it reads has the same text.

#include "node/drivers/image_architecture.hpp"
#include "node/drivers/image_source.hpp"

#include <cstdint>
#include <cstdlib>

extern "C" std::size_t glocal_fuzz_seed_input(std::size_t index, std::uint8_t* out, std::size_t capacity) {
  const auto digest = "sha256:" + std::string(64, 'a');
  const std::string samples[] = {
      "oci:/images/fw:v1@" + digest,
      "docker://localhost:5000/fw:v1@" + digest,
      "docker-archive:/fw.tar:fw:v1",
      R"([{"Config":"a.json","RepoTags":["fw:v1"]}])",
      R"({"architecture":"arm64","a":{"Config":"a.json"}})",
      R"({"manifests":[{"mediaType":"a","annotations":{"org.opencontainers.image.ref.name":"v1"},"digest":")" + digest +
          R"("}]})",
      R"({"config":{"digest":")" + digest + R"("},"layers":[{"digest":")" + digest + R"("}]})"};
  return index < std::size(samples) ? samples[index].copy(reinterpret_cast<char*>(out), capacity) : 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace glocal::node;
  const std::string_view text{reinterpret_cast<const char*>(data), size};
  if (const auto image = parse_image_reference(text); image && to_string(*image) != text)
    std::abort();
  for (const auto& blob : blobs_named_in(text).value_or(std::vector<blob_reference>{}))
    if (blob.digest.find_first_of("./") != std::string::npos)
      std::abort();
  for (const auto* image : {"oci:/fw", "docker-archive:/fw.tar:fw:v1"})
    (void)check_architecture(parse_image_reference(image).value(), [&](const auto&) { return std::string{text}; });
  return 0;
}
