/**
 * Rare paths that a long run must take at least once, after FoundationDB's "sometimes" assertions. If one is missing, the runs have become too tame
 * to prove much (known disaster 33).
 */
import { Tally } from "./tally.js";

export const rarePaths = [
  "siblings read",
  "a merge was judged",
  "a document had a question",
  "an update of a document ran again",
  "retried",
  "sent again after it was done",
  "a write was retried after all members had restarted",
  "a call of an SDK was retried after all members had restarted",
  "a repeat found its first attempt",
  "a write of unknown outcome appeared",
  "one write was minted twice",
  "a delete found nothing",
  "a tombstone stood at the end",
  "a tombstone was reaped",
  "a tombstone was reaped while a member was down",
  "siblings stood at the end",
  "read repair mended",
  "anti-entropy mended",
  "a damaged record was healed",
  "a fallback counted",
  "a session asked again",
  "a value had ended when it was read",
  "a hint was handed over",
  "several writes shared a message",
  "a batch wrote a value",
  "a value of a batch needed a retry",
  "a member was refilled",
  "a member left",
  "a damaged record was seen",
  "a damaged folder was refused and refilled",
  "an old copy of a folder was refused",
  "a coordinator's word was lost on its way",
  "a condition failed",
  "a retry settled an unknown outcome",
  "a transaction was done",
  "a reservation was used",
  "a watcher was reset",
  "a watcher's changes were judged",
  "a range was read",
  "an index was read",
  "a find showed a merge",
  "a document was written during a build",
  "a find was compared with the entries",
  "a lost order was built again",
  "failed: quorum-not-met",
  "failed: overloaded",
  "failed: storage-full",
  "failed: stopping",
  "failed: clock-skew",
] as const;

/** Only runs with `--subscribing` take these. */
export const subscriptionPaths = [
  "a worker crashed",
  "a worker outlasted its lease",
  "a subscription started over",
  "a subscription's copy was judged",
] as const;

export type RarePath = (typeof rarePaths | typeof subscriptionPaths)[number];

const known: ReadonlySet<string> = new Set(rarePaths);

/** Counts how often each path was taken. */
export class Sometimes extends Tally<RarePath> {
  /** Counts a failure if its code is one of the rare ones. */
  markFailure(code: string): void {
    const path = `failed: ${code}`;
    if (known.has(path)) this.mark(path as RarePath);
  }
}
