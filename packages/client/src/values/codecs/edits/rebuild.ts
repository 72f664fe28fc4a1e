/**
 * Applies a program's changes to the stored value. The changes are the difference between what the schema showed the
 * program and what the program writes. Everything else stays as it is stored, including fields that the schema hides
 * (I631).
 */
import { identityOf, placesBeforeEdit, placesInInput, type Places } from "./elements.js";
import { originOf, type Origin, type Decoding } from "./origins.js";
import {
  fieldsFrom,
  hasFields,
  isList,
  member,
  namesIn,
  printOf,
  same,
  withValues,
  type Fields,
  type Path,
} from "./trees.js";

/**
 * A part of a value in two forms: as it is `stored`, and as it is `shown` to the program, that is, in the schema's
 * output, which may have defaults, conversions and fewer fields.
 */
export class Part {
  #places: Places | undefined;
  #children: Map<string | number, Part> | undefined;

  constructor(
    readonly stored: unknown,
    readonly shown: unknown,
  ) {}

  /**
   * If this part is a list: for each element of the schema's output, its index in the stored list. The indexes differ
   * if the schema sorts or filters. An index is undefined if the element cannot be matched to a stored one.
   */
  get places(): Places {
    const { stored, shown } = this;
    return (this.#places ??= isList(stored) && isList(shown) ? placesInInput(stored, shown) : []);
  }

  /** The names of the stored fields that the schema drops from its output, so that the program never sees them. */
  get hidden(): string[] {
    return namesIn(this.stored).filter((name) => member(this.shown, name) === undefined);
  }

  below(step: string | number): Part {
    let child = (this.#children ??= new Map()).get(step) as Part | undefined;
    if (child === undefined) {
      const place = typeof step === "number" ? (this.places[step] ?? -1) : step;
      this.#children.set(step, (child = new Part(member(this.stored, place), member(this.shown, step))));
    }
    return child;
  }

  /** The part at a path of the stored value. Its `shown` is undefined if the schema's output lacks that part. */
  storedAt([step, ...rest]: Path): Part {
    if (step === undefined) return this;
    const shownStep = typeof step === "number" ? this.places.indexOf(step) : step;
    return (shownStep === -1 ? new Part(member(this.stored, step), undefined) : this.below(shownStep)).storedAt(rest);
  }

  /** Converts a path of the schema's output to the path in the stored value. */
  storedPathOf([step, ...rest]: Path): Path {
    if (step === undefined) return [];
    return [typeof step === "number" ? (this.places[step] ?? -1) : step, ...this.below(step).storedPathOf(rest)];
  }
}

/**
 * Lists the stored fields in `old` that the schema drops from its output, and which would be lost if `next` replaced
 * it. Each comes with the path at which it belongs in `next`, which begins with `at`.
 */
export function hiddenIn(old: Part, next: unknown, at: Path = []): [Path, unknown][] {
  const { stored, shown } = old;
  if (same(stored, shown)) return [];
  if (isList(next) && isList(shown)) {
    const places = placesBeforeEdit(shown, next, Array.from({ length: next.length }));
    return places.flatMap((place, now) =>
      place === undefined ? [] : hiddenIn(old.below(place), next[now], [...at, now]),
    );
  }
  return (hasFields(next) && hasFields(shown) ? namesIn(stored) : []).flatMap((name): [Path, unknown][] => {
    if (member(shown, name) !== undefined) return hiddenIn(old.below(name), member(next, name), [...at, name]);
    return member(next, name) === undefined ? [[[...at, name], member(stored, name)]] : [];
  });
}

/** The stored values that an edit starts from. */
export interface Basis {
  /**
   * The stored values, each with the schema's output for it. The first is the value that is edited. The others are
   * siblings, from which a resolver may have taken parts.
   */
  readonly roots: readonly Part[];
  /**
   * True if the first of `roots` is just one of the key's siblings, and not their merge. The write then also keeps the
   * fields of the other siblings that the schema drops from its output.
   */
  readonly isUnmerged: boolean;
  /**
   * Returns the one of `roots`, the stored values that are being edited, that `reading` (one call of the codec's
   * `decode`) has decoded. A write uses it to find the stored form of an object in the program's value, and so the
   * object's fields that the schema drops. Undefined if `reading` decoded some other value, such as that of another
   * key, or used another schema, so that no dropped fields are copied from there.
   */
  rootOf(reading: Decoding): Part | undefined;
}

/**
 * One guess at how to map a program's edit back to the stored value, if the schema's output has another shape than its
 * input, as with a renamed field. A schema cannot be run backwards, so each guess is checked by running it.
 */
export interface Reshaping {
  /** Stored fields that the schema reads but does not output, such as the old name of a renamed field. */
  readonly consumed?: ReadonlySet<string>;
  /**
   * Which stored field gets the new value, if the program has changed a field that the schema has probably renamed. The
   * fields in `consumed` are ranked by how much their names and values resemble the changed field's: 0 picks the most
   * similar, and 1 the next. If this is not set, a changed object loses its `consumed` fields, and is stored with the
   * fields of the schema's output instead.
   */
  readonly rename?: number;
  /**
   * The paths at which the program's value is stored as it is, each as a text from {@link printOf}. Of what was stored
   * there, only the fields stay that the schema neither outputs nor reads (`consumed`). This is the last resort if no
   * more careful guess reads back correctly.
   */
  readonly whole?: { readonly paths: ReadonlySet<string>; readonly consumed: ReadonlySet<unknown> };
}

/**
 * Applies a program's changes to the stored value in `basis`, and has the result in `value`. The changes are the
 * differences between the schema's output that the program has read, and the value `next` that it writes. Everything
 * else stays as it is stored, including fields that the schema drops from its output.
 */
export class Rebuilt {
  readonly value: unknown;
  /**
   * The changes that the program has made, each with its path in the program's value and the old value there. The
   * caller uses them to test whether a read of `value` would show each change. An object that was edited is not listed
   * itself, only the changes inside it. A changed list is listed as well as the changes in its elements.
   */
  readonly changes: { readonly path: Path; readonly old: Part }[] = [];
  /**
   * For each changed object in `value`, the stored fields that the schema drops from its output. Each field name maps
   * to the field's values in the stored versions. The caller tests which of these fields the schema still reads, such
   * as the old name of a renamed field, because an edit may have to change those.
   */
  readonly hidden = new Map<unknown, ReadonlyMap<string, unknown[]>>();
  #identified: Map<string, Part | undefined> | undefined;

  constructor(
    private readonly basis: Basis,
    private readonly next: unknown,
    private readonly how: Reshaping = {},
  ) {
    this.value = this.#rebuild(basis.roots, next, []);
  }

  #rebuild(here: readonly Part[], next: unknown, path: Path): unknown {
    const { whole } = this.how;
    if (whole?.paths.has(printOf(path)) === true) {
      const hidden = here.slice(0, 1).flatMap((old) => hiddenIn(old, next));
      return withValues(
        next,
        hidden.filter(([at]) => !whole.consumed.has(at.at(-1))),
      );
    }
    const own = this.#partOf(originOf(next)) ?? this.#movedTo(here, next);
    const parts = own?.stored === undefined ? here : [own, ...here.slice(1)];
    const [first] = parts;
    const isPooled = this.basis.isUnmerged && parts.length > 1;
    const isBranch = hasFields(next) || isList(next);
    const unchanged = (isBranch ? parts.slice(0, 1) : parts).find(({ shown }) => same(shown, next));
    if (unchanged !== undefined && !(isPooled && isBranch && unchanged.stored !== undefined)) return unchanged.stored;
    const fits = isList(next) ? isList : hasFields;
    const alike = parts.filter(({ stored, shown }) => fits(stored) && fits(shown));
    if (first !== undefined && !(hasFields(next) && alike.length > 0)) this.changes.push({ path, old: first });
    if (isList(next)) return this.#list(alike, next, path);
    if (!hasFields(next) || (alike.length === 0 && next.constructor !== Object)) return next;
    return this.#object(alike, next, path);
  }

  #object(parts: readonly Part[], next: Fields, path: Path): Fields {
    const { consumed, rename } = this.how;
    const [first] = parts;
    const keeping = this.basis.isUnmerged ? parts : parts.slice(0, 1);
    const fields = new Map<string, unknown>();
    for (const name of namesIn(...keeping.map(({ stored }) => stored), first?.shown, next)) {
      const value = member(next, name);
      if (parts.length === 1 && typeof value !== "object" && value === member(first?.shown, name)) {
        fields.set(name, member(first?.stored, name));
        continue;
      }
      const below = (value === undefined ? keeping : parts).map((part) => part.below(name));
      const hidden =
        value === undefined && below.find(({ stored, shown }) => shown === undefined && stored !== undefined);
      fields.set(name, hidden ? hidden.stored : this.#rebuild(below, value, [...path, name]));
    }
    const read = (consumed && first?.hidden.filter((name) => consumed.has(name))) ?? [];
    if (first !== undefined && read.length > 0) {
      if (rename === undefined) for (const name of read) fields.delete(name);
      for (const name of namesIn(first.shown)) {
        const { stored, shown } = first.below(name);
        const value = member(next, name);
        if (stored !== undefined) continue;
        if (rename === undefined) fields.set(name, value);
        else if (!same(shown, value)) {
          const names = formerNames(first, name, read);
          const former = names[rename] ?? names[0];
          if (former === undefined) continue;
          fields.delete(name);
          fields.set(former, this.#rebuild([new Part(member(first.stored, former), shown)], value, [...path, name]));
        }
      }
    }
    const object = fieldsFrom([...fields.keys()], (name) => fields.get(name));
    const valuesOf = (name: string): unknown[] => parts.map(({ stored }) => member(stored, name));
    const hidden = parts.flatMap((part) => part.hidden).filter((name) => !read.includes(name));
    this.hidden.set(object, new Map(hidden.map((name) => [name, valuesOf(name)])));
    return object;
  }

  #list(parts: readonly Part[], next: readonly unknown[], path: Path): unknown[] {
    const matches = parts.map((part) => {
      const known = Array.from(next, (element) => {
        const origin = originOf(element);
        const own = this.#partOf(origin);
        if (origin === undefined || own === undefined) return undefined;
        return same(own.shown, member(part.shown, origin.step)) ? Number(origin.step) : -1;
      });
      const places = placesBeforeEdit(part.shown as unknown[], next, known);
      return places.map((place = -1) => (place < 0 ? undefined : part.below(place)));
    });
    const list = Array.from(next, (element, at) => {
      const olds = matches.flatMap((each) => (each[at]?.stored === undefined ? [] : [each[at]]));
      return this.#rebuild(olds, element, [...path, at]);
    });
    const [first] = parts;
    if (first === undefined || first.places.includes(undefined)) return list;
    // The program has never seen the stored elements that the schema filters out of its output. Keep them at their
    // positions, and fill the other positions with the program's elements.
    const shown = new Set(first.places);
    let used = 0;
    const start = (first.stored as unknown[]).flatMap((each, at) =>
      shown.has(at) ? list.slice(used, ++used) : [each],
    );
    return [...start, ...list.slice(used)];
  }

  #partOf(origin: Origin | undefined): Part | undefined {
    if (origin === undefined) return undefined;
    return origin.parent ? this.#partOf(origin.parent)?.below(origin.step) : this.basis.rootOf(origin.reading);
  }

