// The functions through which `wasm/src/child/script` drives QuickJS. `cargo xtask data wasm` compiles them.
//
// A value crosses the boundary as its 64 bits. So do bytes, with their address in the low half and their length in the
// high half. The host gets the bytes that it passes from `allocate` and ends them with a NUL, and this side frees them.

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "quickjs.h"

#define EXPORT(name) __attribute__((export_name(#name))) name
#define IMPORT(name) __attribute__((import_module("env"), import_name(#name))) name
#define HOST_ARGUMENTS 3

_Static_assert(JS_EXCEPTION == 6ULL << 32 && JS_UNDEFINED == 3ULL << 32, "vm.rs repeats these values");

typedef uint64_t Bytes;

JSValue IMPORT(host_call)(Bytes operation, Bytes json, Bytes data);
Bytes IMPORT(host_resolve)(Bytes importer, Bytes specifier);
Bytes IMPORT(host_source)(Bytes module);

size_t allocated_bytes(JSRuntime *runtime);
void fill_gaps(JSRuntime *runtime);
void __wasm_call_ctors(void);

static JSRuntime *runtime;
static JSContext *context;
static JSValue on_rejection;

static Bytes bytes_at(const void *address, size_t length) { return (Bytes)length << 32 | (uintptr_t)address; }
static void *address_of(Bytes bytes) { return (void *)(uintptr_t)bytes; }
static size_t length_of(Bytes bytes) { return bytes >> 32; }

// Frees the bytes from which a value was made.
static JSValue made_from(Bytes bytes, JSValue value) {
    free(address_of(bytes));
    return value;
}

void *EXPORT(allocate)(size_t length) {
    return malloc(length);
}

JSValue EXPORT(new_text)(Bytes text) {
    return made_from(text, JS_NewStringLen(context, address_of(text), length_of(text)));
}

JSValue EXPORT(new_buffer)(Bytes bytes) {
    return made_from(bytes, JS_NewArrayBufferCopy(context, address_of(bytes), length_of(bytes)));
}

// Returns the content of an `ArrayBuffer`, or any other value as UTF-8 text. The address is 0 if that fails.
Bytes EXPORT(bytes_of)(JSValue value) {
    size_t length = 0;
    const void *address = JS_IsArrayBuffer(value) ? (const void *)JS_GetArrayBuffer(context, &length, value)
                                                  : JS_ToCStringLen(context, &length, value);
    return bytes_at(address, length);
}

static JSValue host(JSContext *context, JSValue self, int count, JSValue *values) {
    Bytes bytes[HOST_ARGUMENTS];
    for (int n = 0; n < HOST_ARGUMENTS; n++) bytes[n] = n < count ? bytes_of(values[n]) : bytes_at("", 0);
    JSValue result = host_call(bytes[0], bytes[1], bytes[2]);
    for (int n = 0; n < HOST_ARGUMENTS && n < count; n++) {
        if (!JS_IsArrayBuffer(values[n])) JS_FreeCString(context, address_of(bytes[n]));
    }
    return result;
}

static JSValue parse(Bytes source, const char *file, int flags) {
    flags |= JS_EVAL_FLAG_COMPILE_ONLY;
    return made_from(source, JS_Eval(context, address_of(source), length_of(source), file, flags));
}

static char *resolve_module(JSContext *context, const char *importer, const char *specifier, void *unused) {
    char *name = address_of(host_resolve(bytes_at(importer, strlen(importer)), bytes_at(specifier, strlen(specifier))));
    char *copy = js_strdup(context, name);
    free(name);
    return copy;
}

static JSModuleDef *load_module(JSContext *context, const char *name, void *unused) {
    JSValue module = parse(host_source(bytes_at(name, strlen(name))), name, JS_EVAL_TYPE_MODULE);
    if (JS_IsException(module)) return NULL;
    // The context's list of modules keeps it alive.
    JS_FreeValue(context, module);
    return JS_VALUE_GET_PTR(module);
}

