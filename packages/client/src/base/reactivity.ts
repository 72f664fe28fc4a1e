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
  // An own property `__v_raw` is only a field of the document, and not the sign of a proxy.
  return typeof raw === "object" && raw !== null && !Object.hasOwn(value, "__v_raw") ? toRaw(raw) : value;
}
