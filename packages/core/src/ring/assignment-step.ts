/**
 * The state machine by which a partition changes owners while R + W > N keeps holding (decision 18, I57, I58). It
 * derives the next assignment from the current one, the target owners, and which members have seen and confirmed the
 * current one. It is pure: node/rebalancing/assignment-driver.ts sends and stores.
 */
import { isSameList, participantsOf, readersOf, type IsMember, type Assignment } from "./assignment.js";

/** What the member that may write the next assignment knows (`authorOf` says which member that is). */
export interface ChangeView {
  /** All members that were not removed, those that are down included. */
  readonly members: readonly string[];
  /** The owners of the partition in the target ring. */
  readonly target: readonly string[];
  /** The member has the current assignment on its disk, and the same membership log as the author. */
  readonly hasSeen: (name: string) => boolean;
  /**
   * The member has merged the partition from each of its `sourcesOf`, starting after every member had seen the current
   * assignment.
   */
  readonly hasConfirmed: (name: string) => boolean;
}

export type Step =
  /** The target owners are in force, and every member knows it. */
  | { readonly kind: "none" }
  /** Waiting: these members have not stored the current assignment yet. */
  | { readonly kind: "unseen"; readonly by: readonly string[] }
  /** Waiting: all members have seen it, but these new owners have not confirmed their merge. */
  | { readonly kind: "unconfirmed"; readonly by: readonly string[] }
  | { readonly kind: "go"; readonly next: Assignment };

/**
 * The members that must confirm an assignment before it is replaced: its participants. If all of its readers are gone,
 * the assignment may have been replaced long ago, and none of those who are left has to know. Then all members must.
 */
export function decidersOf(
  current: Assignment,
  { members, isMember, needsAll }: { members: readonly string[]; isMember: IsMember; needsAll: boolean },
): readonly string[] {
  return needsAll || readersOf(current, isMember).length === 0 ? members : participantsOf(current, isMember);
}

/**
 * The next assignment comes only after every member that was not removed has seen the current one, so two members are
 * never more than one phase apart. A member that is down therefore holds the change in its phase. A change that has
 * begun is completed or rolled back before a newer target is considered.
 *
 * A removed owner stays in its set until a change has replaced that set: writes counted on it, so the size of the set
 * still says how many of the other owners may lack one (I18).
 */
export function stepAfter(current: Assignment, view: ChangeView): Step {
  const unseen = view.members.filter((name) => !view.hasSeen(name));
  if (unseen.length > 0) return { kind: "unseen", by: unseen };
  const isMember: IsMember = (name) => view.members.includes(name);
  const from = current.from.filter(isMember);
  const to = current.to.filter(isMember);
  const epoch = current.epoch + 1;
  switch (current.phase) {
    case 1: {
      const hasLostNewOwner = current.to.some((name) => !isMember(name) && !current.from.includes(name));
      if ((hasLostNewOwner || to.length === 0) && from.length > 0)
        return go({ epoch, from: [], to: current.from, phase: 3 });
      const unconfirmed = to.filter(
        (name) => sourcesOf(current, name, isMember).length > 0 && !view.hasConfirmed(name),
      );
      if (unconfirmed.length > 0) return { kind: "unconfirmed", by: unconfirmed };
      return go({ epoch, from: current.from, to: current.to, phase: 2 });
    }
    case 2:
      // All new owners were removed. Go back to reading the old ones: they took every write of phase 2.
      if (to.length === 0 && from.length > 0) return go({ epoch, from: current.from, to: current.to, phase: 1 });
      return go({ epoch, from: [], to: current.to, phase: 3 });
    case 3:
      return firstStep(epoch, current.to, to.length > 0, view.target);
  }
}

function firstStep(epoch: number, inForce: readonly string[], isAnyLeft: boolean, target: readonly string[]): Step {
  if (isSameList(inForce, target)) return { kind: "none" };
  const isSameSet = inForce.length === target.length && inForce.every((name) => target.includes(name));
  // No data has to move: only the order of the owners changes, or no owner is left to copy from.
  if (isSameSet || !isAnyLeft) return go({ epoch, from: [], to: target, phase: 3 });
  return go({ epoch, from: inForce, to: target, phase: 1 });
}

function go(next: Assignment): Step {
  return { kind: "go", next };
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
