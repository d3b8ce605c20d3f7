// QuickJS itself, and what snapshots need of its heap. The source is included because its allocator is private.

#include "quickjs.c"

#define WASM_PAGE_BYTES 65536
// The most free space of one block size that a snapshot gives up.
#define FILLED_BYTES_MAX 65536

extern char __heap_end;
static uintptr_t heap_end = (uintptr_t)&__heap_end;

// Replaces the C library's function, which takes the size of the memory for the end of the heap. A memory cannot
// shrink, but a reset restores this variable, so an instance that has grown allocates exactly like a new one.
void *sbrk(intptr_t bytes) {
    uintptr_t start = heap_end, end = start + bytes;
    if (bytes < 0 || end < start) return (void *)-1;
    size_t needed = (end - 1) / WASM_PAGE_BYTES + 1, pages = __builtin_wasm_memory_size(0);
    if (needed > pages && __builtin_wasm_memory_grow(0, needed - pages) == SIZE_MAX) return (void *)-1;
    heap_end = end;
    return (void *)start;
}

size_t allocated_bytes(JSRuntime *runtime) {
    return runtime->malloc_state.malloc_size;
}

// Fills the gaps between small objects, and begins a new arena for each size. The objects of a call then lie on a few
// pages, and a reset has less to copy.
void fill_gaps(JSRuntime *runtime) {
    for (int n = 0; n < JS_ARENA_BLOCK_SIZE_COUNT; n++) {
        for (size_t filled = 0; filled < FILLED_BYTES_MAX; filled += arena_block_sizes[n]) {
            bool is_full = list_empty(&runtime->arena_state.free_arena_list[n]);
            js_arena_malloc(runtime, arena_block_sizes[n] - sizeof(JSMallocBlockHeader));
            if (is_full) break;
        }
    }
}
