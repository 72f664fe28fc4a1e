/**
 * Sets properties of JSON objects whose names come from clients. A plain assignment is not safe for that, because the
 * name `__proto__` would replace the object's prototype (prototype pollution).
 */

/** Like `object[name] = value`, but safe for the name `__proto__`, which becomes an ordinary property. */
export function setMember(object: object, name: string, value: unknown): void {
  if (name !== "__proto__") (object as Record<string, unknown>)[name] = value;
  else Object.defineProperty(object, name, { value, enumerable: true, writable: true, configurable: true });
}
