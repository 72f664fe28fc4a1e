/** Each site indexes the papers that its clients and its links bring, and its finds equal its entries (I1011). */
import type { Rng } from "@kvorum/core";
import { order } from "../../check/order.js";
import { differences, plainFind, problemsOfResults, rowText } from "../../check/plain-find.js";
import { listDocuments, type Listing, type Wanted } from "../../workload/ordered/pages.js";
import { INDEXES } from "../buckets.js";
import { answerOf, sleep, until, type Routine } from "../../workload/routines.js";
import { described, type Ledger, type SiteWrite } from "../ledger.js";
import type { Site } from "../site.js";

const BUCKET = "papers";
const PAUSE_MS = 1_500;
/** After the healing, a site needs some time to build its indexes. */
const AT_REST = { tries: 20, pauseMs: 500 };

type Find = Wanted & { readonly index: keyof typeof INDEXES };

export class SiteFinds {
  readonly #rng: Rng;
  readonly #order: ReturnType<typeof order>;

  constructor(
    readonly site: Site,
    readonly ledger: Ledger,
  ) {
    this.#rng = site.rng("finds");
    this.#order = order({ world: site, report: ledger.report, skip: ledger.skip, mark: (path) => ledger.mark(path) });
    // A restore drops the order on purpose, so only its state at the end is judged.
    site.on((event) => void (event.kind === "fault" && this.#order.event(event)));
  }

  *search(activeMs: number, isActive: () => boolean): Routine {
    const { site, ledger } = this;
    const rng = this.#rng;
    yield* sleep((rng.float() * activeMs) / 2);
    // A site that begins without buckets gets them from its link.
    yield* until(() => site.nodes.some((node) => node.bucketConfig(BUCKET).merge !== undefined) || !isActive());
    if (isActive()) yield* this.#addIndexes();
    while (isActive()) {
      const patch = rng.pick([
        undefined,
        ...this.#patches()
          .filter(({ site: at }) => at === site)
          .slice(-3),
      ]);
      const isDue = patch?.outcome === "done" && patch.isStrict === true;
      const { rows, failure } = yield* this.#find(this.#draw(patch));
      // A paper never loses a patch, so it does not move in that index.
      if (isDue && failure === undefined && !rows.some(({ key }) => `${BUCKET}/${key}` === patch.key))
        ledger.report(
          "finds-are-exact",
          `a find misses ${described(patch)}`,
          patch.isUndone === true && "site-went-back",
        );
      yield* sleep(2 * rng.float() * PAUSE_MS);
    }
  }

  /** Call it when the sites have become equal. */
  *compare(): Routine {
    const { site, ledger } = this;
    // A site that has gone back to a backup may have lost them.
    yield* this.#addIndexes();
    const entries = yield* this.#insist(() => this.#list({ bucket: BUCKET, limit: 100 }));
    const patches = this.#rng.shuffle(this.#patches()).slice(0, 3);
    for (const asked of [
      { bucket: BUCKET, index: "bySum", limit: 2 } as const,
      ...[undefined, ...patches].map((each) => this.#draw(each)),
    ]) {
      const found = yield* this.#insist(() => this.#find(asked));
      if (entries.failure !== undefined || found.failure !== undefined) return;
      ledger.mark("a find was compared with the entries");
      for (const row of differences(plainFind(entries.rows, INDEXES[asked.index].paths, asked), found.rows))
        ledger.report(
          "finds-equal-the-entries",
          `${site.name}: ${JSON.stringify(asked)} and the entries differ in ${rowText(row)}`,
        );
    }
  }

  /** Compares each member's index entries with its records. Lets time pass. */
  judgeDisks(): void {
    this.#order.end();
  }

  *#addIndexes(): Routine {
    yield* this.site.insist((node, reply) => node.setBucketConfig(BUCKET, { indexes: INDEXES }, reply));
  }

  #patches(): SiteWrite[] {
    return this.ledger.writes.filter(({ isPatch }) => isPatch);
  }

  #draw(patch: SiteWrite | undefined): Find {
    const rng = this.#rng;
    const page = { bucket: BUCKET, limit: rng.pick([1, 100]), reverse: rng.chance(0.5) };
    if (patch !== undefined) return { ...page, index: "byPatch", equal: [patch.tag] };
    return { ...page, index: "bySum", [rng.pick(["start", "end"])]: rng.below(2 * this.ledger.writes.length + 1) };
  }

  *#find(asked: Find): Routine<Listing> {
    const listing = yield* this.#list(asked);
    for (const problem of problemsOfResults(listing.rows, INDEXES[asked.index].paths, asked))
      this.ledger.report("finds-are-exact", `${this.site.name}: the find ${JSON.stringify(asked)} ${problem}`);
    if (listing.rows.some(({ versions }) => versions.length > 1)) this.ledger.mark("a find showed a merge");
    return listing;
  }

  *#list(asked: Wanted): Routine<Listing> {
    const { site } = this;
    const nodes = [site.anyMember() ?? "n1", site.anyMember() ?? "n1"];
    return yield* answerOf<Listing>((done) => listDocuments(site, nodes, asked, done));
  }

  *#insist(read: () => Routine<Listing>): Routine<Listing> {
    for (let left = AT_REST.tries; ; left--) {
      const listing = yield* read();
      if (listing.failure === undefined) return listing;
      if (left > 0) yield* sleep(AT_REST.pauseMs);
      else {
        this.ledger.report("ranges-recover", `after healing, at ${this.site.name}: ${listing.failure}`);
        return listing;
      }
    }
  }
}
