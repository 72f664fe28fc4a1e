/**
 * An operator who asks a member to let another one leave or to remove it, and checks whether that happened. The asked member may die before or after
 * it has stored the change.
 */
import type { Node } from "@kvorum/core";
import type { Chronicle } from "./chronicle.js";
import type { Process } from "./process.js";
import type { Roster } from "./roster.js";
import type { Timeline } from "./timeline.js";

type RingMember = ReturnType<Node["membership"]["memberTable"]["members"]>[number];

/** How often the operator checks. */
const LOOK_MS = 3_000;

export class Operator {
  constructor(
    readonly roster: Roster,
    readonly timeline: Timeline,
    readonly chronicle: Chronicle,
  ) {}

  /** `cancelAfterMs`: the operator takes the leave back, this long after the answer. */
  leave(name: string, by: string, cancelAfterMs?: number): void {
    this.chronicle.fault("leave", name, `asked of ${by}`);
    this.roster.expectLeave(name);
    const isOver = this.#ask(by, (node, answered) =>
      node.leave(name, (outcome) => {
        if (outcome.ok) this.chronicle.bit("leave");
        if (cancelAfterMs !== undefined) this.timeline.after(cancelAfterMs, () => this.#cancel(name, by));
        answered();
      }),
    );
    const instance = this.roster.member(name).node?.membership.memberTable.instanceOf(name);
    let hasBegun = false;
    this.#look(isOver, () => {
      if (!this.roster.isLeaving(name)) return true;
      const views = this.#views(name);
      // The asked member may have stored the change before it died. While it is down, or no member is up, this cannot be known.
      const canTell = views.length > 0 && (this.roster.isUp(by) || !this.roster.standing.includes(by));
      if (!canTell) return false;
      const isGoing = views.some((member) => member === undefined || member.leaving);
      // If the leaving member loses its disk, it returns as another instance, which was never asked to leave. Otherwise a leave that has begun is
      // completed or cancelled.
      const isAnother = views.some((member) => member !== undefined && member.instance !== instance);
      // A member that has not heard of the cancelling may still go.
      const own = this.roster
        .member(name)
        .node?.membership.memberTable.members()
        .find((member) => member.name === name);
      const mayBeOff = cancelAfterMs === undefined ? !hasBegun : own?.leaving === false;
      const isOff = !isGoing && (mayBeOff || isAnother);
      if (isOff) this.roster.expectLeave(name, false);
      hasBegun ||= isGoing;
      return isOff;
    });
  }

  #cancel(name: string, by: string): void {
    this.#ask(by, (node) =>
      node.cancelLeave(name, (outcome) => {
        if (outcome.ok && outcome.value.wasLeaving) this.chronicle.fault("stay", name, `asked of ${by}`);
      }),
    );
  }

  remove(name: string, by: string): void {
    this.chronicle.fault("remove", name, `by ${by}`);
    this.roster.depart(name);
    this.#askToRemove(name, by);
  }

  /** Repeats the request until the member is removed, because the asked member may die before it has stored the change. */
  #askToRemove(name: string, by: string | undefined): void {
    const isOver = this.#ask(by, (node, answered) =>
      node.remove(name, { force: true, loseWrites: true }, (outcome) => {
        if (outcome.ok) this.chronicle.bit("remove");
        answered();
      }),
    );
    this.#look(isOver, () => {
      const isDone = this.#views(name).some((member) => member === undefined);
      const other = this.roster.standing.find((each) => this.roster.isUp(each));
      if (!isDone) this.#askToRemove(name, other);
      return true;
    });
  }

  /** Sends the request. The returned function tells whether it was answered or never will be. */
  #ask(by: string | undefined, question: (node: Node, answered: () => void) => void): () => boolean {
    const { node, process } = by === undefined ? NOBODY : this.roster.member(by);
    let isAnswered = false;
    process?.run(() => node && question(node, () => (isAnswered = true)));
    return () => isAnswered || node === undefined || process?.alive !== true;
  }

  #look(isOver: () => boolean, conclude: () => boolean): void {
    this.timeline.after(LOOK_MS, () => {
      if (!isOver() || !conclude()) this.#look(isOver, conclude);
    });
  }

  /** How the running members see this one; undefined where it is not a member. */
  #views(name: string): (RingMember | undefined)[] {
    return this.roster.standing.flatMap((other) => {
      const node = other === name ? undefined : this.roster.member(other).node;
      return node === undefined ? [] : [node.membership.memberTable.members().find((member) => member.name === name)];
    });
  }
}

const NOBODY: { readonly node: Node | undefined; readonly process: Process | undefined } = {
  node: undefined,
  process: undefined,
};
