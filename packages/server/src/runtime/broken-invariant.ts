/**
 * Ends the process when an assertion fails (decision 35). This happens synchronously, so that no handler can catch the
 * exception and no reply leaves the node any more. The message on stderr says what to report.
 */
import { writeSync } from "node:fs";
import { onBrokenInvariant, type InvariantError } from "@kvorum/core";
import { version } from "../base/version.js";

const EXIT_CODE = 1;
const STDERR = 2;

/**
 * Makes a failed assertion end the process. The returned function undoes that, for a program that has closed its node.
 */
export function endProcessOnBrokenInvariant(): () => void {
  return onBrokenInvariant((error) => {
    tell(reportOf(error));
    process.exit(EXIT_CODE);
  });
}

export function reportOf(error: InvariantError): string {
  return `kvorum has found a bug in itself: this must always be true, and was not: "${error.message}".
The process has ended before it could acknowledge anything that relies on it. All writes that were acknowledged are on disk: start the node again.
Please report the bug with these lines:
  kvorum ${version}, Node.js ${process.version}, ${process.platform} ${process.arch}
  ${(error.stack ?? error.message).replaceAll("\n", "\n  ")}
`;
}

function tell(text: string): void {
  try {
    writeSync(STDERR, text);
  } catch {
    // Nothing reads stderr, or its pipe is full. The process must end anyway.
  }
}
