// Takes the place of RocksDB's util/crc32c.cc on x86-64, and chooses the checksum code when the node runs.
//
// RocksDB chooses when it is compiled, so it would either never use the processor's CRC32C instruction, or not start on
// a processor without SSE 4.2. Only `HardwareExtend` is compiled for SSE 4.2. A compiler flag would also apply to the
// inline functions of the headers, and the linker could pick those copies for the whole program.

#include <cpuid.h>
#include <nmmintrin.h>

#include <cstring>

#include "util/crc32c.h"

#define Extend PortableExtend
#include "rocksdb/util/crc32c.cc"
#undef Extend

namespace ROCKSDB_NAMESPACE::crc32c {

__attribute__((target("sse4.2"))) static uint32_t HardwareExtend(uint32_t crc, const char* data, size_t size) {
  uint64_t state = ~crc;
  for (; size >= 8; data += 8, size -= 8) {
    uint64_t word;
    std::memcpy(&word, data, 8);
    state = _mm_crc32_u64(state, word);
  }
  for (; size > 0; data++, size--) {
    state = _mm_crc32_u8(static_cast<uint32_t>(state), static_cast<uint8_t>(*data));
  }
  return ~static_cast<uint32_t>(state);
}

// `__builtin_cpu_supports` needs the static libgcc, which rustc does not link.
static bool HasSse42() {
  unsigned eax, ebx, ecx, edx;
  return __get_cpuid(1, &eax, &ebx, &ecx, &edx) && (ecx & bit_SSE4_2);
}

uint32_t Extend(uint32_t crc, const char* data, size_t size) {
  static const bool hardware = HasSse42();
  return hardware ? HardwareExtend(crc, data, size) : PortableExtend(crc, data, size);
}

}  // namespace ROCKSDB_NAMESPACE::crc32c
