// The images are made by umoci and skopeo, and their digests are what those and sha256sum say.
#include "node/drivers/image_source.hpp"
#include "node/drivers/image_store.hpp"
#include "node/process.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>

namespace glocal::node {
namespace {

struct made_images {
  made_images() {
    std::string name = "/tmp/image_store_test.XXXXXX";
    directory = ::mkdtemp(name.data());
    shell("echo first >file; tar -cf layer.tar file; umoci init --layout layout; umoci new --image layout:v1;"
          "umoci raw add-layer --image layout:v1 layer.tar; umoci gc --layout layout; chmod -R a+rX .");
  }
  ~made_images() { std::filesystem::remove_all(directory); }

  std::string shell(const std::string& line) const {
    const auto done = run_checked({.argv = {"sh", "-ec", "cd " + directory + "; " + line}});
    if (!done)
      FAIL(done.error().message);
    return done->substr(0, done->find('\n'));
  }
  [[nodiscard]] image_reference named(const std::string& transport, const std::string& rest) const {
    return parse_image_reference(transport + directory + "/" + rest).value();
  }
  [[nodiscard]] std::string problem_of(const image_reference& image) const {
    const auto read = read_local_image(image, rules);
    return read ? "none" : read.error().message;
  }
  [[nodiscard]] image_reference pinned(image_reference image) const {
    REQUIRE(problem_of(image) == "none");
    image.digest = read_local_image(image, rules)->digest;
    return image;
  }

