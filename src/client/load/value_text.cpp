#include "client/load/value_text.hpp"

#include "base/random.hpp"
#include "client/load/workload.hpp"

#include <string_view>
#include <vector>

namespace ouro::client {
namespace {

std::string random_word(Random& random, std::string_view alphabet, std::size_t size) {
  std::string word(size, ' ');
  for (char& letter : word) letter = alphabet[random.below(alphabet.size())];
  return word;
}

}  // namespace

ValueText::ValueText(std::uint64_t seed) {
  constexpr std::size_t period = std::size_t{4} << 20, vocabulary_size = 200;
  constexpr std::size_t word_size_min = 4, word_sizes = 12;
  constexpr std::size_t identifier_size = 16, words_per_identifier = 6;
  SeededRandom random(seed);
  std::vector<std::string> words(vocabulary_size);
  for (std::string& word : words)
    word =
        random_word(random, "abcdefghijklmnopqrstuvwxyz", word_size_min + random.below(word_sizes));
  Zipfian ranks(words.size());
  while (text_.size() < period) {
    if (random.one_in(words_per_identifier))
      text_ += random_word(random, "0123456789abcdef", identifier_size);
    else
      text_ += words[ranks.next(random)];
    text_ += ' ';
  }
}

void ValueText::fill(std::string& value) {
  for (std::size_t filled = 0; filled < value.size();) {
    const std::size_t copied = text_.copy(value.data() + filled, value.size() - filled, position_);
    filled += copied;
    position_ = (position_ + copied) % text_.size();
  }
}

}  // namespace ouro::client
