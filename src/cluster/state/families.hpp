// Which buckets have their writes counted together?
//
// Buckets with equally many replicas have the same owners, and share one clock for each arc: they
// are a family, and its number is their n. A bucket whose n changes while it has keys must part
// from them, for from then on it has other owners. It becomes a family of its own, for ever: the
// number of that names the family that it came from, whose clocks it inherits
// (docs/internals/topology.md, "Changing a bucket's replication").
#pragma once

namespace ouro::cluster {

/// Numbers below this are shared families: n replicas are family n.
constexpr unsigned own_families_from = 8;
/// So many buckets can part in a cluster's life.
constexpr unsigned births_max = 0xffff;

/// Of the `birth`th bucket that parted, counted from 1, from those with n replicas.
constexpr unsigned own_family(unsigned birth, unsigned n) { return birth * own_families_from + n; }
/// When a family parted, as a number that only grows; 0 for those that were there always.
constexpr unsigned birth_of(unsigned family) { return family / own_families_from; }
/// The shared family that it came from; itself, if it is one.
constexpr unsigned parent_of(unsigned family) { return family % own_families_from; }

}  // namespace ouro::cluster
