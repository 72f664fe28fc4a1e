/** What `link wait` shows on stderr: a bar at a terminal, and otherwise a line from time to time. */
import type { LinkStatus } from "@kvorum/core";
import { barOf, progressBar, type ProgressBar } from "../../terminal/progress.js";
import type { Cli } from "../cli.js";
import { plural, printable } from "../../terminal/output.js";
import { stateText } from "./link-text.js";

const LINE_MS = 3_000;

export class SyncProgress {
  readonly #bar: ProgressBar;
  /**
   * The number of keys replicated so far. It is summed here, because the link's own counters restart at zero with each
   * connection.
   */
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
    // The bar's total is the most work that was ever left. So keys that the other site already has, which are never
    // sent, count as progress too.
    this.#mostLeft = Math.max(this.#mostLeft, this.#crossed + keysLeft);
    if (state !== "syncing" && state !== "live") return this.tell(stateText(link));
    // Show the reason in place of the bar only if replication is stuck. It may continue although a member is down or
    // single keys fail.
    if (reason !== null && (count === 0 || keysLeft <= link.failedCount)) return this.tell(stateText(link), "held up");
    if (keysLeft === 0 && (count === 0 || this.#crossed === 0)) return this.tell("comparing the sites");
    const text = `${plural(this.#crossed, "key")} copied${reason === null ? "" : `; ${reason}`}`;
    this.tell(text, "copying", Math.min(0.99, 1 - keysLeft / this.#mostLeft));
  }

  /**
   * Shows one message, as a bar at a terminal if it has a `share`. As a line, a new `topic` is printed at once, and an
   * update of the same topic only after `LINE_MS`.
   */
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
    // A message without a share gets a line of its own even at a terminal, where the bar would truncate it.
    this.clear();
    this.cli.say(line);
  }

  clear(): void {
    this.#bar.clear();
  }
}
