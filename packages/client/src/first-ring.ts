/** Gets the first ring of a new client from the seed that answers first. */
import { parseAddress } from "./address.js";
import type { ClientSession } from "./client-session.js";
import { KvorumError, TimeoutError, UnreachableError } from "./errors.js";
import { FIRST_RELEASE, FULL_STOP, isCutOff, runsFirstRelease, THIS_RELEASE } from "./first-release.js";
import { isPassing } from "./passing.js";
import { onAbort } from "./waits/aborts.js";

/** Time between two attempts. The next one begins although the last may still be waiting. */
const ASK_AGAIN_MS = 250;
/** Matches a refused connection to this machine: no process listens on that port. */
const LOOPBACK_REFUSED = /ECONNREFUSED (127\.|::1)/;

/**
 * Asks the seeds for the ring until one answers or the timeout passes. Seeds may still be starting, and their names may not resolve yet.
 * A seed that does not answer does not delay the next one. `plainSeeds`: those without TLS, which may be members of the first release.
 */
export function firstRing(
  session: ClientSession,
  timeoutMs: number,
  signal?: AbortSignal,
  plainSeeds: readonly string[] = [],
): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  return new Promise((resolve, reject) => {
    let failure: unknown = new TimeoutError("read", timeoutMs);
    let timer: NodeJS.Timeout | undefined;
    const end = (settle: () => void): void => {
      clearTimeout(timer);
      forget?.();
      settle();
    };
    const forget = signal && onAbort(signal, () => end(() => reject(signal.reason)));
    const probed = new Set<string>();
    const old = new Set<string>();
    const probe = async (seed: string): Promise<void> => {
      probed.add(seed);
      if (!(await runsFirstRelease(parseAddress(seed)))) return;
      old.add(seed);
      // Another seed may still answer.
      if (plainSeeds.every((each) => old.has(each))) end(() => reject(tooOld(old)));
    };
    const ask = (): void => {
      const leftMs = endMs - performance.now();
      if (leftMs <= 0) return end(() => reject(old.size > 0 ? tooOld(old) : afterAll(failure, timeoutMs)));
      timer = setTimeout(ask, Math.min(ASK_AGAIN_MS, leftMs));
      session.refreshRing().then(
        () => end(resolve),
        (error: unknown) => {
          failure = error;
          if (!(error instanceof KvorumError && isPassing(error))) return end(() => reject(error));
          const cutOff = error.message.split("; ").filter(isCutOff).join();
          for (const seed of plainSeeds) if (cutOff.includes(`${seed}: `) && !probed.has(seed)) void probe(seed);
        },
      );
    };
    ask();
  });
}

function tooOld(seeds: ReadonlySet<string>): KvorumError {
  const met = `${FIRST_RELEASE} at ${[...seeds].join(", ")} cannot work with this client, ${THIS_RELEASE}`;
  return new KvorumError("protocol", `${met}: ${FULL_STOP}`);
}

/** The error of the whole wait, made from that of the last attempt. */
function afterAll(failure: unknown, timeoutMs: number): unknown {
  if (failure instanceof TimeoutError) return new TimeoutError("read", timeoutMs);
  if (!(failure instanceof UnreachableError)) return failure;
  const hint = LOOPBACK_REFUSED.test(failure.message) ? ". Is a cluster running? `npx kvorum dev` starts one here" : "";
  return new UnreachableError(`${failure.message}; tried for ${timeoutMs} ms${hint}`);
}
