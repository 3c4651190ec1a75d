// XXH3-64 with a seed, as in Yann Collet's xxHash specification. The cluster places keys by it.
// It uses bigints instead of WebAssembly or native code, so that it runs wherever the client does.

const MASK32 = 0xffffffffn;
const PRIMES32 = [0x9e3779b1n, 0x85ebca77n, 0xc2b2ae3dn] as const;
const PRIMES64 = [
  0x9e3779b185ebca87n,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x27d4eb2f165667c5n,
] as const;
const SECRET_HEX =
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
  'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
  'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
  '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e';
const SECRET = new DataView(Uint8Array.from(SECRET_HEX.match(/../g)!, (byte) => parseInt(byte, 16)).buffer);

const u64 = (value: bigint) => BigInt.asUintN(64, value);
const read = (data: DataView, at: number) => data.getBigUint64(at, true);
const read32 = (data: DataView, at: number) => BigInt(data.getUint32(at, true));
const secretPair = (at: number) => read(SECRET, at) ^ read(SECRET, at + 8);
const shiftXor = (value: bigint, bits: bigint) => u64(value) ^ (u64(value) >> bits);
const rotate = (value: bigint, bits: bigint) => (value << bits) | (value >> (64n - bits));
const avalanche = (value: bigint) => shiftXor(shiftXor(value, 37n) * 0x165667919e3779f9n, 32n);

function swap(value: bigint): bigint {
  const bytes = new DataView(new ArrayBuffer(8));
  bytes.setBigUint64(0, value);
  return read(bytes, 0);
}

function fold(left: bigint, right: bigint): bigint {
  const product = u64(left) * u64(right);
  return u64(product ^ (product >> 64n));
}

function upTo3(data: DataView, size: number, seed: bigint): bigint {
  let value = seed ^ secretPair(56);
  if (size > 0) {
    const bytes = data.getUint8(size - 1) | (size << 8) | (data.getUint8(0) << 16) | (data.getUint8(size >> 1) << 24);
    value = BigInt(bytes >>> 0) ^ ((read32(SECRET, 0) ^ read32(SECRET, 4)) + seed);
  }
  return shiftXor(shiftXor(shiftXor(value, 33n) * PRIMES64[1], 29n) * PRIMES64[2], 32n);
}

function upTo8(data: DataView, size: number, seed: bigint): bigint {
  const multiplier = 0x9fb21c651e98df25n;
  let value = (read32(data, size - 4) | (read32(data, 0) << 32n)) ^ u64(secretPair(8) - (seed ^ swap(seed & MASK32)));
  value = u64((value ^ rotate(value, 49n) ^ rotate(value, 24n)) * multiplier);
  return shiftXor((value ^ ((value >> 35n) + BigInt(size))) * multiplier, 28n);
}

function upTo16(data: DataView, size: number, seed: bigint): bigint {
  const low = read(data, 0) ^ u64(secretPair(24) + seed);
  const high = read(data, size - 8) ^ u64(secretPair(40) - seed);
  return avalanche(BigInt(size) + swap(low) + high + fold(low, high));
}

function upTo240(data: DataView, size: number, seed: bigint): bigint {
  const mix = (at: number, secretAt: number) =>
    fold(read(data, at) ^ (read(SECRET, secretAt) + seed), read(data, at + 8) ^ (read(SECRET, secretAt + 8) - seed));
  let total = BigInt(size) * PRIMES64[0];
  if (size <= 128) {
    for (let at = 0; 2 * at < size; at += 16) total += mix(at, 2 * at) + mix(size - 16 - at, 2 * at + 16);
    return avalanche(total);
  }
  for (let at = 0; at < 128; at += 16) total += mix(at, at);
  total = avalanche(total);
  for (let at = 128; at + 16 <= size; at += 16) total += mix(at, at - 125);
  return avalanche(total + mix(size - 16, 119));
}

function long(data: DataView, size: number, seed: bigint): bigint {
  const secret = new DataView(new ArrayBuffer(SECRET.byteLength));
  for (let at = 0; at < secret.byteLength; at += 8) {
    secret.setBigUint64(at, read(SECRET, at) + (at % 16 ? -seed : seed), true);
  }
  let lanes: bigint[] = [PRIMES32[2], ...PRIMES64.slice(0, 4), PRIMES32[1], PRIMES64[4], PRIMES32[0]];
  const accumulate = (at: number, secretAt: number) =>
    lanes.map((lane, i) => {
      const keyed = read(data, at + 8 * i) ^ read(secret, secretAt + 8 * i);
      return lane + read(data, at + 8 * (i ^ 1)) + (keyed & MASK32) * (keyed >> 32n);
    });
  for (let stripe = 0; 64 * (stripe + 1) < size; stripe++) {
    lanes = accumulate(64 * stripe, 8 * (stripe % 16));
    if (stripe % 16 < 15) continue;
    lanes = lanes.map((lane, i) => (shiftXor(lane, 47n) ^ read(secret, 128 + 8 * i)) * PRIMES32[0]);
  }
  lanes = accumulate(size - 64, 121).map((lane, i) => lane ^ read(secret, 11 + 8 * i));
  let total = BigInt(size) * PRIMES64[0];
  for (let i = 0; i < lanes.length; i += 2) total += fold(lanes[i]!, lanes[i + 1]!);
  return avalanche(total);
}

export function xxh3(bytes: Uint8Array, seed: bigint): bigint {
  const size = bytes.length;
  const hash = size <= 3 ? upTo3 : size <= 8 ? upTo8 : size <= 16 ? upTo16 : size <= 240 ? upTo240 : long;
  return hash(new DataView(bytes.buffer, bytes.byteOffset, size), size, seed);
}
