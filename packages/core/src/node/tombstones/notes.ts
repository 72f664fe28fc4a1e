/**
 * Stores this node's *notes* on disk (replication/copy-notes.ts). A note says that a state of a partition was sent to a
 * member that is not one of its owners. From the notes, a reaper knows whether it must wait for that member while it is
 * down.
 *
 * A crash must not lose a note, so the state is sent only when its note is durable (I320). Only the first state for
 * each member and partition has to wait for an fsync.
 */
import type { Scope } from "../../base/scope.js";
import type { Storage } from "../../ports/storage.js";
import { CopyNotes } from "../../replication/copy-notes.js";
import type { InFlightEpochs } from "../../replication/in-flight-epochs.js";
import { membersAfter } from "../../ring/members.js";
import type { Ring } from "../../ring/ring.js";
import { INSTANCE_MAX } from "../../versions/actor.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import { encodeNotes, PARTITIONS_A_BLOCK, type FoundNotes } from "./note-blocks.js";

export interface NotesOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly epochs: InFlightEpochs;
  /** The number of the node's current start. */
  readonly boot: number;
  readonly found: FoundNotes;
}

type Answer = (message: Message) => void;
type Noted = (isNoted: boolean) => void;

/** The pause before notes that the disk has refused are written again. */
const RETRY_MS = 1_000;

export class Notes {
  readonly copies: CopyNotes;
  readonly #options: NotesOptions;
  /**
   * The notes of which non-owners were sent copies are stored in blocks of neighbouring partitions. This has the blocks
   * with changes that are not on disk yet, each with the sequence number of its last change.
   */
  readonly #unstored = new Map<number, number>();
  #changes = 0;
  #waiting: Noted[] = [];
  #isDue = false;
  #cancel: (() => void) | undefined;
  #departures: { readonly ring: Ring; readonly sum: number } | undefined;

  constructor(
    options: NotesOptions,
    private readonly scope: Scope,
  ) {
    const { environment, placements, epochs, boot, found } = options;
    const placed = Array.from({ length: environment.identity.partitions }, (_, partition) => placements.of(partition));
    this.#options = options;
    this.copies = new CopyNotes(environment.self, placed, () => epochs.current);
    for (const partition of placed.keys()) {
      if (boot > 1) this.copies.restore(partition, found.get(partition));
      this.#changed(partition);
    }
  }

  /**
   * A checksum of the set of instances that were removed from the cluster or replaced, or 0 if there are none.
   *
   * Such an instance takes with it its notes of where it has sent copies, so after its removal any member may have a
   * copy that no note mentions. A quiescence check allows for the removals that the checking member knows of. The other
   * members compare this number with their own, and confirm only if they know of the same ones.
   */
  get departures(): number {
    const { ring } = this.#options.placements;
    if (this.#departures?.ring !== ring) {
      const sum = [...membersAfter(ring.events).retired].reduce((all, each) => ((all + each) % INSTANCE_MAX) + 1, 0);
      this.#departures = { ring, sum };
    }
    return this.#departures.sum;
  }

  /**
   * Must be called when partitions have new owners. A former owner may still have copies of the partition's keys, so it
   * is noted like any other non-owner that has some.
   */
  placementsChanged(partitions: readonly number[]): void {
    const { placements } = this.#options;
    for (const partition of partitions) {
      if (this.copies.follow(partition, placements.of(partition))) this.#changed(partition);
    }
  }

  /**
   * Call this before sending a state of the partition to the member `name`. If that member is not an owner, the fact
   * that it gets a copy is first recorded on disk. `send` is called with true when the state may be sent, or with false
   * if the disk has refused the note.
   */
  before(partition: number, name: string, send: Noted): void {
    const note = this.copies.sending(partition, name);
    if (note === "new") this.#changed(partition);
    const isStored = note === "needless" || !this.#unstored.has(blockOf(partition));
    if (isStored) return send(true);
    this.#waiting.push((isNoted) => {
      // The state was held back while this node stored its note that the recipient `name` gets a copy. Meanwhile a
      // quiescence check may have found the recipient without copies, and removed that note. The note must then be
      // written again before the state is sent.
      if (isNoted && this.copies.sending(partition, name) === "new") {
        this.#changed(partition);
        this.before(partition, name, send);
      } else send(isNoted);
    });
    this.#writeAfter(0);
  }

  /**
   * Wraps the callback that responds to a request from the member `name`. If the response contains states, it is
   * delayed until this node has recorded on disk that this member gets copies. `id` is the requested key, for responses
   * that do not contain it.
   */
  answering(name: string, answer: Answer, id?: Uint8Array): Answer {
    return (reply) => {
      const ids = idsIn(reply, id);
      if (ids.length === 0) return answer(reply);
      const partitions = new Set(ids.map((each) => this.#options.placements.keyOf(each).partition));
      let waiting = partitions.size;
      let areNoted = true;
      for (const partition of partitions) {
        this.before(partition, name, (isNoted) => {
          areNoted &&= isNoted;
          if (--waiting === 0) answer(areNoted ? reply : NOT_NOTED);
        });
      }
    };
  }

  /**
   * Called when a quiescence check has shown that the non-owners to which this node had sent copies of a partition no
   * longer have any. Removes the notes about them, and stores the result. `left` has the members that did not respond,
   * which stay noted. See {@link CopyNotes.end}.
   */
  end(partition: number, since: number, left: readonly string[]): void {
    this.copies.end(partition, since, left, this.departures);
    this.#changed(partition);
  }

  #changed(partition: number): void {
    this.#unstored.set(blockOf(partition), ++this.#changes);
    this.#writeAfter(0);
  }

  /**
   * Schedules a write of the changed notes, which say to which non-owners copies were sent. The write is never done
   * synchronously, because the caller may hold a record whose bytes are valid only until the store is next used.
   */
  #writeAfter(delayMs: number): void {
    if (this.#isDue) return;
    this.#isDue = delayMs === 0;
    this.#cancel?.();
    this.#cancel = this.scope.after(delayMs, () => this.#write());
  }

  #write(): void {
    const { environment, storage, boot } = this.#options;
    const { primitives, identity } = environment;
    const blocks = [...this.#unstored];
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#isDue = false;
    const meta = blocks.map(([block]) => {
      const first = block * PARTITIONS_A_BLOCK;
      const length = Math.min(PARTITIONS_A_BLOCK, identity.partitions - first);
      const notes = Array.from({ length }, (_, at) => this.copies.stored(first + at));
      return encodeNotes(primitives, block, boot, notes);
    });
    storage.apply({ meta }, (error) => {
      if (error === undefined) {
        for (const [block, change] of blocks) if (this.#unstored.get(block) === change) this.#unstored.delete(block);
      } else {
        this.scope.noteFailure("the disk has refused the notes");
        this.#writeAfter(RETRY_MS);
      }
      for (const send of waiting) send(error === undefined);
    });
  }
}

const NOT_NOTED: Message = {
  kind: "failed",
  failure: { code: "storage-full", detail: "this member cannot store a note of the copy", effect: "none" },
};

function blockOf(partition: number): number {
  return Math.floor(partition / PARTITIONS_A_BLOCK);
}

/** The keys whose states a reply contains. */
function idsIn(reply: Message, asked: Uint8Array | undefined): Uint8Array[] {
  if (reply.kind === "fetched") return reply.body === undefined || asked === undefined ? [] : [asked];
  return reply.kind === "pulled" || reply.kind === "merged" ? reply.states.map(({ id }) => id) : [];
}
