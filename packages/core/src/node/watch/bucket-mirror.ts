/**
 * A local copy of all change notifications that one member has for a bucket. It is used instead of a registration of
 * individual keys if the member has no memory left for registrations.
 */
import type { Changed } from "../../wire/watch-messages.js";
import { Mirror, type Exchange } from "./mirror.js";

export class BucketMirror extends Mirror {
  #memberFloor = 0;

  follows(): boolean {
    return true;
  }

  /**
   * This mirror copies the change notifications of one member, which gives each a sequence number. A watcher calls this
   * method when it needs all notifications after the one with the given `number`. The result is the sequence number
   * after which the mirror has them all, and is higher than `number` if some are missing.
   *
   * A new mirror begins after its member's newest notification. If the watcher needs older ones, and the member still
   * has them, the mirror's log is emptied and fetched again from there.
   */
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
