/** Builds objects whose names come from clients. */

/** As an assignment, but a member may be called `__proto__`. */
export function setMember(object: object, name: string, value: unknown): void {
  if (name !== "__proto__") (object as Record<string, unknown>)[name] = value;
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
}
