/**
 * Checks `anyOf` and `oneOf`. Most unions have a *tag*: a member, or the value itself, whose allowed values tell the
 * alternatives apart. Only the alternatives with the value's tag are tried, and only their violations are reported.
 */
import { canonicalJson, isJsonList, isJsonObject, memberOf, type Json } from "@kvorum/core/client";
import type { CheckOf } from "./container-checks.js";
import type { Check, Run } from "./run.js";
import { mustBeOneOf, typeOf } from "./scalar-checks.js";
import { impliedBy, type Subschema, type Type } from "./subschema.js";
import { below, Findings } from "./violations.js";

/** The name of a member, or undefined for the value itself. */
type Place = string | undefined;

/** What a subschema demands at least, with the subschemas that it implies. */
interface Outline {
  readonly types: readonly Type[] | undefined;
  /** The canonical texts of the allowed values, at the places that allow only some scalars. */
  readonly choices: ReadonlyMap<Place, readonly string[]>;
}

interface Alternative extends Outline {
  readonly check: Check;
}

interface Tag {
  readonly place: Place;
  readonly byText: ReadonlyMap<string, readonly Alternative[]>;
  /** The alternatives that allow any value there. */
  readonly untagged: readonly Alternative[];
}

const NO_DEMANDS: Outline = { types: undefined, choices: /* @__PURE__ */ new Map() };
const outlines = /* @__PURE__ */ new WeakMap<Subschema, Outline>();

export function unionCheck(at: string, schemas: readonly Subschema[], isExclusive: boolean, checkOf: CheckOf): Check {
  const all = schemas.map((schema) => ({ ...outlineOf(schema), check: checkOf(schema) }));
  const tag = tagOf(all);
  const tagMessage = mustBeOneOf([...(tag?.byText.keys() ?? [])]);
  const typeMessage = mustBeOneOf([...new Set(all.flatMap(({ types = [] }) => types))]);
  return (value, run, found, path) => {
    const tagValue = tag && (tag.place === undefined ? value : memberAt(value, tag.place));
    const candidates = tag === undefined || tagValue === undefined ? all : candidatesOf(tag, tagValue, run);
    let matches = 0;
    for (const { check } of candidates) if (check(value, run, undefined, "") && ++matches && !isExclusive) break;
    if (matches === 1 || found === undefined) return matches === 1;
    if (matches > 1) {
      const kind = `${at} several ${isScalar(value) ? run.spell(value) : ""}`;
      return found.add(path, "must match only one of the schema's alternatives", kind, matches);
    }
    const fits = ({ types }: Alternative): boolean =>
      types?.some((type) => (type === "integer" ? "number" : type) === typeOf(value)) ?? true;
    const alternatives = candidates.filter(fits).map(({ check }) => {
      const findings = new Findings(run.spend);
      check(value, run, findings, path);
      return findings;
    });
    if (alternatives.length > 0) return found.addUnion(path, at, alternatives);
    if (tag === undefined || tagValue === undefined || (tag.place !== undefined && !all.some(fits)))
      return found.add(path, typeMessage, `${at} type ${run.spell(value)}`);
    const place = tag.place === undefined ? path : below(path, tag.place, found);
    return found.add(place, tagMessage, `${at} tag ${run.spell(tagValue)}`);
  };
}

function memberAt(value: Json, name: string): Json | undefined {
  return isJsonObject(value) ? memberOf(value, name) : undefined;
}

export function isScalar(value: Json): boolean {
  return !isJsonList(value) && !isJsonObject(value);
}

function candidatesOf({ byText, untagged }: Tag, value: Json, run: Run): readonly Alternative[] {
  const tagged = isScalar(value) ? byText.get(run.spell(value)) : undefined;
  run.spend(untagged.length / 8);
  return tagged === undefined ? untagged : untagged.length === 0 ? tagged : [...tagged, ...untagged];
}

/** The place that leaves the fewest alternatives to try. Undefined if none tells any two of them apart. */
function tagOf(all: readonly Alternative[]): Tag | undefined {
  const taggedAt = new Map<Place, Alternative[]>();
  for (const each of all) for (const place of each.choices.keys()) append(taggedAt, place, each);
  let best: Omit<Tag, "untagged"> | undefined;
  let mostExcluded = 0;
  for (const [place, tagged] of taggedAt) {
    if (tagged.length - 1 <= mostExcluded) continue;
    const byText = new Map<string, Alternative[]>();
    for (const each of tagged) for (const text of each.choices.get(place) ?? []) append(byText, text, each);
    const excluded = tagged.length - Math.max(...[...byText.values()].map(({ length }) => length), 1);
    if (excluded <= mostExcluded) continue;
    mostExcluded = excluded;
    best = { place, byText };
  }
  return best && { ...best, untagged: all.filter(({ choices }) => !choices.has(best.place)) };
}

function append<Key, Value>(lists: Map<Key, Value[]>, key: Key, value: Value): void {
  if (lists.get(key)?.push(value) === undefined) lists.set(key, [value]);
}

function outlineOf(schema: Subschema): Outline {
  const known = outlines.get(schema);
  if (known !== undefined) return known;
  // A recursive schema meets itself below, and nothing is known of it there yet.
  outlines.set(schema, NO_DEMANDS);
  const implied = impliedBy(schema).map(outlineOf);
  const choices = new Map(implied.flatMap((each) => [...each.choices]));
  const own = schema.const === undefined ? schema.enum : [schema.const];
  if (own?.every(isScalar) === true) choices.set(undefined, [...new Set(own.map(canonicalJson))]);
  for (const [name, member] of schema.properties ?? []) {
    const texts = outlineOf(member).choices.get(undefined);
    if (texts !== undefined) choices.set(name, texts);
  }
  const ofAlternatives = (schema.anyOf ?? schema.oneOf)?.map((each) => outlineOf(each).types);
  const ofUnion = ofAlternatives?.every((each) => each !== undefined) ? ofAlternatives.flat() : undefined;
  const types = schema.type ?? own?.map(typeOf) ?? implied.find((each) => each.types)?.types ?? ofUnion;
  const outline = { types: schema.isFalse === true ? [] : types && [...new Set(types)], choices };
  outlines.set(schema, outline);
  return outline;
}
