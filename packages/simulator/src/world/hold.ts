/** Frames of one kind that a scenario keeps back, to deliver them late or never. */
import type { MessageKind } from "@kvorum/core";
import type { Path } from "./path.js";

/** Without `from` or `to`: any member or client. */
export interface Frames {
  readonly from?: string;
  readonly to?: string;
  readonly kind: MessageKind;
}

export class Hold {
  readonly #kept: (() => void)[] = [];
  #isOver = false;

  constructor(readonly frames: Frames) {}

  /** How many frames are kept. */
  get count(): number {
    return this.#kept.length;
  }

  takes(path: Path, kind: MessageKind, send: () => void): boolean {
    if (this.#isOver || kind !== this.frames.kind) return false;
    const [sender, receiver] = path.name.split(">");
    const { from = sender, to = receiver } = this.frames;
    if (from !== sender || to !== receiver) return false;
    this.#kept.push(send);
    return true;
  }

  /** Lets later frames overtake the kept ones. */
  close(): void {
    this.#isOver = true;
  }

  /** Sends the kept frames, even if their sender has died meanwhile, and lets later ones pass. */
  release(): void {
    this.#isOver = true;
    for (const send of this.#kept.splice(0)) send();
  }

  /** Loses the kept frames, and lets later ones pass. */
  drop(): void {
    this.#isOver = true;
    this.#kept.length = 0;
  }
}
