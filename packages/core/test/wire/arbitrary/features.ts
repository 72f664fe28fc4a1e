/** Tells which cases of a codec a message exercises, so that a set of recorded frames can be checked for gaps. */

/** The fields that a message has, and the values of those that choose from a list. */
export function* featuresOf(value: unknown, path: string): Generator<string> {
  if (value === undefined) return;
  const isChoice =
    typeof value === "string" && /\.(code|status|role|verdict|step|answer|order|scope|action|attempt|read)$/.test(path);
  yield isChoice || typeof value === "boolean" ? `${path}=${value}` : path;
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  for (const [key, inner] of Object.entries(value))
    yield* featuresOf(inner, `${path}.${Array.isArray(value) ? "*" : key}`);
}
