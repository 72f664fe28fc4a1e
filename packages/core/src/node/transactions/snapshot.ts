/**
 * Reads several keys atomically without writing anything. It reads all of them twice. If each has the same version both
 * times, they all had those versions at one moment between the two passes (a double collect: Afek et al., 1993).
 */
import { ok, type Failure } from "../../base/failure.js";
import { compareBallots, type Ballot } from "../../consensus/ballot.js";
import { conditionFailure, onlyVersion } from "../../consensus/conditions.js";
import type { Content } from "../../consensus/register.js";
import { foundIn, type Found, type KeyOperation } from "../../consensus/transactions/operation-function.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Reply } from "../api/api.js";
import { eachOf } from "./each-of.js";
import type { MetIntents } from "./met-intents.js";

/** How often a lock-free snapshot read is tried before the reader falls back to locking the keys with intents. */
export const SNAPSHOTS_MAX = 3;

export interface KeyRead {
  readonly id: Uint8Array;
  readonly argument: KeyOperation;
}

/**
 * What each read of a transaction has found, or "failed" if its condition did not hold. If the values are too large
 * together, reading stops early, and the remaining entries are undefined.
 */
export type Findings = readonly (Found | "failed")[];

/**
 * Reads several keys twice, to get the values that they all had at one moment. `done` gets undefined if a key changed
 * between its two reads, so that the caller must try again. But if one of the `reads` has a condition that does not
 * hold, such as an expected version, the results are returned even if a key has changed.
 */
export function readSnapshot(
  { intents, epochs }: { readonly intents: MetIntents; readonly epochs: Pick<InFlightEpochs, "enter" | "leave"> },
  reads: readonly KeyRead[],
  bytesMax: number,
  deadlineAtMs: number,
  done: Reply<Findings | undefined>,
): void {
  // This function reads each key twice, and compares the versions. Register the whole operation with `epochs`, which
  // keeps tombstones that are written from now on from being garbage collected until it ends. So if a key has no record
  // both times, it cannot have been written and deleted in between.
  const epoch = epochs.enter();
  const findings: (Found | "failed")[] = reads.map(() => undefined);
  const versions = new Map<KeyRead, Ballot>();
  let bytes = 0;
  let hasChanged = false;
  let failure: Failure | undefined;

  const take = (read: KeyRead, content: Content): void => {
    const { op, condition } = read.argument;
    const earlier = versions.get(read);
    versions.set(read, content.version);
    if (earlier !== undefined) return void (hasChanged ||= compareBallots(earlier, content.version) !== 0);
    const finding = conditionFailure(condition, content) === undefined ? foundIn(content, op) : "failed";
    findings[reads.indexOf(read)] = finding;
    if (finding !== "failed") bytes += finding?.value?.bytes.length ?? 0;
  };
  const goesOn = (): boolean => failure === undefined && !hasChanged && bytes <= bytesMax;
  const collect = (some: readonly KeyRead[], then: () => void): void => {
    const step = (read: KeyRead, _: number, ended: (goesOn: boolean) => void): void =>
      intents.read(read.id, deadlineAtMs, (outcome) => {
        if (outcome.ok) take(read, outcome.value.content);
        else failure ??= outcome.failure;
        ended(goesOn());
      });
    eachOf(some, step, then);
  };
  const end = (): void => {
    epochs.leave(epoch);
    done(
      failure === undefined
        ? ok(hasChanged && !findings.includes("failed") ? undefined : findings)
        : { ok: false, failure },
    );
  };

  // A snapshot normally reads all keys in two passes, to see that none has changed in between. A key that the
  // transaction only checks for one specific version (`named`) is read in the second pass alone. The client saw that
  // version before it sent the request, which takes the place of the first pass.
  const named = reads.filter(
    ({ argument }) => argument.op === "check" && onlyVersion(argument.condition) !== undefined,
  );
  const others = reads.filter((read) => !named.includes(read));
  // Read the keys in two passes: if no version changes in between, all keys had their values at one moment. The first
  // pass reads `others`, which leaves out the keys whose version the client has already seen (`named`). The second pass
  // reads all keys. But if `others` is a single key, it need not be read again: the snapshot is then of the moment at
  // which that key was read.
  collect(others, () => (goesOn() ? collect(others.length === 1 ? named : reads, end) : end()));
}
