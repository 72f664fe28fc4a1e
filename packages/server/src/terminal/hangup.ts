/**
 * How every command reacts to SIGHUP. With a terminal, the signal means that the terminal has closed, and the command
 * stops. Without one, it ignores the signal (I1163).
 */
import { closeSync } from "node:fs";
import { isatty } from "node:tty";

/**
 * The file descriptors that are checked for a terminal. If none of them is one, as under `nohup`, the command ignores
 * SIGHUP. On macOS stdin is left out, because its `nohup` redirects only the output.
 */
const DESCRIPTORS = process.platform === "darwin" ? [1, 2] : [0, 1, 2];

/**
 * Returns whether SIGHUP should stop this process, which is so if it has a terminal. Otherwise it makes the process
 * ignore the signal, so that `nohup` works: `nohup` tells a process to ignore SIGHUP, but Node.js undoes that at its
 * start. Call this early, because a closed terminal is no longer recognized as one.
 */
export function prepareForHangup(): boolean {
  const terminals = DESCRIPTORS.filter((descriptor) => isatty(descriptor));
  if (terminals.length === 0) process.on("SIGHUP", () => {});
  process.on("exit", () => {
    // At exit, Node.js resets the mode of each terminal whose descriptor is still open, and aborts if that fails. So
    // close those whose terminal is gone.
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  });
  return terminals.length > 0;
}
