/**
 * What a client tells a node about the model through which it reads. Filters see stored values, but a model may show a
 * value where a document stores none. No result may contradict what the program then sees (I2912). So the node fills in
 * constant defaults, and hands the client each document for which only the model can tell.
 */
import { setMember } from "../base/members.js";
import { isJsonList, isJsonObject, memberOf, parseJson, printJson, type Json } from "../merging/values/json.js";
import { namesOfPointer } from "../merging/values/paths.js";
import { EACH, valuesAt, type Names } from "./paths.js";
import { QueryProblem } from "./problem.js";

/** Its paths are JSON Pointers, with `*` for each element of an array. */
export interface Model {
  /** Each constant default as JSON text. It applies where its parent exists, and outer ones come first. */
  readonly defaults: readonly (readonly [names: Names, json: string])[];
  /** The paths at which the model may compute a missing value. */
  readonly unsure: ReadonlySet<string>;
  /** Whether the model may migrate any document, so that the client must see every match. */
  readonly migrates: boolean;
}

export const NO_MODEL: Model = { defaults: [], unsure: new Set(), migrates: false };

const PATHS_MAX = 512;

/** @throws QueryProblem */
export function modelOf(given: Json | undefined): Model {
  if (given === undefined) return NO_MODEL;
  const invalid = new QueryProblem('model is an object such as {"defaults":{"/archived":false},"unsure":["/code"]}');
  if (!isJsonObject(given)) throw invalid;
  const { defaults = {}, unsure = [], migrates = false } = given;
  if (!isJsonObject(defaults) || !isJsonList(unsure) || typeof migrates !== "boolean") throw invalid;
  const pointers = [...Object.keys(defaults), ...unsure];
  const isValid = (pointer: Json): boolean => typeof pointer === "string" && Boolean(namesOfPointer(pointer)?.length);
  if (pointers.length > PATHS_MAX || !pointers.every(isValid)) throw invalid;
  return {
    defaults: Object.entries(defaults)
      .map(([pointer, value]) => [namesOfPointer(pointer) as Names, printJson(value)] as const)
      .sort(([a], [b]) => a.length - b.length),
    unsure: new Set(unsure as string[]),
    migrates,
  };
}

/** Returns the document with the model's constant defaults. It copies only what it changes. */
export function withDefaults(json: Json, { defaults }: Model): Json {
  return defaults.reduce(
    (filled, [names, text]) => filledAt(filled, names, (parseJson(text) as { value: Json }).value),
    json,
  );
}

function filledAt(json: Json, [name, ...rest]: Names, value: Json): Json {
  if (name === undefined) return json;
  if (name === EACH) return isJsonList(json) ? json.map((element) => filledAt(element, rest, value)) : json;
  if (!isJsonObject(json)) return json;
  const old = memberOf(json, name);
  const member = old !== undefined ? filledAt(old, rest, value) : rest.length === 0 ? value : undefined;
  if (member === old) return json;
  const copy = { ...json };
  setMember(copy, name, member as Json);
  return copy;
}

export function lacksUnsure(json: Json, { unsure }: Model): boolean {
  for (const pointer of unsure) if (valuesAt(json, namesOfPointer(pointer) as Names).includes(undefined)) return true;
  return false;
}