  /**
   * Finds the stored object that `next` is a copy of, if the program has moved it, like a card to another column. The
   * result lets the moved object keep its stored fields that the schema drops. Both objects must have the same ID (a
   * field such as `id`) and the same field names, and no other object in the old or the new value may have both of
   * these too. `here` is what was at the new path before: if that is an object, `next` counts as an edit of it instead,
   * and the result is undefined.
   */
  #movedTo(here: readonly Part[], next: unknown): Part | undefined {
    const keyOf = (value: unknown): string => printOf([identityOf(value), namesIn(value).sort()]);
    if (identityOf(next) === undefined || here.some(({ shown }) => hasFields(shown))) return undefined;
    if (this.#identified === undefined) {
      const all = (this.#identified = new Map());
      const visit = (part: Part): void => {
        const { shown } = part;
        if (identityOf(shown) !== undefined) all.set(keyOf(shown), all.has(keyOf(shown)) ? undefined : part);
        for (const step of isList(shown) ? shown.keys() : namesIn(shown)) {
          if (typeof member(shown, step) === "object") visit(part.below(step));
        }
      };
      this.basis.roots.slice(0, 1).forEach(visit);
      // IDs need only be unique within their list. If one occurs twice in the new value, one of the two is a new
      // object, so neither counts as moved.
      const seen = new Set<string>();
      const count = (value: unknown): void => {
        if (identityOf(value) !== undefined && seen.size === seen.add(keyOf(value)).size) all.delete(keyOf(value));
        if (isList(value) || hasFields(value)) Object.values(value).forEach(count);
      };
      count(this.next);
    }
    return this.#identified.get(keyOf(next));
  }
}

/** The stored fields among `names` that the schema may have renamed to `name`, the most likely first. */
function formerNames({ stored, shown }: Part, name: string, names: readonly string[]): string[] {
  const bare = (text: string): string => text.replace(/[-_]/g, "").toLowerCase();
  const value = member(shown, name);
  const scoreOf = (former: string): number =>
    4 * Number(bare(former) === bare(name)) +
    2 * Number(printOf(member(stored, former)) === printOf(value)) +
    Number(typeof value === "object" && typeof member(stored, former) === "object");
  return names.filter((each) => scoreOf(each) > 0).sort((a, b) => scoreOf(b) - scoreOf(a));
}
