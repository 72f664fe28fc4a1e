/**
 * The functions `contains` and `begins_with` of DynamoDB's expressions. A search takes a time that grows with the sum
 * of the sizes of the searched and the sought value, and not with their product (I523).
 */
import { canonicalJson, type Json } from "@kvorum/core";
import { remembered } from "../remembered.js";
import { equalValues, FEW } from "./compare.js";
import { bytesOf, isSetType, MEMBER_TYPE, scalarOf, typeOf, type AttributeValue } from "./value.js";

/**
 * The longest substring that is searched for with JavaScript's own `includes`. V8 preprocesses only this many
 * characters of the substring, so for a longer one the time can grow with the product of its length and the text's.
 */
const NATIVE_LENGTH_MAX = 250;

const identityOf = (value: AttributeValue): string =>
  (value.L ?? value.M) === undefined ? JSON.stringify(value) : canonicalJson(value as Json);
const soughtIdentity = remembered(identityOf);
const identitiesIn = remembered((list: readonly AttributeValue[]) => new Set(list.map(identityOf)));
const setOf = remembered((members: readonly string[]) => new Set(members));
const asText = remembered((binary: AttributeValue) => bytesOf(scalarOf(binary)).toString("latin1"));
const searchesIn = remembered((_parts: readonly unknown[]) => ({ count: 0 }));

/**
 * Counts a search in a list or set, and tells whether it is now worth building a hash set of its elements, instead of
 * going through them. Building it costs as much as several searches, but the limit of 300 operators lets one expression
 * call `contains` on the same list 150 times.
 */
const isSearchedOften = (parts: readonly unknown[]): boolean => parts.length > FEW && ++searchesIn(parts).count > 4;

export function contains(whole: AttributeValue, part: AttributeValue): boolean {
  if (whole.S !== undefined) return part.S !== undefined && includes(whole.S, part.S);
  if (whole.B !== undefined) return part.B !== undefined && includes(asText(whole), asText(part));
  if (whole.L !== undefined)
    return isSearchedOften(whole.L)
      ? identitiesIn(whole.L).has(soughtIdentity(part))
      : whole.L.some((element) => equalValues(element, part));
  const type = typeOf(whole);
  if (!isSetType(type) || MEMBER_TYPE[type] !== typeOf(part)) return false;
  const members = whole[type] ?? [];
  return isSearchedOften(members) ? setOf(members).has(scalarOf(part)) : members.includes(scalarOf(part));
}

export function beginsWith(whole: AttributeValue, start: AttributeValue): boolean {
  if (whole.S !== undefined) return start.S !== undefined && whole.S.startsWith(start.S);
  return whole.B !== undefined && start.B !== undefined && asText(whole).startsWith(asText(start));
}

/**
 * Whether `text` contains `part`. A long part is searched with the Knuth-Morris-Pratt algorithm, which takes linear
 * time.
 */
function includes(text: string, part: string): boolean {
  if (part.length <= NATIVE_LENGTH_MAX || part.length > text.length) return text.includes(part);
  /**
   * The failure function: for each length of a partial match, the length of the longest shorter match that ends at the
   * same place. After a mismatch, the search continues with that shorter match, and so never goes back in the text.
   */
  const shorter = new Int32Array(part.length + 1);
  const extended = (matched: number, unit: number): number => {
    let length = matched;
    while (length > 0 && part.charCodeAt(length) !== unit) length = shorter[length] as number;
    return part.charCodeAt(length) === unit ? length + 1 : 0;
  };
  for (let at = 1; at < part.length; at++) shorter[at + 1] = extended(shorter[at] as number, part.charCodeAt(at));
  let matched = 0;
  for (let at = 0; at < text.length && matched < part.length; at++) matched = extended(matched, text.charCodeAt(at));
  return matched === part.length;
}
