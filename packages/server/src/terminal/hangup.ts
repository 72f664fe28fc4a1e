/** What every command does at SIGHUP: it stops if it has a terminal, which has then closed, and otherwise goes on (I1163). */
import { closeSync } from "node:fs";
import { isatty } from "node:tty";

/** The `nohup` of macOS redirects only the output. */
const DESCRIPTORS = process.platform === "darwin" ? [1, 2] : [0, 1, 2];

/**
 * Call it at the start, because a closed terminal is no longer recognised as one. Returns whether SIGHUP stops this
 * process. Node.js undoes what `nohup` has set for the signal, so only the redirected streams tell of it.
 */
export function prepareForHangup(): boolean {
  const terminals = DESCRIPTORS.filter((descriptor) => isatty(descriptor));
  if (terminals.length === 0) process.on("SIGHUP", () => {});
  process.on("exit", () => {
    // At its end Node.js resets each terminal that is still open as a descriptor, and aborts if that fails.
    for (const descriptor of terminals) if (!isatty(descriptor)) closeSync(descriptor);
  });
  return terminals.length > 0;
}
