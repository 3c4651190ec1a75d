// Writes the initial corpus for libFuzzer: engine_seeds DIRECTORY makes DIRECTORY/TARGET/seedN.
#include "tests/fuzz/backup_corpus.hpp"
#include "tests/fuzz/dynamodb_corpus.hpp"
#include "tests/fuzz/engine_corpus.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>

int main(int argc, char** argv) {
  if (argc != 2) {
    std::fprintf(stderr, "usage: engine_seeds DIRECTORY\n");
    return 2;
  }
  auto corpus = ouro::engine::fuzz::engine_corpus();
  corpus["backup"] = ouro::backup::backup_corpus();
  corpus["dynamodb"] = ouro::dynamodb::dynamodb_corpus();
  for (const auto& [target, inputs] : corpus) {
    const std::filesystem::path directory = std::filesystem::path(argv[1]) / target;
    std::filesystem::create_directories(directory);
    int count = 0;
    for (const std::string& input : inputs)
      std::ofstream(directory / ("seed" + std::to_string(++count)), std::ios::binary) << input;
  }
}
