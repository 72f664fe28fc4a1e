/**
 * Runs the updates of one key one after the other: if they ran in parallel in one process, they would only conflict with
 * each other. Updates that wait share one read and one write. Each hands its value to the next, and the last one's is
 * written for all.
 */
import type { WriteResult } from "../request-options.js";
import type { Deadline } from "../waits/deadline.js";
import { SharedWrite, type Draft, type Send } from "./shared-write.js";

/** Updates share their requests only if all fields are equal. */
export interface Sharing {
  readonly transport: object;
  readonly quorums: string;
  readonly hasSort: boolean;
}

interface Waiter {
  readonly sharing: Sharing | undefined;
  readonly begin: () => void;
}

/** The updates of one key. One of them has the turn. */
class Line {
  readonly waiting: Waiter[] = [];
  /** How many of them were waiting when the last read was sent. Those that came later must see what was written since. */
  sharers = 0;
  /** The write that is held back for the next update. */
  held: { readonly write: SharedWrite; readonly sharing: Sharing } | undefined;

  constructor(readonly onEmpty: () => void) {}

  isNextSharing(sharing: Sharing): boolean {
    const next = this.sharers > 0 ? this.waiting[0]?.sharing : undefined;
    return (
      next?.transport === sharing.transport && next.quorums === sharing.quorums && next.hasSort === sharing.hasSort
    );
  }

  /** Gives the turn to the next update: at once if it can go on from the held write, and otherwise when that has ended. */
  pass(): void {
    const { held } = this;
    if (held === undefined || (!held.write.isSent && this.isNextSharing(held.sharing))) return this.#next();
    this.held = undefined;
    held.write.send();
    held.write.result.then(this.#next, this.#next);
  }

  readonly #next = (): void => {
    const next = this.waiting.shift();
    this.sharers--;
    if (next === undefined) this.onEmpty();
    else next.begin();
  };
}

/** The time in which one update may read and write its key. */
export class Turn {
  /** The value of the update before, if this one must go on from it instead of reading. */
  readonly draft: Draft | undefined;
  readonly #line: Line;
  readonly #sharing: Sharing | undefined;
  #isOver = false;

  constructor(line: Line, sharing: Sharing | undefined) {
    this.#line = line;
    this.#sharing = sharing;
    this.draft = line.held?.write.draft;
    if (this.draft === undefined) line.sharers = line.waiting.length;
  }

  /**
   * Writes the draft, or leaves that to the next update. `isLast`: whether this draft is what was written, and not
   * a later one that was made from it.
   */
  async write(draft: Draft, deadline: Deadline, send: Send): Promise<{ written: WriteResult; isLast: boolean }> {
    const line = this.#line;
    const sharing = this.#sharing;
    const earlier = line.held?.write;
    const alone = async (context: Draft["context"] | Uint8Array): Promise<{ written: WriteResult; isLast: true }> => {
      const ends = { timeoutMs: deadline.left("codec"), signal: deadline.ends.signal };
      return { written: await send(draft, context, ends), isLast: true };
    };
    // This update took so long that the earlier ones were written without it.
    if (earlier?.isSent === true) return alone((await deadline.within("turn", earlier.result)).context);
    // The first write of a key goes alone: the read has no context that the earlier updates could return.
    const mayHold = sharing !== undefined && draft.context !== null && line.isNextSharing(sharing);
    if (sharing === undefined || (earlier === undefined && !mayHold)) return alone(draft.context);
    deadline.ends.signal?.throwIfAborted();
    const leftMs = deadline.left("codec");
    const write = earlier ?? new SharedWrite(draft, send);
    write.add(draft, leftMs);
    line.held = { write, sharing };
    this.end();
    const written = await deadline.within("write", write.result, { effect: "unknown" });
    return { written, isLast: write.draft === draft };
  }

  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#line.pass();
  }
}

export class Turns {
  readonly #lines = new Map<string, Line>();

  /**
   * Runs `work` when all earlier tasks with this name have ended, successfully or not, or have left their write to it.
   * If the deadline passes first, it rejects and never runs `work`.
   */
  async take<T>(
    name: string,
    deadline: Deadline,
    sharing: Sharing | undefined,
    work: (turn: Turn) => Promise<T>,
  ): Promise<T> {
    const known = this.#lines.get(name);
    const line = known ?? new Line(() => this.#lines.delete(name));
    if (known === undefined) this.#lines.set(name, line);
    else await waitIn(line, sharing, deadline);
    const turn = new Turn(line, sharing);
    try {
      return await work(turn);
    } finally {
      turn.end();
    }
  }
}

async function waitIn(line: Line, sharing: Sharing | undefined, deadline: Deadline): Promise<void> {
  const begun = new Promise<void>((begin) => line.waiting.push({ sharing, begin }));
  try {
    await deadline.within("turn", begun);
  } catch (error) {
    // The place in the line remains. When its turn comes, it is passed on to the next task.
    void begun.then(() => line.pass());
    throw error;
  }
}
