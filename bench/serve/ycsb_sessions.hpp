// YCSB's operations on records, for Ouro and MongoDB.
//
// As in its CoreWorkload, a record has ten fields of 100 random characters, reads and scans return
// all fields, an update writes one, and keys are inserted in hashed order.
#pragma once

#include "bench/serve/sessions.hpp"
#include "client/load/session.hpp"

#include <cstddef>
#include <cstdint>

namespace ouro::bench {

/// The number in a record's key. No two records have the same.
std::uint64_t hashed_record(std::uint64_t record);

/// Of a record as JSON.
std::size_t ycsb_record_bytes();

/// For Server::sessions. An operation fails if it does not find its records. With Form::batch, an
/// insert writes so many records, and may be repeated.
client::SessionMaker ouro_ycsb_sessions(const Form& form);
client::SessionMaker mongo_ycsb_sessions(const Form& form);
/// For plain values, which an update replaces whole, as with YCSB's `writeallfields`.
client::SessionMaker plain_ycsb_sessions(const Form& form);

}  // namespace ouro::bench
