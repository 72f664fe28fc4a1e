/**
 * Lets clients that contend for a register read it one after the other, the oldest update first. If all read at once, all but one would write in vain,
 * and the unlucky would starve. A turn only delays a read, so no guarantee depends on it (I385).
 */
import { fail } from "../../base/failure.js";
import type { Clock } from "../../ports/clock.js";
import type { Got, PutCommand } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";

/** How long the others wait for the write that follows a read. It may never come: a change can be slow, or decide against writing. */
const TURN_MS = 100;
/** After each turn without a write, this many times more clients get the next one together. */
const WIDENING = 4;

const TOO_LATE = fail("overloaded", "so many clients update this key that the time ended before this one's turn");

interface Waiter {
  /** When its update began, on the monotonic clock. */
  readonly sinceMs: number;
  readonly deadlineAtMs: number;
  readonly read: (reply: Reply<Got>) => void;
  readonly reply: Reply<Got>;
}

interface Turn {
  /** The version that its holders have read; null for no value, and undefined until a read is answered. */
  version: string | null | undefined;
  cancel: () => void;
}

interface Line {
  /** The oldest first. */
  waiting: Waiter[];
  turn: Turn | undefined;
}

export class UpdateTurns {
  /** By the hash of a key. A line begins when an update has lost, and ends when a turn finds no update waiting. */
  readonly #lines = new Map<bigint, Line>();

  constructor(readonly clock: Clock) {}

  /** Calls `read` when it is the update's turn. `lostForMs`: as in the command. */
  read(
    { key: { hash }, deadlineAtMs }: Pick<Request, "key" | "deadlineAtMs">,
    lostForMs: number,
    read: Waiter["read"],
    reply: Reply<Got>,
  ): void {
    const waiter = { sinceMs: this.clock.monotonicMs() - lostForMs, deadlineAtMs, read, reply };
    const waiting = this.#lines.get(hash)?.waiting;
    if (waiting !== undefined) {
      waiting.splice(waiting.findLastIndex(({ sinceMs }) => sinceMs <= waiter.sinceMs) + 1, 0, waiter);
    } else if (lostForMs === 0) read(reply);
    else {
      const line = { waiting: [waiter], turn: undefined };
      this.#lines.set(hash, line);
      this.#pass(hash, line, 1);
    }
  }

  /** A write has ended. If it was made from what the holders have read, they have won or cannot win any more. */
  written(hash: bigint, { ifAbsent, ifMatch }: PutCommand): void {
    const line = this.#lines.size === 0 ? undefined : this.#lines.get(hash);
    const version = line?.turn?.version;
    if (line === undefined || version === undefined) return;
    if (version === null ? ifAbsent : typeof ifMatch === "object" && ifMatch.includes(version))
      this.#pass(hash, line, 1);
  }

  #pass(hash: bigint, line: Line, width: number): void {
    line.turn?.cancel();
    const nowMs = this.clock.monotonicMs();
    const late = line.waiting.filter(({ deadlineAtMs }) => deadlineAtMs <= nowMs);
    if (late.length > 0) line.waiting = line.waiting.filter(({ deadlineAtMs }) => deadlineAtMs > nowMs);
    const holders = line.waiting.splice(0, width);
    const turn: Turn = { version: undefined, cancel: () => {} };
    line.turn = turn;
    if (holders.length === 0) this.#lines.delete(hash);
    for (const { reply } of late) reply(TOO_LATE);
    for (const { read, reply } of holders) {
      read((outcome) => {
        const isFirst = line.turn === turn && turn.version === undefined;
        if (isFirst && outcome.ok) {
          turn.version = outcome.value.version ?? null;
          turn.cancel = this.clock.after(TURN_MS, () => this.#pass(hash, line, width * WIDENING));
        }
        reply(outcome);
        // The others are likely to fail, too, and must hear why within their time.
        if (isFirst && !outcome.ok) this.#pass(hash, line, Infinity);
      });
    }
  }
}
