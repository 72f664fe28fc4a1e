/**
 * Coordinates queries of secondary indexes, on any node. The entries in the members' indexes are only *candidates*,
 * because they may be stale. So each item is read, and returned only if it really has that index key (I415).
 */
import { equalBytes } from "../../base/bytes.js";
import { fail, ok } from "../../base/failure.js";
import { hashOfId, idOf, idPrefixOf, kindOfId, namesOf, type KeyId, type KeyKind } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { indexPosition, nameAt, partBytes, partsBytes } from "../../ordering/index-positions.js";
import { groupOfHash, positionOf, spanOfPart, isUnder } from "../../ordering/item-positions.js";
import {
  compareIn,
  concat,
  contains,
  cursorOf,
  cutBehind,
  firstCut,
  isBeforeCut,
  restOf,
  spanOf,
  type Span,
} from "../../ordering/span.js";
import type { AskCandidates, CandidatesSaid } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import {
  peerIdOf,
  type IndexDefinition,
  type IndexesOf,
  type IndexPlace,
  type IndexQuery,
  type IndexReads,
  type ItemPage,
  type KeyCandidates,
  type OwnIndexEntries,
} from "../api/ranges.js";
import type { RequestOptions } from "../api/request.js";
import { shownValues } from "../order/indexed-values.js";
import { boundsOf, takePage, type PageIntakeParts, type PagePlan } from "../ranges/page-intake.js";
import type { PageRead, Source } from "../ranges/page-read.js";
import type { Item } from "../ranges/item.js";
import { readNamed } from "../ranges/named-items.js";
import type { WalkParts } from "../ranges/walk.js";
import { Cover, NOT_BUILT, type Answers, type CoverParts } from "./cover.js";
import { askWitnesses } from "./witnesses.js";

export interface IndexesParts
  extends Omit<CoverParts, "membership">, Omit<PageIntakeParts, "membership">, Omit<WalkParts, "membership"> {
  readonly membership: CoverParts["membership"] & WalkParts["membership"];
  readonly indexesOf: IndexesOf;
}

interface Candidate {
  readonly position: Uint8Array;
  readonly id: Uint8Array;
  /** The item, if a batched read has already fetched it, and confirmed that it has this index key. */
  item: Item | undefined;
}

const NO_PAGE = ok({ items: [], cursor: null });
/**
 * The most index entries that are examined for one page, when background work queries only this node's own index
 * (`IndexQuery.own`). Such a query skips the partitions that other members handle, and most entries may be in those.
 */
const OWN_CANDIDATES = 512;
/** The most items in one batched read. This many IDs fit into one message, even at their maximum length. */
const TOGETHER_MAX = 256;

export class Indexes implements IndexReads {
  constructor(readonly parts: IndexesParts) {}

  get own(): OwnIndexEntries {
    return this.parts.own;
  }

  query(query: IndexQuery, options: RequestOptions, reply: Reply<ItemPage>): void {
    this.#take(query, options, reply, (read, definition) => this.fill(read, query, definition));
  }

  /** Computes the span of index positions that the query covers, in a bucket with keys of this `kind`. */
  plan(query: IndexQuery, kind: KeyKind): PagePlan {
    const { primitives } = this.parts.environment;
    const { text } = primitives;
    const { bucket, after } = query;
    const head = partsBytes(text, query.equal);
    const bounds = boundsOf(query, (part) => partBytes(text, part));
    return {
      prefix: idPrefixOf(primitives, bucket, "", kind),
      head,
      span: spanOf(head, bounds, query.reverse === true),
      after: after && this.#positionOf(bucket, kind, after),
    };
  }

  /**
   * Fills a page with the query's items, and sends it to the client. The page must have been created from the query's
   * {@link plan}.
   */
  fill(read: PageRead, query: IndexQuery, definition: IndexDefinition): void {
    this.#round(read, query, this.#sourceOf(read, query, definition), 0);
  }

