/**
 * The state machine by which a partition changes owners while read and write quorums keep overlapping (R + W > N;
 * decision 18; I57, I58, I310). It derives the next assignment from the current one, the target owners, and the
 * responses of the *participants*, which are the partition's old and new owners. It is pure:
 * node/rebalancing/assignment-driver.ts sends the messages and stores the results.
 */
import {
  COPYING,
  STABLE,
  SWITCHING,
  isSameList,
  participantsOf,
  readersOf,
  type Assignment,
  type IsMember,
} from "./assignment.js";

export interface MembersView {
  /** All members that were not removed, those that are down included. */
  readonly members: readonly string[];
  readonly isMember: IsMember;
  /**
   * Whether all members must confirm each step of a change of the partition's owners, and not only its old and new
   * owners. That is needed if the assignment names an owner whose join this node has not heard of. This node's
   * membership log may then be incomplete. Each confirmation includes that its sender has the same log, so only those
   * of all members prove that no join was missed.
   */
  readonly needsAll: boolean;
}

/**
 * What the one member that may write a partition's next assignment (its *author*, see `authorOf`) knows when it decides
 * on the next step of a change of owners. Each step must be confirmed by the *deciders*, which are normally the old and
 * new owners (`decidersOf`).
 */
export interface ChangeView extends MembersView {
  /** The owners of the partition in the target ring. */
  readonly target: readonly string[];
  /**
   * Whether the named member has the partition's current assignment on its disk, and the same membership log as the
   * driver, the member that leads this change of owners (`authorOf`).
   */
  readonly hasSeen: (name: string) => boolean;
  /**
   * Whether the named new owner has finished copying the partition's data from the old owners (`sourcesOf`). A copy
   * counts only if it began after all members that must confirm the change (`decidersOf`) had seen the phase `COPYING`,
   * in which writes go to the new owners too.
   */
  readonly hasConfirmed: (name: string) => boolean;
  /**
   * The partition's next assignment, if one was proposed already but is not in force yet. This is the proposal that
   * this node has stored, or else one that another member has reported when it was asked to confirm the change.
   */
  readonly proposal: Assignment | undefined;
  /**
   * Whether the named member has stored `proposal`, the partition's next assignment. It counts only if that member had
   * the same membership log as the driver, the member that leads this change of owners (`authorOf`).
   */
  readonly hasAccepted: (name: string) => boolean;
}

export type AssignmentStep =
  /** There is nothing to do: the partition has its target owners, and they have stored that assignment. */
  | { readonly kind: "none" }
  /** Waiting: these members have not stored the current assignment yet. */
  | { readonly kind: "unseen"; readonly by: readonly string[] }
  /** Waiting: these new owners have not yet confirmed that they have merged the partition's data. */
  | { readonly kind: "unconfirmed"; readonly by: readonly string[] }
  /** Waiting: these members have not stored `next` as a proposal yet. */
  | { readonly kind: "unaccepted"; readonly by: readonly string[]; readonly next: Assignment }
  | { readonly kind: "go"; readonly next: Assignment };

/**
 * The members that must confirm a partition's assignment before it may be replaced. Normally these are the partition's
 * old and new owners. In two cases, all members must confirm:
 *
 * - All owners that serve reads under this node's assignment were removed from the cluster. They may have handed the
 *   partition to others long ago. Only the owners involved must store such a change, so none of the remaining owners
 *   that this node knows of need have heard of it.
 * - `needsAll` is set, because the assignment names an owner whose join this node has not heard of, so that its
 *   membership log may be incomplete.
 */
export function decidersOf(current: Assignment, { members, isMember, needsAll }: MembersView): readonly string[] {
  return needsAll || readersOf(current, isMember).length === 0 ? members : participantsOf(current, isMember);
}

/**
 * Decides what the member that writes a partition's next assignment (the *author*) does now: nothing, wait for some
 * members, or put the next assignment in force. The *deciders* are the members that must confirm each step, normally
 * the old and new owners (`decidersOf`).
 *
 * The next assignment comes only after every decider has seen the current one, so the old and new owners are never more
 * than one phase apart. A decider that is down therefore keeps the change in its current phase.
 *
 * The next assignment is in force only after every decider has stored it as a proposal. So if the author is removed
 * midway, the next author finds that proposal and repeats it, and never writes a different assignment with the same
 * epoch.
 */
