/** What the client does for Vue, Pinia and Alpine, which wrap each object in their state in a proxy. */

/** Keeps the instances of a class out of such proxies, through which private fields cannot be reached. It sets the flag of Vue's `markRaw`. */
export function markRaw({ prototype }: { readonly prototype: object }): void {
  Object.defineProperty(prototype, "__v_skip", { value: true });
}

/** The object behind such a proxy, for lookups by identity. Any other object is returned as it is. */
export function toRaw(value: object): object {
  const raw: unknown = Reflect.get(value, "__v_raw");
  // A document may have a field of that name.
  return typeof raw === "object" && raw !== null && !Object.hasOwn(value, "__v_raw") ? toRaw(raw) : value;
}
