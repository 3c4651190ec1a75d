// The storage engine inside a program, without a server: stores a key and prints the whole table.
//
//   embedded DIRECTORY KEY VALUE
#include <ouro/engine.hpp>

#include <unistd.h>

#include <iostream>
#include <string>
#include <utility>

namespace embedded {

using namespace ouro;

Status run(const std::string& directory, const std::string& key, const std::string& value) {
  // The engine starts no threads of its own. These must outlive the database.
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::foreground);
  net::ThreadLane flush("flush", net::LaneClass::background);
  net::ThreadLane compaction("compact", net::LaneClass::bulk);

  engine::Options options;
  options.directory = directory;
  options.tables = {{.name = "notes"}};
  if (getentropy(&options.identity, sizeof options.identity) != 0)
    return Error{ErrorCode::io, "cannot get random bytes"};
  const auto db = engine::Db::open(options, files, {commit, flush, compaction});
  if (!db) return db.error();

  engine::Batch batch;
  batch.put(0, key, value);
  const auto committed = (*db)->commit_sync(std::move(batch), engine::Durability::disk);
  if (!committed) return committed.error();

  const auto entries = (*db)->scan(0, {});
  for (; entries->valid(); entries->next())
    std::cout << entries->key() << '=' << entries->value() << '\n';
  return entries->status();
}

}  // namespace embedded

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: embedded DIRECTORY KEY VALUE\n";
    return 1;
  }
  const ouro::Status status = embedded::run(argv[1], argv[2], argv[3]);
  if (!status) std::cerr << to_string(status.error()) << '\n';
  return status ? 0 : 1;
}
