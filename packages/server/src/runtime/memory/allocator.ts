/**
 * Makes the C allocator return the memory of freed buffers to the system. The GNU C library does that by itself only at
 * the end of its heap. After a flood, it could keep so much that no worker process has room, and the node would refuse
 * large patches until its restart.
 */

let trim: (() => unknown) | undefined;

export function returnFreedMemory(): void {
  (trim ??= loadTrim())();
}

function loadTrim(): () => unknown {
  const emitWarning = process.emitWarning.bind(process);
  // Node.js warns that `node:ffi` is experimental. That line is no JSON, and would break the log's format.
  process.emitWarning = () => {};
  try {
    const definitions = { malloc_trim: { arguments: ["u64"], return: "i32" } } as const;
    const { functions } = process.getBuiltinModule("node:ffi").dlopen(null, definitions);
    return () => functions.malloc_trim(0n);
  } catch {
    // Other C libraries have no such function, and Node.js can be built or started without `node:ffi`.
    return () => {};
  } finally {
    process.emitWarning = emitWarning;
  }
}
