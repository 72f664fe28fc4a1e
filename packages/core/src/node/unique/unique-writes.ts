/**
 * Gets a write its permit to add or drop values of unique indexes (decision 128). While the write has the lock of a
 * value, no other item can get or lose that value. So the index then says for certain whether it is taken.
 */
import { equalBytes } from "../../base/bytes.js";
import { fail, ok, type Failure, type Outcome } from "../../base/failure.js";
import { namesOf } from "../../base/key-id.js";
import { all, run, type Task } from "../../base/task.js";
import type { UniqueValue } from "../../consensus/permit.js";
import type { Reply } from "../api/api.js";
import type { HeldValues, UniqueValues, UniqueWrite } from "../consensus/api.js";
import { indexPage, UNHEARD_OF, type IndexPagesParts } from "./index-pages.js";
import type { ValueLocks } from "./value-locks.js";

const SEARCHES_AT_ONCE = 8;
/** Several items are listed under one index key only if their values are too long or too exact for it. */
const PAGE_ITEMS = 16;

export class UniqueWrites implements UniqueValues {
  constructor(
    private readonly parts: IndexPagesParts,
    private readonly locks: ValueLocks,
  ) {}

  hold(write: UniqueWrite, done: Reply<HeldValues>): void {
    run(this.#hold(write), (held) =>
      done(held.ok ? held : { ok: false, failure: { ...held.failure, effect: "none" } }),
    );
  }

  *#hold(write: UniqueWrite): Task<Outcome<HeldValues>> {
    const { ticket } = write;
    const added = write.values.filter(({ isAdded }) => isAdded);
    const twice = this.#writtenTwice(write, added);
    if (twice !== undefined) return ok({ permit: { ticket, refusal: this.#refusal(write, twice) }, release: () => {} });
    const locked = yield* this.locks.take(write);
    if (!locked.ok) return locked;
    const release = locked.value;
    const searches = yield* all(
      added.map((value) => this.#isTaken(write, value)),
      SEARCHES_AT_ONCE,
    );
    const taken = added.find((_, at) => searches[at]?.ok === true && searches[at].value);
    const failed = searches.find((search) => !search.ok);
    if (taken !== undefined || failed === undefined)
      return ok({ permit: { ticket, refusal: taken && this.#refusal(write, taken) }, release });
    release(false);
    return failed;
  }

  /** A value that another write of the same transaction has too. */
  #writtenTwice({ id, together = [] }: UniqueWrite, added: readonly UniqueValue[]): UniqueValue | undefined {
    const { configuredIndexes } = this.parts;
    const others = together.filter((other) => !equalBytes(other.id, id));
    const names = new Set(
      others.flatMap((other) => configuredIndexes.uniqueOf(other.id)?.namesOf(other.id, other.value) ?? []),
    );
    return added.find(({ name }) => names.has(name));
  }

  /** Items that the same transaction replaces do not count, so that it can swap two values. */
  *#isTaken(
    { id, guard, together = [], deadlineAtMs }: UniqueWrite,
    { index, name, parts }: UniqueValue,
  ): Task<Outcome<boolean>> {
    const { environment, configuredIndexes } = this.parts;
    const { bucket } = namesOf(environment.primitives, id);
    const unique = configuredIndexes.uniqueOf(id);
    const isOwn = (other: Uint8Array): boolean => [{ id }, ...together].some((each) => equalBytes(each.id, other));
    if (unique?.guard !== guard) return UNHEARD_OF;
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = yield* indexPage(
        this.parts,
        { bucket, index, equal: parts, limit: PAGE_ITEMS, cursor },
        deadlineAtMs,
      );
      if (!page.ok) return page;
      if (page.value.items.some((item) => !isOwn(item.id) && unique.namesOf(item.id, item.value).includes(name)))
        return ok(true);
      ({ cursor } = page.value);
    }
    return ok(false);
  }

  /** It names neither the value nor the other item, which may belong to another user (I2913). */
  #refusal({ id }: UniqueWrite, { index }: UniqueValue): Failure {
    const { environment, configuredIndexes } = this.parts;
    const { bucket } = namesOf(environment.primitives, id);
    const paths = configuredIndexes.named(bucket).find(({ name }) => name === index)?.paths ?? [];
    return fail(
      "not-unique",
      `another item has the same ${paths.join(" and ")}, which the unique index ${index} forbids`,
    ).failure;
  }
}
