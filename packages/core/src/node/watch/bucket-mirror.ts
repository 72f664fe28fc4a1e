/** A mirror of all notices of a bucket. It is for a member of protocol 4 or earlier, and for one that has no room for more topics. */
import type { Changed } from "../../wire/watch-messages.js";
import { Mirror, type Exchange } from "./mirror.js";

export class BucketMirror extends Mirror {
  #memberFloor = 0;

  follows(): boolean {
    return true;
  }

  /** The log begins at the member's newest notice. For older ones it begins again. */
  reach(_topic: number, number: number): number {
    const { log } = this;
    if (number < log.floor && this.#memberFloor < log.floor && !log.hasOverflowed) {
      this.listener.beforeRestart();
      log.restart(Math.max(number, this.#memberFloor));
      this.completeAt = 0;
      this.askAfter(0);
    }
    return log.floor;
  }

  protected exchange(askedAt: number, waitMs: number): Exchange {
    return {
      question: { kind: "changes", bucket: this.listener.bucket, boot: this.boot, after: this.log.head, waitMs },
      take: (reply) => (reply.kind === "changed" ? this.#take(reply, askedAt) : "retry"),
    };
  }

  #take({ boot, floor, deletedAt, after, upTo, notices, more }: Changed, askedAt: number): "ask" {
    const { log, listener } = this;
    if (boot !== this.boot || after !== log.head) {
      listener.beforeRestart();
      log.restart(after);
    }
    this.boot = boot;
    this.deletedAt = deletedAt;
    this.#memberFloor = floor;
    const entries = this.entriesOf(notices);
    listener.beforeEntries(entries);
    for (const entry of entries) log.append(entry);
    log.head = upTo;
    if (!more) this.completeAt = askedAt;
    return "ask";
  }
}
