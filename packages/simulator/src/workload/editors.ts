/**
 * Programs that read, merge, edit and write JSON documents in a bucket of their own, while the faults strike. Each stays
 * with one member and asks for one copy, so that both sides of a split go on. An oracle judges every merge.
 */
import { formatDot, live, mergeVersions, NO_CHANGES, operationTag, recordChanges } from "@kvorum/core";
import type { GetCommand, Merge, Message, MergeOptions, PutCommand, Rng, Sibling } from "@kvorum/core";
import { MergeOracle } from "../check/merge-oracle.js";
import type { Report } from "../excuses.js";
import type { Company } from "./company.js";
import { DOCUMENT_BUCKET, DOCUMENT_KEYS, DOCUMENT_RULES, edited } from "./documents.js";

const EDITS = 10;
const ATTEMPTS = 3;
const TIMEOUT_MS = 400;
/** The content type has the number of the write, which the oracle needs and the merge ignores. */
const TYPE = "application/json; write=";

interface Subject {
  readonly key: string;
  /** Whether every writer sends a record. Otherwise some leave it to the coordinator, which knows no rules here. */
  readonly isTyped: boolean;
  readonly oracle: MergeOracle;
  readonly dots: Map<number, string>;
  /** A retried write got two dots. A merge takes them for two writes, and the oracle for one. */
  isDoubled: boolean;
}

interface Read {
  readonly subject: Subject;
  readonly versions: readonly Sibling[];
  readonly context: Uint8Array;
}

export class Editors {
  readonly #subjects: readonly Subject[];
  #active = 0;

  constructor(
    readonly all: Company,
    report: Report,
  ) {
    this.#subjects = DOCUMENT_KEYS.map(({ key }) => {
      const isTyped = key === "typed";
      const oracle = new MergeOracle((invariant, what, excuse = false) => {
        report(invariant, `${DOCUMENT_BUCKET}/${key}: ${what}`, excuse || (subject.isDoubled && "merge-of-two-dots"));
      }, isTyped);
      const subject: Subject = { key, isTyped, oracle, dots: new Map(), isDoubled: false };
      return subject;
    });
  }

  get finished(): boolean {
    return this.#active === 0;
  }

  start(count: number, activeMs: number): void {
    for (let place = 0; place < count; place++) {
      const rng = this.all.world.rng(`editor/${place}`);
      let last: Read | undefined;
      const edit = (left: number): void => {
        if (left === 0) return void this.#active--;
        this.all.world.after(rng.below((2 * activeMs) / EDITS), () =>
          this.#read(place, this.#subjects[Number(rng.chance(0.3))] as Subject, (read) => {
            const used = rng.chance(0.4) ? last : read;
            last = read ?? last;
            if (used === undefined) edit(left - 1);
            else this.#write(place, rng, used, () => edit(left - 1));
          }),
        );
      };
      this.#active++;
      edit(EDITS);
    }
  }

  #read(place: number, subject: Subject, done: (read: Read | undefined) => void): void {
    const { world, lens } = this.all;
    const id = world.keyOf(DOCUMENT_BUCKET, subject.key).id;
    this.#ask(place, place, { kind: "get", id, r: "one", sloppy: true, local: false, hops: 0 }, (reply) => {
      if (reply?.kind !== "got") return done(undefined);
      const state = lens.state(reply.body);
      for (const version of state.siblings) {
        const write = numberOf(version);
        const dot = formatDot(version.dot);
        if (!subject.dots.has(write)) subject.dots.set(write, dot);
        subject.isDoubled ||= subject.dots.get(write) !== dot;
      }
      done({ subject, versions: live(state, 0), context: reply.context });
    });
  }

  #write(place: number, rng: Rng, { subject, versions, context }: Read, done: () => void): void {
    const { world, taken } = this.all;
    const { primitives } = world;
    const { oracle } = subject;
    const merged = (decide?: MergeOptions["decide"]): Merge | undefined =>
      versions.length === 0 ? undefined : mergeVersions(versions, DOCUMENT_RULES, { ...primitives, decide });
    const merge = merged();
    const read = versions.map(numberOf);
    if (merge !== undefined && read.length > 1) {
      oracle.judge(read, merge);
      if (!subject.isDoubled) taken.mark("a merge was judged");
    }

    const serial = oracle.next;
    const document = edited(rng, merged(({ candidates }) => rng.pick(candidates))?.value, serial);
    oracle.wrote(read, merge, document);
    const written = {
      value: Uint8Array.from(JSON.stringify(document), (ascii) => ascii.charCodeAt(0)),
      contentType: `${TYPE}${serial}`,
    };
    const isRecorded = versions.length === 0 || subject.isTyped || rng.chance(0.5);
    // Without the rules, the coordinator would record their results as decisions of this writer, and the oracle does not.
    const unrecorded = versions.length > 1 ? NO_CHANGES : undefined;
    const changes = isRecorded ? recordChanges(versions, written, DOCUMENT_RULES, primitives) : unrecorded;
    const id = world.keyOf(DOCUMENT_BUCKET, subject.key).id;
    const write = {
      kind: "put",
      id,
      ...written,
      changes,
      context,
      w: "one",
      sloppy: true,
      ifAbsent: false,
      hops: 0,
    } as const;
    const attempt = (number: number): void => {
      const operation = operationTag(primitives, `${subject.key}/${serial}`, write, number);
      this.#ask(place, place + number - 1, { ...write, operation }, (reply) =>
        reply?.kind === "put-done" || number === ATTEMPTS ? done() : attempt(number + 1),
      );
    };
    attempt(1);
  }

  #ask(editor: number, place: number, command: GetCommand | PutCommand, done: (reply?: Message) => void): void {
    const node = this.all.nodeAt(place);
    if (node === undefined) return done();
    this.all.world.request(`e${editor + 1}`, node, command, TIMEOUT_MS, done);
  }
}

function numberOf({ contentType }: Sibling): number {
  return Number(contentType.slice(TYPE.length));
}
