/**
 * The state machine by which a partition changes owners while R + W > N keeps holding (decision 18; I57, I58,
 * I310). It derives the next assignment from the current one, the target owners, and what the participants have
 * answered. It is pure: node/rebalancing/assignment-driver.ts sends and stores.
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
  /** All members must confirm, for example because this one may have missed the join of an owner. */
  readonly needsAll: boolean;
}

/** What the member that may write the next assignment knows (`authorOf` says which member that is). */
export interface ChangeView extends MembersView {
  /** The owners of the partition in the target ring. */
  readonly target: readonly string[];
  /** The member has the current assignment on its disk, and the same membership log as the author. */
  readonly hasSeen: (name: string) => boolean;
  /** The member has merged the partition from each of its `sourcesOf`, starting after all deciders had seen `COPYING`. */
  readonly hasConfirmed: (name: string) => boolean;
  /** A next assignment that was proposed already: the one that the author has, else one that a decider has reported. */
  readonly proposal: Assignment | undefined;
  /** The member has stored `proposal`, while it had the same membership log as the author. */
  readonly hasAccepted: (name: string) => boolean;
}

export type AssignmentStep =
  /** The target owners are in force, and they know it. */
  | { readonly kind: "none" }
  /** Waiting: these members have not stored the current assignment yet. */
  | { readonly kind: "unseen"; readonly by: readonly string[] }
  /** Waiting: these new owners have not confirmed their merge. */
  | { readonly kind: "unconfirmed"; readonly by: readonly string[] }
  /** Waiting: these members have not stored `next` as a proposal yet. */
  | { readonly kind: "unaccepted"; readonly by: readonly string[]; readonly next: Assignment }
  | { readonly kind: "go"; readonly next: Assignment };

/**
 * The members that must confirm an assignment before it is replaced: its participants. If all of its readers are gone,
 * the assignment may have been replaced long ago, and none of those who are left has to know. Then all members must.
 */
export function decidersOf(current: Assignment, { members, isMember, needsAll }: MembersView): readonly string[] {
  return needsAll || readersOf(current, isMember).length === 0 ? members : participantsOf(current, isMember);
}

/**
 * The next assignment comes only after every decider has seen the current one, so participants are never more than one
 * phase apart. One that is down therefore holds the change in its phase.
 *
 * It is in force only after every decider has stored it as a proposal. So if its author is removed, the successor finds
 * it and proposes the same, and never writes another one with that epoch.
 */
export function stepAfter(current: Assignment, view: ChangeView): AssignmentStep {
  const { proposal, target } = view;
  const deciders = decidersOf(current, view);
  // A change begins only when its new owners answer: with one that is down, it would stay open.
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
 * The assignment that follows; undefined if the target is in force. A change that has begun is completed or rolled back
 * before one to another target begins.
 *
 * A removed owner stays in its set until a change has replaced that set: writes counted on it, so the size of the set
 * still says how many of the other owners may lack one (I18).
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
      // All new owners were removed. Go back to reading the old ones: they took every write of this phase.
      if (!to.some(isMember) && from.some(isMember)) return { epoch, from, to, phase: COPYING };
      return { epoch, from: [], to, phase: STABLE };
    case STABLE:
      if (isSameList(to, target)) return undefined;
      // No data has to move: only the order of the owners changes, or no owner is left to copy from.
      if (isSameSet(to, target) || !to.some(isMember)) return { epoch, from: [], to: target, phase: STABLE };
      return { epoch, from: to, to: target, phase: COPYING };
  }
}

function isSameSet(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name) => b.includes(name));
}

/**
 * The members from which `name` must merge the partition before reads may ask it. A new owner merges from every old
 * owner, because each of them may have missed writes that the others took. If the number of owners shrinks, an owner
 * that stays merges from all others too: the smaller set has smaller quorums, which may miss a write that reached its W
 * with owners that go or were removed.
 */
export function sourcesOf(current: Assignment, name: string, isMember: IsMember): readonly string[] {
  const { from, to } = current;
  const mustMerge = to.includes(name) && (!from.includes(name) || to.length < from.length);
  return mustMerge ? from.filter((old) => old !== name && isMember(old)) : [];
}