  std::string directory;
  file_rules rules;
};

TEST_CASE_METHOD(made_images, "a layout is pinned by its manifest, and a file by its content") {
  CHECK(pinned(named("oci:", "layout:v1")).digest == shell("skopeo inspect --format '{{.Digest}}' oci:layout:v1"));
  CHECK(pinned(named("oci:", "layout")).digest == pinned(named("oci:", "layout:v1")).digest);
  CHECK(pinned(named("", "file")).digest == "sha256:" + shell("sha256sum file | cut -c-64"));
}

TEST_CASE_METHOD(made_images, "an image that is missing, damaged or replaced is named") {
  CHECK(read_local_image(named("oci:", "nothing:v1"), rules).error().is_missing);
  CHECK_THAT(problem_of(named("oci:", "layout:v2")), Catch::Contains("it has no image v2; it has: v1@sha256:"));
  CHECK_THAT(problem_of(named("docker-archive:", "layer.tar")), Catch::Contains("it has no manifest.json"));
  shell("skopeo copy -q oci:layout:v1 docker-archive:saved.tar; truncate -s 700 saved.tar; chmod a+r saved.tar");
  CHECK_THAT(problem_of(named("docker-archive:", "saved.tar")), Catch::Contains("it is damaged"));

  const auto file = pinned(named("", "file"));
  shell("echo second >file");
  CHECK_THAT(problem_of(file), Catch::Contains("damaged or was replaced"));

  const auto layer = shell("skopeo inspect --format '{{index .Layers 0}}' oci:layout:v1 | cut -c8-");
  shell("echo more >>layout/blobs/sha256/" + layer);
  CHECK_THAT(problem_of(named("oci:", "layout:v1")), Catch::Contains(layer + ": it is damaged"));
  shell("rm layout/blobs/sha256/" + layer);
  CHECK_THAT(problem_of(named("oci:", "layout:v1")), Catch::Contains(layer + ": No such file"));
}

TEST_CASE_METHOD(made_images, "no private file is read as an image, whichever way leads to it") {
  shell("echo decoy >private; chmod 600 private; ln -s private link; mkfifo pipe;"
        "mkdir -m 700 closed; cp -p file closed; cp -p file secret;"
        "for blob in layout/blobs/sha256/*; do ln -sf ../../../private $blob; done");
  rules.secrets = {directory + "/secret"};
  for (const auto* name : {"private", "link", "closed/file", "secret"})
    CHECK_THAT(problem_of(named("", name)), Catch::Contains("every user must be allowed to read"));
  CHECK_THAT(problem_of(named("oci:", "layout:v1")), Catch::Contains("every user must be allowed to read"));
  CHECK_THAT(problem_of(named("", "pipe")), Catch::Contains("not a regular file"));
}

TEST_CASE_METHOD(made_images, "an image for another architecture is refused in every form") {
  shell("umoci config --image layout:v1 --tag arm --architecture arm64; tar -C layout -czf both.tgz .;"
        "for tag in v1 arm; do skopeo copy -q oci:layout:$tag docker-archive:$tag.tar:fw:$tag; done; chmod -R a+rX .");
  for (const auto& image : {named("oci:", "layout:v1"), named("oci-archive:", "both.tgz:v1"),
                            named("docker-archive:", "v1.tar"), named("docker-archive:", "v1.tar:fw:v1")})
    CHECK(problem_of(pinned(image)) == "none");
  auto archive = named("docker-archive:", "arm.tar");
  archive.digest = pinned(named("", "arm.tar")).digest;
  for (const auto& image : {named("oci:", "layout:arm"), named("oci-archive:", "both.tgz:arm"),
                            named("docker-archive:", "arm.tar:fw:arm"), archive})
    CHECK_THAT(problem_of(image), Catch::EndsWith("it is built for arm64; edges need an image for amd64"));

  // As an image from a registry, which only the edge sees.
  const auto copies = image_store{directory + "/store", rules}.fetch("a", {archive}, std::chrono::minutes{1}, {});
  REQUIRE_FALSE(copies);
  CHECK_THAT(copies.error(), Catch::Contains("it is built for arm64"));
}

TEST_CASE_METHOD(made_images, "a list of platforms passes if one of them fits") {
  const std::string second = GENERATE("amd64", "riscv64");
  shell("umoci config --image layout:v1 --tag second --architecture " + second + R"sh(
    umoci config --image layout:v1 --architecture arm64
    sum=$(sha256sum layout/index.json | cut -c-64); mv layout/index.json layout/blobs/sha256/$sum
    printf '{"manifests":[{"mediaType":"application/vnd.oci.image.index.v1+json","digest":"sha256:%s"}]}' $sum \
      >layout/index.json; chmod -R a+rX .)sh");
  CHECK_THAT(problem_of(named("oci:", "layout")), Catch::Contains(second == "amd64" ? "none" : "for arm64, riscv64;"));
}

TEST_CASE_METHOD(made_images, "what docker save writes may be compressed with gzip") {
  shell("skopeo copy -q oci:layout:v1 docker-archive:saved.tar; gzip saved.tar; chmod a+r saved.tar.gz");
  image_store store{directory + "/store", rules};
  const auto copies = store.fetch("a", {pinned(named("docker-archive:", "saved.tar.gz"))}, std::chrono::minutes{1}, {});
  if (!copies)
    FAIL(copies.error());
  CHECK(shell("umoci unpack --rootless --image " + copies->at(0).string() + ":image bundle; cat bundle/rootfs/file") ==
        "first");
}

TEST_CASE_METHOD(made_images, "a copy outlives its source, and goes with the last instance that uses it") {
  image_store store{directory + "/store", rules};
  const std::vector images{pinned(named("oci:", "layout:v1")), pinned(named("", "file"))};
  const auto fetch = [&](const std::string& instance) {
    return store.fetch(instance, images, std::chrono::minutes{1}, {});
  };
  const auto copies = fetch("a");
  REQUIRE(copies);
  shell("rm -r layout file");
  CHECK(fetch("b").value() == *copies);
  store.release("a");
  CHECK(shell("umoci unpack --rootless --image " + copies->at(0).string() + ":image bundle; cat bundle/rootfs/file") ==
        "first");
  CHECK(shell("cat " + copies->at(1).string()) == "first");
  store.release("b");
  CHECK(shell("find store -type f").empty());
  CHECK_FALSE(fetch("a"));
}

} // namespace
} // namespace glocal::node
