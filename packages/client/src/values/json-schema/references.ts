/** Resolves the keyword `$ref` within one schema: by JSON Pointer, by `$id` and by `$anchor`. Nothing is ever fetched. */
import { pointerOf, sameJson, type Json } from "@kvorum/core/client";
import { appliedInPlace, type Subschema } from "./subschema.js";

/** A subschema with an `$id`, or the whole schema. The references in it are relative to it. */
export interface Resource {
  readonly uri: string;
  readonly at: string;
}

/** A schema without an `$id` needs a URI too, against which a relative one such as "Node" is resolved. */
export const WHOLE_SCHEMA: Resource = { uri: "schema:/", at: "#" };

export class References {
  readonly #subschemas = new Map<string, Subschema>();
  /** The places that have each URI. TypeBox repeats a recursive model, with its `$id`, wherever it is used. */
  readonly #places = new Map<string, { at: string; source: Json }[]>();
  readonly #references: { from: Subschema; reference: string; resource: Resource }[] = [];

  /** Notes a subschema's `$id`, and returns the resource that it begins. Returns undefined if the ID is invalid. */
  identify(id: string, at: string, source: Json, outer: Resource): Resource | undefined {
    const uri = /#./.test(id) ? undefined : resolved(id.replace("#", ""), outer);
    if (uri !== undefined) this.name(uri, at, source);
    return uri === undefined ? undefined : { uri, at };
  }

  name(uri: string, at: string, source: Json): void {
    this.#places.set(uri, [...(this.#places.get(uri) ?? []), { at, source }]);
  }

  add(subschema: Subschema, reference: string | undefined, resource: Resource): void {
    this.#subschemas.set(subschema.at, subschema);
    if (reference !== undefined) this.#references.push({ from: subschema, reference, resource });
  }

  /** Sets the `$ref` of all subschemas, and reports those that cannot be followed. No value matches such a reference. */
  link(object: (at: string, problem: string) => void): void {
    for (const { from, reference, resource } of this.#references) {
      const target = this.#targetOf(reference, from.at, resource);
      from.$ref = target ?? { at: `${from.at}/$ref`, isFalse: true };
      if (target === undefined)
        object(from.at, `is ${JSON.stringify(reference)}, which does not name one part of this schema`);
    }
    const isDone = new Map<Subschema, boolean>();
    const leadsToCircle = (schema: Subschema): boolean => {
      if (isDone.has(schema)) return isDone.get(schema) === false;
      isDone.set(schema, false);
      const leads = appliedInPlace(schema).some(leadsToCircle);
      isDone.set(schema, !leads);
      return leads;
    };
    const endless = this.#references.find(({ from }) => leadsToCircle(from));
    if (endless !== undefined) object(endless.from.at, "goes in a circle without descending into the value");
  }

  #targetOf(reference: string, from: string, resource: Resource): Subschema | undefined {
    const [, address = "", fragment = ""] = /^([^#]*)#?(.*)$/s.exec(reference) ?? [];
    const uri = resolved(address, resource);
    if (fragment !== "" && !fragment.startsWith("/"))
      return this.#subschemas.get(this.#nearest(`${uri}#${fragment}`, from) ?? "");
    const root = uri === resource.uri ? resource.at : this.#nearest(uri ?? "", from);
    // Some libraries escape a name for a URI but not for a JSON Pointer, or the other way round.
    const names = fragment.split("/").map((name) => decoded(name).replaceAll("~1", "/").replaceAll("~0", "~"));
    const pointers = [decoded(fragment), pointerOf(names.slice(1)), fragment];
    return pointers.map((pointer) => this.#subschemas.get(`${root}${pointer}`)).find(Boolean);
  }

  /** Of the places with this URI, the one in the smallest subschema around `from`. Undefined if those differ. */
  #nearest(uri: string, from: string): string | undefined {
    const places = this.#places.get(uri) ?? [];
    for (let scope = from; ; scope = scope.slice(0, scope.lastIndexOf("/"))) {
      const [first, ...others] = places.filter(({ at }) => at === scope || at.startsWith(`${scope}/`));
      if (first !== undefined || scope === "#")
        return others.every(({ source }) => sameJson(source, first?.source)) ? first?.at : undefined;
    }
  }
}

function resolved(address: string, { uri }: Resource): string | undefined {
  try {
    return address === "" ? uri : new URL(address, uri).href;
  } catch {
    return undefined;
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
