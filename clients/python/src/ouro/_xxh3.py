"""XXH3-64 with a seed, as in Yann Collet's xxHash specification. The cluster places keys by it."""

_MASK = (1 << 64) - 1
_MASK32 = (1 << 32) - 1
_PRIMES32 = (0x9E3779B1, 0x85EBCA77, 0xC2B2AE3D)
_PRIMES64 = (0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5)
_SECRET = bytes.fromhex(
    "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221"
    "b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8"
    "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb"
    "170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e")


def _read(data: bytes, at: int, size: int = 8) -> int:
    return int.from_bytes(data[at:at + size], "little")


def _swap(value: int, size: int) -> int:
    return int.from_bytes(value.to_bytes(size, "little"), "big")


def _fold(left: int, right: int) -> int:
    product = (left & _MASK) * (right & _MASK)
    return (product ^ product >> 64) & _MASK


def _avalanche(value: int) -> int:
    value &= _MASK
    value = (value ^ value >> 37) * 0x165667919E3779F9 & _MASK
    return value ^ value >> 32


def _secret_pair(at: int, size: int = 8) -> int:
    return _read(_SECRET, at, size) ^ _read(_SECRET, at + size, size)


def _up_to_3(data: bytes, seed: int) -> int:
    value = seed ^ _secret_pair(56)
    if size := len(data):
        value = (data[-1] | size << 8 | data[0] << 16 | data[size >> 1] << 24) ^ (_secret_pair(0, 4) + seed) & _MASK
    value = (value ^ value >> 33) * _PRIMES64[1] & _MASK
    value = (value ^ value >> 29) * _PRIMES64[2] & _MASK
    return value ^ value >> 32


def _up_to_8(data: bytes, seed: int) -> int:
    multiplier = 0x9FB21C651E98DF25
    seed ^= _swap(seed & _MASK32, 4) << 32
    value = (_read(data, len(data) - 4, 4) | _read(data, 0, 4) << 32) ^ (_secret_pair(8) - seed) & _MASK
    value = (value ^ (value << 49 | value >> 15) ^ (value << 24 | value >> 40)) * multiplier & _MASK
    value = (value ^ ((value >> 35) + len(data))) * multiplier & _MASK
    return value ^ value >> 28


def _up_to_16(data: bytes, seed: int) -> int:
    low = _read(data, 0) ^ (_secret_pair(24) + seed) & _MASK
    high = _read(data, len(data) - 8) ^ (_secret_pair(40) - seed) & _MASK
    return _avalanche(len(data) + _swap(low, 8) + high + _fold(low, high))


def _up_to_240(data: bytes, seed: int) -> int:
    def mix(at: int, secret_at: int) -> int:
        return _fold(_read(data, at) ^ (_read(_SECRET, secret_at) + seed),
                     _read(data, at + 8) ^ (_read(_SECRET, secret_at + 8) - seed))

    size = len(data)
    total = size * _PRIMES64[0]
    if size <= 128:
        for at in range(0, (size + 1) // 2, 16):
            total += mix(at, 2 * at) + mix(size - 16 - at, 2 * at + 16)
        return _avalanche(total)
    total = _avalanche(total + sum([mix(at, at) for at in range(0, 128, 16)]))
    return _avalanche(total + sum([mix(at, at - 125) for at in range(128, size - 15, 16)]) + mix(size - 16, 119))


def _long(data: bytes, seed: int) -> int:
    secret = b"".join([((_read(_SECRET, at) + (-seed if at % 16 else seed)) & _MASK).to_bytes(8, "little")
                       for at in range(0, len(_SECRET), 8)])
    lanes = [_PRIMES32[2], *_PRIMES64[:4], _PRIMES32[1], _PRIMES64[4], _PRIMES32[0]]

    def accumulate(at: int, secret_at: int) -> None:
        for i in range(8):
            word = _read(data, at + 8 * i)
            keyed = word ^ _read(secret, secret_at + 8 * i)
            lanes[i ^ 1] += word
            lanes[i] += (keyed & _MASK32) * (keyed >> 32)

    for stripe in range((len(data) - 1) // 64):
        accumulate(64 * stripe, 8 * (stripe % 16))
        if stripe % 16 == 15:
            lanes = [(lane ^ (lane & _MASK) >> 47 ^ _read(secret, 128 + 8 * i)) * _PRIMES32[0] & _MASK
                     for i, lane in enumerate(lanes)]
    accumulate(len(data) - 64, 121)
    lanes = [lane ^ _read(secret, 11 + 8 * i) for i, lane in enumerate(lanes)]
    return _avalanche(len(data) * _PRIMES64[0] + sum(map(_fold, lanes[::2], lanes[1::2])))


def xxh3(data: bytes, seed: int) -> int:
    for size_max, function in (3, _up_to_3), (8, _up_to_8), (16, _up_to_16), (240, _up_to_240):
        if len(data) <= size_max:
            return function(data, seed)
    return _long(data, seed)
