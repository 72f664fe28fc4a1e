/**
 * Bugs that the simulator injects, to see whether its checkers find them. Each is a condition at the place where the
 * real bug would be, and breaks the invariant of SPEC.md that its text names. In production none is set.
 */
import type { NodeSettings } from "./settings.js";

export const injectedBugs = {
  "ack-before-flush": "a replica reports a state as durable as soon as the store has taken it (I15)",
  "reused-dot":
    "actors are nodes: after the loss of its local state a coordinator goes on with the same actor (I5, riak_kv #679)",
  "context-covers-unseen":
    "the context that a write returns covers all that its coordinator holds, not what the client saw (I7)",
  "blind-replaces": "a write without a context replaces what its coordinator holds (I6)",
  "repair-copies": "read repair overwrites what a replica holds with what was read, instead of merging the two (I20)",
  "short-way-takes-newer-in-part":
    "a replica takes a state whole in place of what it holds, though that state has not seen all of it (I130)",
  "quorum-counts-twice": "the coordinator's own reply also counts for another owner (P4)",
  "notfound-is-absence":
    "a replica that has lost a record, or is still being filled, answers that the key is absent (I17)",
  "retry-mints-second-dot":
    "a coordinator does not look for the first attempt of a write, and keeps no trace of it (I13)",
  "operations-stay-behind": "a transfer leaves the journal's pages behind (I590)",
  "unheld-not-named": "a new version does not name a replaced write that only other owners hold (I13)",
  "fallback-keeps-what-it-knows": "a fallback hands a state over without its journal's pages (I590)",
  "journal-lost-at-restart": "a start does not read the journal (I588)",
  "journal-in-later-batch": "a receipt is written after the state that it has left (I588)",
  "fast-path-skips-journal": "the fast path replaces a state without keeping its receipts (I588)",
  "repair-skips-journal": "a merge on the general path keeps no receipts (I588)",
  "loser-skips-journal": "the receipts of an arriving state that loses the merge are not kept (I588)",
  "receipt-needs-state": "a write that had no effect runs again (I954)",
  "only-own-journal": "a retry does not ask the other owners (I589)",
  "state-not-searched": "an owner searches its journal, but not the key's state (I589)",
  "uncovered-receipt-counts": "a write counts as done although the key's state does not cover its receipt (I589)",
  "damage-leaves-horizon": "a member that has lost receipts by damage does not say so (I591)",
  "refill-leaves-horizon": "a member that copies a partition does not take its sources' horizons (I591)",
  "start-raises-horizon": "every start counts as a loss of receipts (I591)",
  "stale-ring-accepted": "a replica serves requests with any epoch of the assignment, also a removed member's (I59)",
  "previous-epoch-served": "a replica also serves requests whose epoch differs from its own by one (I59)",
  "list-without-epoch": "a replica lists its keys for a member with any epoch of the assignment (I22, I59)",
  "index-without-epoch": "a member answers one that merges a partition from it, whatever its epoch (I27, I59)",
  "unheard-owner-is-removed": "a member takes an owner whose join it has not heard of for a removed one (I313)",
  "proposal-ignored":
    "the successor of a removed author writes its own assignment, though an outsider may bring the author's (I310)",
  "step-waits-for-all": "a partition changes owners only when all members have seen its assignment (I311)",
  "serves-before-data": "a new owner confirms as soon as it is told to merge (I58, scylladb #2308)",
  "one-source-is-enough": "a new owner counts as synced after it was merged from one member (I58)",
  "removed-owners-forgotten":
    "an assignment drops removed owners at once, so the remaining ones form smaller quorums without merging first (I18)",
  "tree-outside-batch": "a hash tree is updated when the flush of a write has ended, not together with its batch (I45)",
  "exchange-copies": "anti-entropy overwrites what a replica holds with what arrived, instead of merging the two (I20)",
  "fallback-counts-as-primary": "a strict write counts a fallback that stored a hint (I32)",
  "hint-dropped-early": "a hint is dropped when it was sent, not when an owner has the state on its disk (I34)",
  "hint-dropped-for-age": "a hint is dropped once it is older than the time after which it may go to any owner (I34)",
  "copy-given-up-unchecked": "a member deletes its copies of other members' keys without asking the owners (I614)",
  "one-holder-is-enough": "a member deletes its copy of a key as soon as one owner has the state (I614)",
  "copy-verified-in-cache": "an owner confirms a copy from its cache, without reading the file (I615)",
  "leaves-with-copies": "a member leaves while it has copies that too few owners have confirmed (I616)",
  "expired-is-shown": "a coordinator shows what a replica has of a key, expired or not (I54)",
  "touch-is-a-write": "a coordinator stores a touch like any other write, so that it undoes a concurrent delete (I281)",
  "expired-winner-forgotten": "the answer to a read does not tell that a newer sibling has expired (I282)",
  "machine-clock-believed":
    "a node decides by its own machine's clock what has expired, without asking the other members (I81)",
  "unproven-time-believed":
    "members that have just started and whose clocks disagree compute expiries by the earlier clock (I81)",
  "reaped-early":
    "a tombstone is removed though a member is away, and without asking whether older states are in flight (I50)",
  "noted-after-sending": "a state is sent to a fallback before the note of that fallback is on disk (I320)",
  "note-ends-early": "a check ends a partition's notes though a noted member has not answered (I321)",
  "actors-not-asked": "a tombstone is removed though a member is away that has created a version which it covers (I50)",
  "reaping-waits-for-all": "a tombstone waits for members that cannot hold a copy of its key (I322)",
  "settings-published-whole": "a member that changes one setting of a bucket publishes all from its own copy (I230)",
  "admin-change-on-one-disk": "a member acknowledges an administrative change when it is on its own disk (I231)",
  "gossip-resurrects": "a removed member is a member again as soon as gossip brings a heartbeat of it (CASSANDRA-5216)",
  "disk-reports-out-of-order":
    "a member takes the reports in a gossip message only when the facts beside them are on its disk, after those of later messages (I331)",
  "old-copy-believed":
    "a member that was started from an old copy of its folder does not ask the others about it, and ignores what their gossip says of it (I55)",
  "own-echo-believed":
    "a member that dials itself takes its own answer for another process's, and its data folder for a copy (I85)",
  "refill-copies-promise":
    "an owner that has lost votes takes the highest promise of the others, and does not make them raise theirs (I361)",
  "votes-before-refill": "an owner promises and votes while it is being refilled (I360)",
  "unconfirmed-folder-votes": "a member promises and votes although nobody has confirmed its start (I360)",
  "session-takes-less":
    "a client's session returns the result of every read, also if it lacks what the session has seen (I75)",
  "abort-without-compare-and-set": "a transaction's record becomes aborted, though it is committed already (I370)",
  "checked-key-without-intent": "a transaction stores no intent at a key that it only reads or checks (I371)",
  "unlisted-intent-applied":
    "every intent of a committed transaction is applied, also a duplicate that came late (I375)",
  "copy-counts-as-vote": "an owner reports a register's state as its vote, though repair has brought it (I343)",
  "no-read-round": "a proposer builds on its own record without asking a majority for theirs (I342)",
  "no-write-back": "a read answers with the highest state that a majority shows, chosen or not (I343)",
  "unflushed-vote-is-read": "an owner reports a vote that is not on its disk yet (I343)",
  "term-kept-after-loss": "a proposer keeps its term though its own disk has refused a proposal (I345)",
  "one-set-is-enough": "while a partition changes owners, the votes of one set of them choose a state (I341)",
  "old-epoch-votes-read": "a read counts votes of an earlier assignment among today's owners (I343)",
  "majority-without-removed": "a majority is counted among the owners that were not removed (I341)",
  "n-counts-per-key": "ballots are counted for each key, so they begin again when its tombstone is reaped (I346)",
  "expiry-only-hides": "a reader hides a register's expired value by its own clock, and no round deletes it (I347)",
  "dropped-receipt-means-not-done":
    "a proposer ignores the owners' horizons, so a retry whose receipt is lost runs again (I597)",
  "first-round-drops-receipts": "a proposer drops receipts from a state that was not chosen in its term (I596)",
  "refusals-not-kept": "the receipts of refused retries leave a state without going to the journal (I595)",
  "retry-refused-without-accept": "a retry is refused without a proposal that outranks its first attempt (I349)",
  "page-scans": "a read of the order loads its whole span, however few entries it needs (I587)",
  "start-scans": "a start forgets what it has built, and reads all records again (I587)",
  "watch-one-cursor": "a watcher that resumes uses one member's number for all members (I426)",
  "watch-without-reset": "a watcher goes on without a reset, however many of its cursors have broken (I426)",
  "published-before-chosen": "a proposer sends an outbox to its stream before a majority has voted for it (I477)",
  "stream-page-overwritten": "an appender writes a stream's next page although another one has written it (I478)",
  "stream-repeats-not-skipped":
    "a change is appended again, although it is in a page that the appender has not read (I479)",
  "pages-merged-past-shortest":
    "the pages of owners are merged beyond the end of the shortest one that has more (I410)",
  "tombstones-left-out": "a range ignores tombstones, and shows each value that one owner has (I410)",
  "range-takes-copy-for-vote": "a range counts each record of a register as a vote of the present owners (I410)",
  "unchosen-tombstone-unlisted": "a register's tombstone leaves the order before it is known to be chosen (I563)",
  "range-while-filled": "an owner answers for a range while it is being filled (I414)",
  "candidate-not-checked":
    "an index keeps former entries, and a query shows their items without checking the index key (I415)",
  "partition-covered-twice": "an index query shows an item once for each member that names it (I417)",
  "partition-not-covered": "an index query believes the first members, whichever partitions they answer for (I417)",
  "update-not-rebased": "an owner takes an update of a document although it has missed a version (I621)",
  "doubtful-retry-refused": "a retried update is told to run again although its first attempt may be done (I621)",
  "permits-not-asked": "an owner writes a document while another owner does (I912)",
  "unread-request-doubted":
    "a member takes a request that a stopping member has not read for one that may have run (I913)",
  "stale-becomes-sibling": "a retried update from a remembered value is taken although its home has refused it (I900)",
  "unconfirmed-runs-again":
    "an update from a remembered value is told to run again although its home may have applied it (I900)",
  "candidates-not-carried": "a write of a document keeps only the newest candidate of each question (I622)",
  "reaping-ignores-links": "a tombstone is reaped although another site has not confirmed it (I648)",
  "reaping-ignores-fetches": "a tombstone is reaped while an older state is on its way from another site (I648)",
  "one-owner-skips": "a site declines an offered state that only one of its owners has (I646)",
  "one-owner-read": "a link sends the copy of a single owner (I646)",
  "one-owner-stores": "a site confirms a state that only one of its owners has stored (I646)",
  "absent-tombstone-dropped": "a site drops another's tombstone of a key that it lacks (I648)",
  "position-behind-accepted": "a link goes on from a position below what it has released (I649)",
  "position-ahead-accepted": "a link goes on from a position that its feed never had (I649)",
  "remade-link-unchecked": "a site adds a link without --merge although its bucket has keys (I649)",
  "births-from-zero": "each start counts its births from zero, also in two restores of one backup (I659)",
  "modes-differ": "a calling site keeps its own mode of conflicts (I650)",
  "link-despite-floor": "a link does not wait for the end of its bucket's deletion (I650)",
  "expiry-by-one-clock": "a linked site reaps expired values by its own clock alone (I648)",
  "repairs-unnumbered": "only the keys that a member has written itself are in its feed (I645)",
  "page-before-flush": "a page of a feed is shown before it is on disk (I645)",
  "position-without-end": "a position does not say where the feed ended (I649)",
  "failed-key-passed": "a position passes a key that the other site could not store (I647)",
  "unchanged-state-numbered": "a record gets a new number although its state is the same (I645)",
  "foreign-key-offered": "a narrow link offers the keys that it should leave out (I1070)",
  "foreign-offer-accepted": "a site takes a key outside the link's prefix, or from a read-only caller (I1072)",
  "cursor-stuck-at-filtered": "a cursor does not pass a key outside the link's prefix (I1071)",
  "read-only-unreleased": "a read-only caller reports no cursors, so its tombstones are never released (I1071)",
} as const satisfies Readonly<Record<string, string>>;

export type InjectedBug = keyof typeof injectedBugs;

/** No bugs, as in production. */
export const NO_INJECTED_BUGS: ReadonlySet<InjectedBug> = new Set();

/** The bugs that are in code of the general path only. With one of them, all requests take that path. */
const OF_GENERAL_PATH: readonly InjectedBug[] = [
  "reused-dot",
  "context-covers-unseen",
  "blind-replaces",
  "repair-copies",
  "notfound-is-absence",
  "retry-mints-second-dot",
  "stale-ring-accepted",
  "tree-outside-batch",
  "exchange-copies",
  "expired-is-shown",
  "repairs-unnumbered",
];

export function hasFastPath(node: {
  readonly settings: Pick<NodeSettings, "fastPath">;
  readonly injectedBugs: ReadonlySet<InjectedBug>;
}): boolean {
  return node.settings.fastPath && !OF_GENERAL_PATH.some((bug) => node.injectedBugs.has(bug));
}
