/** Support for Vue, Pinia and Alpine, which wrap each object in their state in a reactive proxy. */

/**
 * Keeps Vue and similar frameworks from wrapping the instances of a class in reactive proxies, because private fields
 * cannot be reached through a proxy. It sets the same flag as Vue's `markRaw`.
 */
export function markRaw({ prototype }: { readonly prototype: object }): void {
  Object.defineProperty(prototype, "__v_skip", { value: true });
}

/**
 * Returns the original object behind one of Vue's reactive proxies, for lookups by identity. Any other object is
 * returned as it is.
 */
export function toRaw(value: object): object {
  const raw: unknown = Reflect.get(value, "__v_raw");
  // A proxy of Vue returns `__v_raw` without having such a property. If the object has it as its own property, it is
  // just a field of the user's document.
  return typeof raw === "object" && raw !== null && !Object.hasOwn(value, "__v_raw") ? toRaw(raw) : value;
}
