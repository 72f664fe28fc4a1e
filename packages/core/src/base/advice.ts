/**
 * All advice that mentions a step which can lose data: an empty data directory, the removal of a member, the deletion of
 * a linked bucket, resuming a stopped link, or `reinstate` (I1530). Each text says what may exist nowhere else, and names
 * the safe step first.
 * `test/advice.test.ts` fails if another file of the source gives such advice.
 */
import { operands, quoted } from "./shell.js";

const KEEP = "keep this directory: it may hold acknowledged writes that exist nowhere else";
const REFILL = "move it aside, and start with --seeds and an empty directory under the same name";
const AS_NEW_MEMBER = "move it aside, and start with an empty data directory";

/**
 * The command `kvorum reinstate` in backticks, for use in advice. `data` is the data directory's path, if it is known.
 */
const reinstate = (data?: string): string => `\`kvorum reinstate --data ${data === undefined ? "DIR" : quoted(data)}\``;

export const advice = {
  // ── Advice to the operator of a node that refuses to start, or stops ──

  /**
   * Advice for a node whose data directory is an old copy, such as a restored snapshot: another member knows of a later
   * start or later writes of this node. It is given when nothing suggests that a second process is running as the same
   * member.
   */
  oldCopy: (data: string): string =>
    `${KEEP}. To go on with its data, run ${reinstate(data)} and start it again; keys that were deleted since the ` +
    "copy was made may come back. Only if this node alone was put back, and the others have kept running with all " +
    `the data, you can instead ${REFILL}. Do neither with a copy that is meant for a separate cluster: run ` +
    `\`kvorum restore ${quoted(data)} --data NEW --new-cluster LABEL\` for each node's copy`,

  /**
   * Advice for when another process runs, or has run, on a copy of the data directory. Only the operator knows which of
   * the two is the real member.
   */
  secondCopy: (data: string): string =>
    `${KEEP}, and so may the other copy. If this one is meant for a separate cluster, such as staging, run ` +
    `\`kvorum restore ${quoted(data)} --data NEW --new-cluster LABEL\` for each node's copy. If the other process is ` +
    "the real member, leave it running and this one stopped. If this directory is the real member, or the whole " +
    `cluster was put back from snapshots, stop any other process of this member, run ${reinstate(data)} and start ` +
    "it again; keys that were deleted since the copy was made may come back",

  /**
   * Advice for a damaged data directory. The node cannot tell whether other copies of its data exist, so the advice
   * covers both cases (I1162).
   */
  damaged: (canBeReinstated = false): string =>
    `${KEEP}. If this is the only copy, restore a backup into another directory` +
    (canBeReinstated ? `, or run ${reinstate()} to go on with what is left` : "") +
    `. If all other members are up and have the data, ${REFILL}`,

  /** Advice for a data directory whose instance is no longer a member of the cluster. */
  formerMember: `${KEEP}. To join as a new member, ${AS_NEW_MEMBER}`,
  nameTaken: `${KEEP}. To join again, ${AS_NEW_MEMBER}, under another name if that node still runs`,
  hasLeft: `If it has left already, the others have its data: to join again, ${AS_NEW_MEMBER}`,

  directoryGone:
    "if the directory still exists, put it back and start the node again, because it may hold acknowledged writes " +
    "that exist nowhere else. Only if it is lost, start with --seeds and an empty directory under the same name, or " +
    "restore a backup if there are no other members",

  notInBackup:
    "if its own data directory still exists, keep it, because it may hold writes that the backup lacks. Start the " +
    "node with --seeds and another, empty data directory, and it will copy its data from the other nodes",

  /**
   * Advice for a node that has bootstrapped a new cluster, although another cluster has a member at this node's
   * address. It says how to give up the new cluster and join the other one.
   */
  rejoin: (hasKeys: boolean): string =>
    (hasKeys ? "save its keys with `kvorum export`, since the other cluster lacks them; then " : "") +
    "stop it, move its directory aside, and start it with --seeds and an empty data directory",
  stayApart:
    "If the new cluster is intended, give it another address. The disk of the other cluster's member may hold writes " +
    "that exist nowhere else, so remove the member there only if that disk is lost",

  // ── Advice to operators about members that are down ──

  /** Advice about `count` members that are down. The risk report shows it after the advice to start them again. */
  whileDown: (count: number): string =>
    count === 1
      ? "If it is running, fix the network connection to it. Its disk may hold writes that exist nowhere else. Only if " +
        "that disk is lost, start it with an empty data directory, or remove it."
      : "If they are running, fix the network connection to them. Their disks may hold writes that exist nowhere " +
        "else, so remove one only if its disk is lost.",

  /**
   * Advice about members that are down, and for which rebalancing waits. The text ends with a command, so it has no
   * full stop.
   */
  awaited: (names: readonly string[]): string =>
    names.length === 1
      ? `Start it again: its disk may hold writes that exist nowhere else. Only if it is lost: kvorum remove ${operands(...names)}`
      : "Start them again: their disks may hold writes that exist nowhere else. Only for one that is lost: kvorum remove NAME",

  removeAlive:
    "ask it to leave, so that what it holds is moved first. If you stop it and remove it once it is seen to be down, " +
    "or force its removal, what it alone holds is lost",
  removeMajority: (name: string): string =>
    `Start ${name} again: its disk may hold writes that exist nowhere else. Only if it is lost, accept that with --lose-writes (loseWrites=true).`,

  // ── Advice to operators about linked sites ──

  /**
   * The first advice at a site that was restored from a backup, and has the original's link `name`. Only the operator
   * knows whether it replaces the original. The text is followed by the command that resumes the link.
   */
  restoredSite: (name: string): string =>
    `If this is a copy for staging or tests, run \`kvorum link remove ${operands(name)}\` here: a resumed link would ` +
    "overwrite and delete keys at the other site, which may exist nowhere else. Only if this cluster replaces the original,",
  /** The same for a link that has stopped for another reason, where either site may be the copy. */
  copiedSite:
    "If one site is a copy for staging or tests, remove the link at that copy: a resumed link would overwrite and " +
    "delete keys at the real site, which may exist nowhere else. Otherwise,",

  /**
   * Advice on how to make one of two linked sites discard its linked buckets, and copy them from the other site again.
   * `site` is the word by which the text refers to the site that discards them.
   */
  copySiteAnew: (site: "calling" | "outdated"): string =>
    `export the buckets of the ${site} site, which may hold writes that the other site lacks; then remove the link on ` +
    `both sides, delete its buckets at the ${site} site, and let that site call a new link`,

  // ── Advice to operators about the command `reinstate` ──

  reinstateHelp:
    "To recover a cluster from snapshots of all its disks, run this on every node's\n" +
    "directory before you start the nodes. It also lifts the rejection (exit code 5)\n" +
    "of an old copy, or of a directory that has lost a part of its log.\n\n" +
    "All data is kept, but keys that were deleted after a copy was made may come back.\n" +
    "First stop any other process of the same member, and keep its directory: it may\n" +
    "hold writes that exist nowhere else. Do not reinstate a copy for staging. Use\n" +
    "`kvorum restore DIR --data NEW --new-cluster LABEL` for that.",
} as const;
