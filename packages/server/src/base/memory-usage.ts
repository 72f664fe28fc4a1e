/** This process's memory, as `process.memoryUsage` reports it, also while the process has no file descriptors left. */

let lastReading: NodeJS.MemoryUsage | undefined;

/**
 * Like `process.memoryUsage`. On Linux, Node.js opens a file in `/proc` for each reading, and throws if it cannot, as
 * when no file descriptor is free. This function then returns the previous reading, if there is one.
 */
export function memoryUsage(): NodeJS.MemoryUsage {
  try {
    lastReading = process.memoryUsage();
  } catch (error) {
    if (lastReading === undefined) throw error;
  }
  return lastReading;
}