// Starts QuickJS with the global function `host`.
void EXPORT(start)(size_t stack_bytes) {
    __wasm_call_ctors();
    if (!(runtime = JS_NewRuntime()) || !(context = JS_NewContext(runtime))) abort();
    JS_SetMaxStackSize(runtime, stack_bytes);
    JS_SetModuleLoaderFunc(runtime, resolve_module, load_module, NULL);
    JS_SetPropertyStr(context, JS_GetGlobalObject(context), "host", JS_NewCFunction(context, host, "host", 0));
}

static JSValue exports_of(JSContext *context, JSValue self, int count, JSValue *values, int unused, JSValue *module) {
    return JS_GetModuleNamespace(context, (JSModuleDef *)JS_VALUE_GET_INT(*module));
}

// Returns the value of a script, or the promise of a module's exports.
static JSValue run(JSValue code) {
    if (JS_IsException(code)) return code;
    if (!JS_IsModule(code)) return JS_EvalFunction(context, code);
    if (JS_ResolveModule(context, code) < 0) return JS_EXCEPTION;
    JSValue module = JS_NewInt32(context, (intptr_t)JS_VALUE_GET_PTR(code)), evaluated = JS_EvalFunction(context, code);
    if (JS_IsException(evaluated)) return evaluated;
    return JS_PromiseThen(context, evaluated, JS_NewCFunctionData(context, exports_of, 0, 0, 1, &module), JS_UNDEFINED);
}

JSValue EXPORT(evaluate)(Bytes source, Bytes file, int flags) {
    return run(made_from(file, parse(source, address_of(file), flags)));
}

// Returns the bytecode of a source in an `ArrayBuffer`.
JSValue EXPORT(compile)(Bytes source, Bytes file, int flags) {
    JSValue code = made_from(file, parse(source, address_of(file), flags));
    if (JS_IsException(code)) return code;
    size_t length;
    uint8_t *bytecode = JS_WriteObject(context, &length, code, JS_WRITE_OBJ_BYTECODE);
    return bytecode ? JS_NewArrayBufferCopy(context, bytecode, length) : JS_EXCEPTION;
}

JSValue EXPORT(run_bytecode)(Bytes code) {
    return run(made_from(code, JS_ReadObject(context, address_of(code), length_of(code), JS_READ_OBJ_BYTECODE)));
}

// Returns one export of a module that has been evaluated, or throws the module's error.
JSValue EXPORT(exported)(JSValue promise, Bytes name) {
    JSValue result = JS_PromiseResult(context, promise);
    if (JS_PromiseState(context, promise) != JS_PROMISE_FULFILLED) return JS_Throw(context, result);
    return made_from(name, JS_GetPropertyStr(context, result, address_of(name)));
}

// Calls a function, and frees its arguments.
JSValue EXPORT(call)(JSValue function, JSValue first, JSValue second) {
    JSValue result = JS_Call(context, function, JS_UNDEFINED, 2, (JSValue[]){first, second});
    JS_FreeValue(context, first);
    JS_FreeValue(context, second);
    return result;
}

// Runs promise callbacks until none is left.
JSValue EXPORT(run_jobs)(void) {
    JSContext *unused;
    int status;
    do status = JS_ExecutePendingJob(runtime, &unused);
    while (status > 0);
    return status < 0 ? JS_EXCEPTION : JS_UNDEFINED;
}

JSValue EXPORT(take_exception)(void) {
    return JS_GetException(context);
}

static void report_rejection(JSContext *context, JSValue promise, JSValue reason, bool is_handled, void *unused) {
    JS_Call(context, on_rejection, JS_UNDEFINED, is_handled ? 1 : 2, (JSValue[]){promise, reason});
}

// Passes each rejected promise without a handler to `function`, with its reason, and again alone if it gets a handler.
void EXPORT(track_rejections)(JSValue function) {
    on_rejection = function;
    JS_SetHostPromiseRejectionTracker(runtime, report_rejection, NULL);
}

// Collects garbage, and postpones the next collection by `gc_after_bytes`. Returns the end of the heap.
void *EXPORT(prepare_snapshot)(size_t gc_after_bytes) {
    JS_RunGC(runtime);
    fill_gaps(runtime);
    JS_SetGCThreshold(runtime, allocated_bytes(runtime) + gc_after_bytes);
    return sbrk(0);
}
