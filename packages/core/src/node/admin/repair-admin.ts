/**
 * Runs anti-entropy at an operator's request (`/v1/repair`): tells all members to compare their Merkle trees with those
 * of the other owners now, and reports their progress.
 */
import { ok, type Outcome } from "../../base/failure.js";
import type { Task } from "../../base/task.js";
import type { RepairStatus } from "../../wire/exchange-messages.js";
import type { Message } from "../../wire/messages.js";
import type { AntiEntropy } from "../anti-entropy/anti-entropy.js";
import type { RepairMemberView, RepairView } from "../api/api.js";
import { allNames, askMembers, type Members } from "./ask-members.js";

/** How long to wait for the members' responses. */
const ANSWER_MS = 2_000;

export interface RepairAdminOptions extends Members {
  readonly antiEntropy: AntiEntropy;
}

export class RepairAdmin {
  readonly #options: RepairAdminOptions;

  constructor(options: RepairAdminOptions) {
    this.#options = options;
  }

  /** Responds to a member with this node's anti-entropy progress. If `start` is true, it first starts a repair. */
  handle(start: boolean, answer: (message: Message) => void): void {
    const { antiEntropy } = this.#options;
    if (start) antiEntropy.repairNow();
    answer(antiEntropy.status);
  }

  /**
   * Asks all members for their anti-entropy progress, and if `start` is true, to start a repair. A member that is
   * unreachable compares its trees by itself when it is back.
   */
  *ask(start: boolean): Task<Outcome<RepairView>> {
    const names = allNames(this.#options);
    const replies = yield* askMembers(this.#options, names, { kind: "repair", start }, ANSWER_MS, (answer) =>
      this.handle(start, answer),
    );
    const members = names.map((name) => {
      const said = replies.get(name);
      return memberView(name, said?.kind === "repair-status" ? said : undefined);
    });
    return ok(repairView(members));
  }
}

function memberView(node: string, said: RepairStatus | undefined): RepairMemberView {
  if (said === undefined) {
    return {
      node,
      reached: false,
      running: false,
      exchanges: 0,
      keysRepaired: 0,
      bytesSent: 0,
      finishedAt: null,
      done: 0,
      total: 0,
    };
  }
  const { running, exchanges, keysRepaired, bytesSent, finishedAt, done, total } = said;
  return {
    node,
    reached: true,
    running,
    exchanges,
    keysRepaired,
    bytesSent,
    finishedAt: finishedAt === 0 ? null : finishedAt,
    done,
    total,
  };
}

/** Adds up the members' progress. The repair is finished when the last member has finished. */
function repairView(members: readonly RepairMemberView[]): RepairView {
  const sum = (of: (member: RepairMemberView) => number): number =>
    members.reduce((total, member) => total + of(member), 0);
  const running = members.some((member) => member.running);
  const finishes = members.map(({ finishedAt }) => finishedAt).filter((at) => at !== null);
  return {
    running,
    exchanges: sum((member) => member.exchanges),
    keysRepaired: sum((member) => member.keysRepaired),
    bytesSent: sum((member) => member.bytesSent),
    finishedAt: running || finishes.length === 0 ? null : Math.max(...finishes),
    done: sum((member) => member.done),
    total: sum((member) => member.total),
    members,
  };
}