export function stepAfter(current: Assignment, view: ChangeView): AssignmentStep {
  const { proposal, target } = view;
  const deciders = decidersOf(current, view);
  // A change of owners begins only when the future owners (`target`) have confirmed the partition's current assignment,
  // in addition to the current owners. That shows that they are up. If one of them were down, the change could not
  // finish.
  const asked = current.phase === STABLE && proposal === undefined ? [...new Set([...deciders, ...target])] : deciders;
  const unseen = asked.filter((name) => !view.hasSeen(name));
  if (unseen.length > 0) return { kind: "unseen", by: unseen };
  if (proposal !== undefined) {
    const by = deciders.filter((name) => !view.hasAccepted(name));
    return by.length > 0 ? { kind: "unaccepted", by, next: proposal } : { kind: "go", next: proposal };
  }
  const next = successorOf(current, target, view.isMember);
  if (next === undefined) return { kind: "none" };
  const mustConfirm = (name: string): boolean =>
    view.isMember(name) && sourcesOf(current, name, view.isMember).length > 0 && !view.hasConfirmed(name);
  const unconfirmed = next.phase === SWITCHING ? current.to.filter(mustConfirm) : [];
  return unconfirmed.length > 0 ? { kind: "unconfirmed", by: unconfirmed } : { kind: "unaccepted", by: deciders, next };
}

/**
 * The assignment that follows `current` on the way to the `target` owners, or undefined if the partition has these
 * already. A change of owners that has begun is completed or rolled back before a change to another target begins.
 *
 * An owner that was removed from the cluster stays listed among the old owners (`from`) or the new ones (`to`) until a
 * change replaces that list. Reads must know that it existed, because acknowledged writes may have counted it towards
 * their quorum. For example, with three owners and W = 2, a write may be on the removed owner and on only one of the
 * other two (I18).
 */
export function successorOf(
  current: Assignment,
  target: readonly string[],
  isMember: IsMember,
): Assignment | undefined {
  const { from, to } = current;
  const epoch = current.epoch + 1;
  switch (current.phase) {
    case COPYING: {
      const hasLostNewOwner = to.some((name) => !isMember(name) && !from.includes(name));
      const isInVain = hasLostNewOwner || !to.some(isMember) || isSameSet(from, target);
      return isInVain && from.some(isMember)
        ? { epoch, from: [], to: from, phase: STABLE }
        : { epoch, from, to, phase: SWITCHING };
    }
    case SWITCHING:
      // In this phase of a change of owners, reads go to the new owners, and writes to both the old and the new ones.
      // If all new owners were removed from the cluster, go back to reading from the old ones, which have had all the
      // writes too.
      if (!to.some(isMember) && from.some(isMember)) return { epoch, from, to, phase: COPYING };
      return { epoch, from: [], to, phase: STABLE };
    case STABLE:
      if (isSameList(to, target)) return undefined;
      // Switch to the target owners in one step if no data has to move: only the order of the owners changes, or no
      // owner is left to copy from.
      if (isSameSet(to, target) || !to.some(isMember)) return { epoch, from: [], to: target, phase: STABLE };
      return { epoch, from: to, to: target, phase: COPYING };
  }
}

function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}

/**
 * The members from which `name` must merge the partition's data before it may serve reads.
 *
 * A new owner merges from every old owner, because each old owner may have missed writes that the others stored.
 *
 * If the number of owners shrinks, an owner that stays merges from all other old owners too. The smaller set has
 * smaller quorums, so a read could otherwise miss a write whose W replicas were owners that are leaving or were
 * removed.
 */
export function sourcesOf(current: Assignment, name: string, isMember: IsMember): readonly string[] {
  const { from, to } = current;
  const mustMerge = to.includes(name) && (!from.includes(name) || to.length < from.length);
  return mustMerge ? from.filter((old) => old !== name && isMember(old)) : [];
}
