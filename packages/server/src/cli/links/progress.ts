/** What `link wait` shows on stderr: a bar at a terminal, and otherwise a line from time to time. */
import type { LinkStatus } from "@kvorum/core";
import { barOf, progressBar, type ProgressBar } from "../../terminal/progress.js";
import type { Cli } from "../cli.js";
import { plural, printable } from "../../terminal/output.js";
import { stateText } from "./link-text.js";

const LINE_MS = 3_000;

export class SyncProgress {
  readonly #bar: ProgressBar;
  /** The keys that have crossed, over all connections: each counts from zero. */
  #crossed = 0;
  #counted: number | undefined;
  #mostLeft = 0;
  #last = { line: "", topic: "", atMs: 0 };

  constructor(
    readonly cli: Cli,
    readonly name: string,
  ) {
    this.#bar = progressBar(cli.io.stderr, 0);
  }

  show(link: LinkStatus): void {
    const { state, reason, keysLeft, syncedAt } = link;
    const count = link.keysSent + link.keysReceived;
    const before = this.#counted ?? (syncedAt === null ? 0 : count);
    this.#crossed += count < before ? count : count - before;
    this.#counted = count;
    // Keys that the other site has already never cross, but they too are progress.
    this.#mostLeft = Math.max(this.#mostLeft, this.#crossed + keysLeft);
    if (state !== "syncing" && state !== "live") return this.tell(stateText(link));
    // A copy goes on while a member is down, or single keys fail.
    if (reason !== null && (count === 0 || keysLeft <= link.failedCount)) return this.tell(stateText(link), "held up");
    if (keysLeft === 0 && (count === 0 || this.#crossed === 0)) return this.tell("comparing the sites");
    const text = `${plural(this.#crossed, "key")} copied${reason === null ? "" : `; ${reason}`}`;
    this.tell(text, "copying", Math.min(0.99, 1 - keysLeft / this.#mostLeft));
  }

  /** A pipe gets a new topic at once, and news of the same topic only after a pause. */
  tell(text: string, topic = text, share?: number): void {
    const isTerminal = this.cli.io.stderr.isTTY === true;
    const percent = share === undefined || isTerminal ? "" : `${Math.floor(share * 100)}%, `;
    const line = printable(`${this.name}: ${percent}${text}`);
    const atMs = performance.now();
    if (share !== undefined && isTerminal) {
      this.#last = { line, topic, atMs };
      return this.#bar.advance(0, () => `${barOf(share)} ${line}`);
    }
    if (line === this.#last.line || (topic === this.#last.topic && atMs - this.#last.atMs < LINE_MS)) return;
    this.#last = { line, topic, atMs };
    // A reason gets a line of its own also at a terminal, where the bar would cut it off.
    this.clear();
    this.cli.say(line);
  }

  clear(): void {
    this.#bar.clear();
  }
}
