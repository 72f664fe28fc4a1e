/**
 * All that checkers let pass although it breaks a promise as a user reads it, each with the place in SPEC.md that states the exception. A checker
 * names one of these when it reports a finding or skips a check, and the run counts it.
 */

/** One row of the table. */
export interface Exception<Counts = "findings" | "skipped checks"> {
  /** `findings`: the check ran, and would have reported a violation. `skipped checks`: it could not run, so nothing is known. */
  readonly counts: Counts;
  /** The anchor of a heading in SPEC.md. */
  readonly anchor: string;
  /** The words in that section which state the exception. */
  readonly cites: string;
  readonly says: string;
}

function finding(anchor: string, cites: string, says: string): Exception<"findings"> {
  return { counts: "findings", anchor, cites, says };
}

function skipped(anchor: string, cites: string, says: string): Exception<"skipped checks"> {
  return { counts: "skipped checks", anchor, cites, says };
}

export const excuses = {
  // ── Lost disks and damage ──
  "only-copy-lost": finding(
    "assumptions",
    "one copy of each write survives",
    "A write that needed only one disk is missing after a disk was wiped or its record damaged.",
  ),
  "copy-lost-before-response": finding(
    "assumptions",
    "A disk may fill up, hang or be lost",
    "A write is acknowledged on fewer than W disks, because one that may have flushed it has lost the record since.",
  ),
  "last-flush-damaged": finding(
    "unnoticed-loss",
    "Damage to the data of the last fsync before a crash",
    "A replica loses its last flushed writes, because damage there looks like an incomplete write.",
  ),
  "sole-copy-damaged": finding(
    "repair",
    "A damaged record stays unreadable if its key has no other replica",
    "A key with one owner cannot be read after the healing, or its repair does not end.",
  ),
  "unreadable-record": skipped(
    "repair",
    "A damaged record stays unreadable if its key has no other replica",
    "A hash tree, a watched key or the recovery of registers is not judged, because a record cannot be read.",
  ),
  "hint-of-damaged-record": finding(
    "availability",
    "a hint whose record cannot be read waits",
    "A hint is not handed over, because its member cannot read the record.",
  ),
  "entries-of-damaged-record": finding(
    "ranges",
    "Index entries and counts agree with the records, unless a record was damaged",
    "The sorted index or a count disagrees with the records of a member that has had a damaged one.",
  ),
  "order-lost": finding(
    "ranges",
    "A sorted index that is damaged, or has no room on the disk, is rebuilt",
    "A member builds its sorted index again after damage or a full disk.",
  ),
  "index-undefined": skipped(
    "not-tested",
    "an index whose definition a starting node lacks",
    "The entries of a table's index are not compared on a member that does not know its definition.",
  ),

  // ── Quorums and repair ──
  "sloppy-quorum": finding(
    "fresh-reads",
    "A read with a sloppy quorum may miss a write that is held by fallbacks",
    "A read, list, condition or delete misses an earlier write, and one of the two was sloppy.",
  ),
  "unflushed-write-shown": finding(
    "fresh-reads",
    "A read may return a write that has not been acknowledged yet",
    "A session loses a write that it was shown before its acknowledgement, after a fault that can destroy unflushed data.",
  ),
  "repair-off": finding(
    "repair",
    "If both read repair and anti-entropy are switched off",
    "Owners differ at the end of a run that has neither read repair nor anti-entropy.",
  ),
  "tombstone-being-reaped": finding(
    "deletes",
    "A tombstone is removed only when every replica has either the tombstone or nothing",
    "At the end, one owner holds only tombstones of a key, and another holds nothing.",
  ),
  "reaping-after-departure": skipped(
    "deletes",
    "After a node has left, or was removed or replaced",
    "Reaping need not go on beside absent members, because a member has left or lost its disk.",
  ),

  // ── Retries ──
  "put-with-two-dots": finding(
    "writes-that-ran-twice",
    "If a put's first version is replaced before it meets the second",
    "A replaced value is shown again, and its write was sloppy, forwarded or retried, so that it may have run twice.",
  ),
  "merge-of-two-dots": finding(
    "writes-that-ran-twice",
    "if later writes build on both of its versions",
    "A merge is wrong after a retried write of that document was seen with two dots.",
  ),
  "retry-ran-again": finding(
    "once",
    "On an eventually consistent key, a retry runs again if it reaches no node that has the deduplication record",
    "A retry on an available key takes effect again, where its quorum may have missed the receipt or receipts may be lost.",
  ),
  "increment-receipt-dropped": finding(
    "writes-that-ran-twice",
    "An increment is counted twice if its counter has dropped the deduplication record",
    "A retried increment counts twice, after more than 300 increments and a possible loss of receipts.",
  ),
  "receipts-lost": finding(
    "once",
    "A retry on a strongly consistent key then fails with `outcome-unknown`",
    "A retry gets `outcome-unknown` after a lost disk or damage, or when a journal had no room.",
  ),
  "dot-unknown": skipped(
    "not-tested",
    "a put whose response does not identify its dot",
    "A put is not compared with the disks or with its first attempt, because its context does not single out its dot.",
  ),

  // ── Clocks ──
  "expiry-within-bound": finding(
    "expiry",
    "Nodes may differ by up to two seconds",
    "A value expires early or late by no more than two seconds, plus what the run's clocks differ unnoticed.",
  ),
  "ttl-from-fast-clock": finding(
    "trust-in-clocks",
    "a TTL may last a minute longer",
    "A value lasts up to a minute longer, because too few right clocks were up when it was written.",
  ),
  "most-clocks-wrong": finding(
    "assumptions",
    "If most clocks are wrong together, Kvorum believes them",
    "A value expires at the wrong time, after half of the clocks, or all that were up, have been wrong.",
  ),
  "lone-clock-trusted": finding(
    "trust-in-clocks",
    "trusts its own clock for requests that need only one response",
    "A session misses a value before its expiry, with R or W of one, in a run with a wrong clock.",
  ),
  "clock-in-doubt": finding(
    "expiry",
    "requests that depend on the time are rejected",
    "A request gets `clock-skew` while a clock is wrong, or just after.",
  ),
  "expired-by-leap": finding(
    "expiry",
    "a request for a strongly consistent key that has expired only because of the jump fails with `clock-skew`",
    "After the healing, a value that has expired only by a leap of the time is refused or not reaped.",
  ),
  "count-by-wrong-clock": finding(
    "trust-in-clocks",
    "its counts of keys and conflicts",
    "A member counts values with a TTL by a clock that has been wrong.",
  ),
  "stream-beside-wrong-clock": skipped(
    "not-tested",
    "a stream, once any clock was six hours wrong",
    "A stream is not compared with the changes, because its records may have expired early.",
  ),

  // ── Versions and merges ──
  "vector-cut": finding(
    "forgotten-history",
    "a vector clock drops its oldest entries",
    "A large context or record covers less than it has seen.",
  ),
  "value-restored": finding(
    "merging",
    "A change that restores the common ancestor's value may be treated as no change",
    "A merge drops a change that restored an ancestor's value, or is wrong at that path afterwards.",
  ),
  "same-value-replaced": finding(
    "documents",
    "a concurrent writer had read that same value",
    "A change yields without a conflict to a concurrent writer that was shown the same value and replaced it.",
  ),
  "rule-forgets-losers": finding(
    "merging",
    "the values that lost do not return",
    "A rule chooses from an earlier result of itself, and not from the changes behind that.",
  ),
  "sum-in-conflict": finding(
    "merging",
    "Where change records are missing or full",
    "A sum is reported as a conflict, where some writes have no change record.",
  ),
  "sum-decided-twice": finding(
    "merging",
    "unless another resolution is concurrent",
    "A sum is not the decided number plus the other changes, after two writers have decided it unaware of each other.",
  ),
  "updates-at-two-owners": finding(
    "documents",
    "Two updates that started from the same value may both be accepted",
    "Concurrent updates are merged instead of run again, in the first seconds after the healing of a split, a crash or a hang.",
  ),

  // ── Ranges and watchers ──
  "item-moves-in-index": finding(
    "ranges",
    "may appear at both positions, or at neither",
    "An index query or a find shows an item twice or not at all, which a write or a new merge rule was moving meanwhile.",
  ),
  "failed-write-moves": finding(
    "indexes",
    "After a failed write, the document counts as moving until the next read or repair",
    "After the healing, a find and a scan differ in a document whose last write has failed, and is on only some of its owners.",
  ),
  "siblings-apart": finding(
    "indexes",
    "is missed as long as none of the queried replicas has all of its siblings",
    "A find misses a document that stands where none of its siblings does, while a read quorum of its owners lacks some sibling.",
  ),
  "weak-write-unwatched": finding(
    "watching",
    "A write with a lower `w` than its bucket's",
    "A watcher gets no change for a write that needed less than a majority.",
  ),
  "expiry-watched-early": finding(
    "watching",
    "an expiry is reported by the replica whose clock reaches it first",
    "A watcher's last change lacks a value with a TTL that a read still shows.",
  ),
  "watcher-without-repair": skipped(
    "watching",
    "may see a write that only one node has",
    "A watcher's last changes are not compared with reads, because a healer is switched off.",
  ),

  // ── Members and settings ──
  "copy-handed-over": finding(
    "durability",
    "gives up a readable copy",
    "A replica holds less of a key than before, after the ring has changed.",
  ),
  "former-owner-keeps-copy": finding(
    "availability",
    "A former replica keeps its copies until",
    "A member holds a key that it does not own at the end, after the ring has changed.",
  ),
  "assignment-lost": finding(
    "ring",
    "If all nodes on which it was in effect are removed or lose it",
    "An epoch gets a second assignment, when no member has the first any more.",
  ),
  "ring-fact-damaged": finding(
    "members",
    "After damage to a stored fact, it may have an earlier ring",
    "A member goes back to an earlier ring after one of its facts was damaged.",
  ),
  "majority-changed": finding(
    "settings",
    "two majorities may have no node in common",
    "An acknowledged setting is not in force, after a member has joined, left or lost stored facts.",
  ),
  "assignment-forged": finding(
    "access",
    "apart from what any node is allowed to do",
    "An epoch has two assignments in a run in which a member has sent false messages.",
  ),
  "erring-member-owns-key": skipped(
    "access",
    "A faulty node harms only its own partitions",
    "An operation is not judged, because a member that sends false messages owns its key.",
  ),

  // ── Links ──
  "site-went-back": finding(
    "links",
    "If a site is lost, so are the writes that it accepted after `syncedAt`",
    "A write or a reaping is undone, because its site was restored or rolled back to an earlier backup.",
  ),
  "merge-brings-back": finding(
    "links",
    "may bring deleted values back",
    "A value returns whose tombstone a site had reaped before a link made with `--merge` caught up.",
  ),
  "rollback-unnoticed": finding(
    "links",
    "After a rollback, a link may also continue without diverging",
    "A link goes on after a rollback. No deleted value may return then.",
  ),
  "link-may-diverge": skipped(
    "not-tested",
    "a link's status, once it has had a reason to diverge",
    "The status of a link is not judged for the rest of the run, after a restore, a rollback or its removal.",
  ),
  "synced-at-by-wrong-clock": skipped(
    "not-tested",
    "`syncedAt` of a site that has had a wrong clock",
    "A member's `syncedAt` is not judged, because a clock of its site has been wrong.",
  ),
} as const satisfies Record<string, Exception>;

export type ExcuseName = keyof typeof excuses;

type Counting<Counts> = {
  [Name in ExcuseName]: (typeof excuses)[Name]["counts"] extends Counts ? Name : never;
}[ExcuseName];

/** Why a finding is no violation; false if it is one. Checkers chain these with `||`, and the first that applies is counted. */
export type Excuse = Counting<"findings"> | false;

/** Why a check could not run. */
export type Skip = Counting<"skipped checks">;

/** Reports a finding. With an excuse it is only counted. */
export type Report = (invariant: string, what: string, excuse?: Excuse) => void;
