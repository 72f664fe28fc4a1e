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
   * The number of keys that the link has sent or received while `kvorum link wait` runs. For a link that has never been
   * in sync, it also includes those from earlier on the current connection. It is summed here, because the link's own
   * counters restart at zero with each connection.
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
    // The bar shows `1 - keysLeft / #mostLeft`, where `#mostLeft` is the highest total so far of copied and remaining
    // keys. Progress is measured by what remains, so that keys which turn out to be on the other site already, and are
    // never sent, count as progress too.
    this.#mostLeft = Math.max(this.#mostLeft, this.#crossed + keysLeft);
    if (state !== "syncing" && state !== "live") return this.tell(stateText(link));
    // `reason` says why the link is not up to date, such as a member that is down or keys that fail. Replication may
    // continue despite that. So the reason replaces the bar only if nothing has been copied on this connection, or if
    // only failing keys are left.
    if (reason !== null && (count === 0 || keysLeft <= link.failedCount)) return this.tell(stateText(link), "held up");
    if (keysLeft === 0 && (count === 0 || this.#crossed === 0)) return this.tell("comparing the sites");
    const text = `${plural(this.#crossed, "key")} copied${reason === null ? "" : `; ${reason}`}`;
    this.tell(text, "copying", Math.min(0.99, 1 - keysLeft / this.#mostLeft));
  }

  /**
   * Shows one message. At a terminal, a message with a `share` (the finished fraction, from 0 to 1) is drawn as a bar.
   * Any other is printed as a line, unless it repeats the last one: at once if its `topic` is new, and otherwise only
   * if `LINE_MS` have passed since the last message.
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
    // Remove the bar, and print the message as an ordinary line. Beside the bar, a long message would be truncated.
    this.clear();
    this.cli.say(line);
  }

  clear(): void {
    this.#bar.clear();
  }
}
