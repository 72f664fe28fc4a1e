/**
 * Reads several keys at one moment without writing anything: it reads them twice, and a version that is the same both
 * times was there all along (a double collect: Afek et al., 1993).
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

/** How often a snapshot is tried before its keys are claimed. */
export const SNAPSHOTS_MAX = 3;

export interface KeyRead {
  readonly id: Uint8Array;
  readonly argument: KeyOperation;
}

/** What each operation has found. It lacks some if their values are too large together. */
export type Findings = readonly (Found | "failed")[];

/** `done` gets undefined if a key has changed in between, unless a condition has failed anyway. */
export function readSnapshot(
  { intents, epochs }: { readonly intents: MetIntents; readonly epochs: Pick<InFlightEpochs, "enter" | "leave"> },
  reads: readonly KeyRead[],
  bytesMax: number,
  deadlineAtMs: number,
  done: Reply<Findings | undefined>,
): void {
  // Meanwhile no new tombstone is reaped. So a key that has no record both times was not written and deleted in between.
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

  // A version that the client names was there before its request, which stands for the first read.
  const named = reads.filter(
    ({ argument }) => argument.op === "check" && onlyVersion(argument.condition) !== undefined,
  );
  const others = reads.filter((read) => !named.includes(read));
  // A key that is read alone gives the moment itself.
  collect(others, () => (goesOn() ? collect(others.length === 1 ? named : reads, end) : end()));
}
