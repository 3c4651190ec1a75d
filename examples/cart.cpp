// A shopping cart that two devices change at the same time, in a bucket that keeps siblings.
//
//   cart NODES USER
//
// The cart is a set of lines, "+ID ITEM" for an addition and "-ID" for its removal. Lines are never
// dropped, so the union of all siblings loses no addition and brings back no removed item.
#include <ouro/client.hpp>

#include <iostream>
#include <set>
#include <sstream>
#include <string>

namespace cart {

using namespace ouro::sdk;

std::set<std::string> merged(const Entry& entry) {
  std::set<std::string> lines;
  for (const Value& sibling : entry.values) {
    std::istringstream text(sibling.data);
    for (std::string line; std::getline(text, line);) lines.insert(line);
  }
  return lines;
}

std::string with_line(const Entry& entry, const std::string& added) {
  std::set<std::string> lines = merged(entry);
  lines.insert(added);
  std::string text;
  for (const std::string& line : lines) text.append(line).append("\n");
  return text;
}

void print(const Entry& entry) {
  std::cout << "values: " << entry.values.size() << ", items:";
  const std::set<std::string> lines = merged(entry);
  for (const std::string& line : lines) {
    const std::size_t space = line.find(' ');
    if (line.starts_with('+') && !lines.contains(line.substr(0, space).replace(0, 1, "-")))
      std::cout << line.substr(space);
  }
  std::cout << '\n';
}

void run(const std::string& nodes, const std::string& user) {
  const Bucket carts = Client::open({.nodes = nodes}).value().bucket("carts");
  carts.update(user, [](const Entry& entry) { return with_line(entry, "+phone1 tea"); }).value();

  // Both devices have read the same state, and neither sees the other's write.
  const Entry seen = carts.get(user).value();
  carts.put(user, with_line(seen, "-phone1"), {.context = seen.context}).value();
  carts.put(user, with_line(seen, "+laptop1 milk"), {.context = seen.context}).value();
  print(carts.get(user).value());

  // The next update gets both siblings and replaces them with one value.
  carts.update(user, [](const Entry& entry) { return with_line(entry, "+phone2 rice"); }).value();
  print(carts.get(user).value());
}

}  // namespace cart

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: cart NODES USER");
  cart::run(argv[1], argv[2]);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