  candidates(
    query: IndexQuery & { readonly key: string },
    options: RequestOptions,
    reply: Reply<KeyCandidates | undefined>,
  ): void {
    const { primitives } = this.parts.environment;
    let found: KeyCandidates | undefined;
    const answer: Reply<ItemPage> = (outcome) => reply(outcome.ok ? ok(found) : outcome);
    this.#take(query, options, answer, (read) => {
      const { span, order } = read;
      const group = groupOfHash(this.#keyOf(read, query.key).hash);
      askWitnesses(this.parts, read, { ...askOf(query, span, query.limit), group }, (answers) => {
        if (answers === undefined) return read.answer(NO_PAGE);
        const { positions, cut } = this.#merge(span, answers);
        found = {
          names: positions.map((position) => namesOf(primitives, idAt(read, position))),
          cursor: cut === undefined ? null : cursorOf(restOf(span, cut), order.head),
          follows: (at, place) =>
            compareIn(
              span,
              positions[at] as Uint8Array,
              this.#positionOf(query.bucket, kindOfId(order.prefix), place),
            ) > 0,
        };
        read.answer(NO_PAGE);
      });
    });
  }

  isReady(bucket: string, index: string, timeoutMs: number, reply: Reply<boolean>): void {
    const query = { bucket, index, equal: [], limit: 1 };
    const answer: Reply<ItemPage> = (outcome) =>
      reply(outcome.ok ? ok(true) : outcome === NOT_BUILT ? ok(false) : outcome);
    this.#take(query, { via: "node", timeoutMs }, answer, (read) => {
      const end: Reply<unknown> = (outcome) => read.answer(outcome.ok ? NO_PAGE : outcome);
      new Cover(this.parts, read, askOf(query, read.span, 1), () => false, end).start();
    });
  }

  #take(
    query: IndexQuery,
    options: RequestOptions,
    reply: Reply<ItemPage>,
    run: (read: PageRead, definition: IndexDefinition) => void,
  ): void {
    const { bucket, index } = query;
    takePage(this.parts, query, options, reply, {
      plan: (kind) => ok(this.plan(query, kind)),
      run: (read) => {
        const definition = this.#definitionOf(query);
        if (definition !== undefined) run(read, definition);
        else read.answer(fail("not-found", `the bucket ${bucket} has no index ${index}, as far as this node knows`));
      },
    });
  }

  #positionOf(bucket: string, kind: KeyKind, { indexKey, key, sort }: IndexPlace): Uint8Array {
    const { primitives } = this.parts.environment;
    return indexPosition(
      primitives.text,
      indexKey,
      idOf(primitives, bucket, key, kind, sort).subarray(bucket.length + 1),
    );
  }

  #keyOf({ order }: PageRead, key: string): KeyId {
    const { environment, placements } = this.parts;
    return placements.keyOf(idOf(environment.primitives, order.query.bucket, key, kindOfId(order.prefix)));
  }

  #definitionOf({ bucket, index }: IndexQuery): IndexDefinition | undefined {
    return this.parts.indexesOf(bucket).find((definition) => peerIdOf(definition) === index);
  }

  #round(read: PageRead, query: IndexQuery, source: Source<Candidate>, number: number): void {
    if (read.answerIfDone()) return;
    const { span } = read;
    const { key, own, segment, onDisputed } = query;
    // `limit` is how many possible matches each member is asked for. It doubles each time that the members are asked
    // again for the same page (`number` counts those times). That is only needed if some matches turned out to be stale
    // index entries, and there may be many more of those.
    const limit = Math.min(limits.listLimitMax, read.wanted * (segment?.total ?? 1) * 2 ** number);
    const next = (): void => {
      if (!read.answerIfDone(own !== undefined))
        this.parts.environment.clock.after(0, () => this.#round(read, query, source, number + 1));
    };
    const take: Reply<Answers> = (outcome) => {
      if (!outcome.ok) return read.fail(outcome);
      const answers = outcome.value;
      const { positions, cut } = this.#merge(span, [...answers.values()]);
      const candidates = positions.map((position) => ({ position, id: idAt(read, position), item: undefined }));
      if (onDisputed !== undefined)
        for (const candidate of candidates) if (this.#isDisputed(candidate, answers)) onDisputed(candidate.id);
      const membersThatNamed = (position: Uint8Array): string[] => namersOf(answers, position);
      const named = { candidates, cut: cut ?? (span.reverse ? span.from : span.to), membersThatNamed };
      read.take(named, this.#together(read, source, answers), next);
    };
    if (own !== undefined)
      return this.parts.own.handle(askOf(query, span, OWN_CANDIDATES), (said) =>
        take(ok(new Map([[this.parts.environment.self, said]]))),
      );
    // `waits` says whether to keep asking a member that reports the index as not built yet. A member reports the same
    // for an index that was deleted, so stop asking once the bucket no longer has the index.
    const waits = (): boolean => this.#definitionOf(query) !== undefined;
    new Cover(this.parts, read, askOf(query, span, limit), waits, take).start(
      key === undefined ? undefined : this.#keyOf(read, key).partition,
      onDisputed !== undefined,
    );
  }

  #isDisputed({ id, position }: Candidate, answers: Answers): boolean {
    const { placements } = this.parts;
    const namers = namersOf(answers, position);
    const { reads } = placements.of(placements.keyOf(id).partition);
    return reads.some((owner) => answers.has(owner) && !namers.includes(owner));
  }

  /**
   * The members have returned possible matches for an index query (`answers`), and each item must be read before it
   * goes into the page of results. `source` has the functions that read and check one item. This returns a wrapper of
   * `source` that reads the next several items in a batch, with one message to each member, rather than one by one.
   */
  #together(read: PageRead, source: Source<Candidate>, answers: Answers): Source<Candidate> {
    const { placements } = this.parts;
    const isNamedByQuorum = ({ id, position }: Candidate): boolean => {
      const needed = read.neededOf(placements.of(placements.keyOf(id).partition));
      return needed.ok && namersOf(answers, position).length >= needed.value;
    };
    let tried = 0;
    return {
      ...source,
      known: (candidate) => candidate.item ?? source.known(candidate),
      prepare: (candidates, from, wanted, done) => {
        if (from < tried || read.misses > 0) return done();
        const asked: Candidate[] = [];
        let at = from;
        for (; at < candidates.length && asked.length < Math.min(wanted, TOGETHER_MAX); at++)
          if (source.known(candidates[at] as Candidate) === undefined) asked.push(candidates[at] as Candidate);
        // Read these possible matches in a batch only if the first of them was returned by a quorum of its owners. An
        // owner that has missed writes may return a long run of stale matches. The owners would disagree on each, so it
        // would be read twice: in the batch, and then individually (I1106).
        if (asked.length < 2 || !isNamedByQuorum(asked[0] as Candidate)) return done();
        tried = at;
        const ids = asked.map(({ id }) => id);
        const hasAnswered = (member: string): boolean => answers.has(member);
        readNamed(this.parts, read, ids, hasAnswered, (items) => {
          asked.forEach((candidate, place) => {
            const item = items[place];
            if (item !== undefined && source.confirms(candidate, item)) candidate.item = item;
          });
          done();
        });
      },
    };
  }

  /**
   * Merges the index positions that the members have returned into one sorted list without duplicates. A member's
   * response may have been truncated, and what that member has beyond its end is unknown. So the list stops at the
   * earliest end of any truncated response, which is returned as `cut`.
   */
  #merge(span: Span, answers: readonly CandidatesSaid[]): { positions: Uint8Array[]; cut: Uint8Array | undefined } {
    const lasts = answers.map(({ positions, more }) => (more ? positions.at(-1) : undefined));
    const cut = firstCut(
      span,
      lasts.map((last) => (last && contains(span, last) ? cutBehind(span, last) : undefined)),
    );
    const all = answers
      .flatMap(({ positions }) => positions)
      .filter((position) => contains(span, position) && isBeforeCut(span, position, cut))
      .sort((a, b) => compareIn(span, a, b));
    return {
      positions: all.filter((position, at) => at === 0 || !equalBytes(position, all[at - 1] as Uint8Array)),
      cut,
    };
  }

  #sourceOf(read: PageRead, query: IndexQuery, definition: IndexDefinition): Source<Candidate> {
    const { segment, skipsUnreached, own } = query;
    const { environment, placements, membership } = this.parts;
    const { self, primitives } = environment;
    const part = segment && spanOfPart(segment.index, segment.total);
    const isInSegment = (id: Uint8Array): boolean =>
      part === undefined || contains(part, positionOf(hashOfId(primitives, id), id));
    const isSkipped = (id: Uint8Array): boolean => {
      if (skipsUnreached !== true && own === undefined) return false;
      const placement = placements.of(placements.keyOf(id).partition);
      const isFirst = placement.reads.find((name) => name === self || membership.seemsAlive(name)) === self;
      return read.skips(placement) || own === (isFirst ? "others" : "first");
    };
    return {
      idOf: ({ id }) => id,
      known: ({ id }) => (isUnder(id, read.order.prefix) && isInSegment(id) && !isSkipped(id) ? undefined : null),
      confirms: ({ position }, item) => {
        // Fail the page if the item has siblings, and the bucket's merge rules have changed during the query, which
        // replaces the index. The match would be checked by the old rules, but the client would merge the siblings by
        // the new ones, perhaps to a value that does not match (I1012).
        if (item.value === undefined && this.#definitionOf(query) === undefined) {
          read.answer(NOT_BUILT);
          return false;
        }
        const name = nameAt(position);
        const { key } = item;
        const isHere = (indexKey: readonly string[]): boolean =>
          equalBytes(indexPosition(primitives.text, indexKey, name), position);
        return shownValues(primitives, item.state, definition).some((value) =>
          definition.keysOf(value, key).some(isHere),
        );
      },
    };
  }
}

function namersOf(answers: Answers, position: Uint8Array): string[] {
  return [...answers]
    .filter(([, said]) => said.positions.some((each) => equalBytes(each, position)))
    .map(([name]) => name);
}

function idAt({ order }: PageRead, position: Uint8Array): Uint8Array {
  return concat(order.prefix.subarray(0, order.query.bucket.length + 1), nameAt(position));
}

function askOf({ bucket, index }: IndexQuery, { from, to, reverse }: Span, limit: number): AskCandidates {
  return { kind: "candidates", from, to, reverse, limit, bucket, index };
}
