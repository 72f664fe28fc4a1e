/**
 * Replaces libraries.ts in bundles for browsers, and throws instead of loading the JSON Schema validator. So in a
 * browser, the in-memory fake of a cluster for tests cannot enforce a schema. That validator, Ajv, generates code at
 * run time, which many pages and edge workers forbid.
 */
function refuse(): never {
  throw new Error("the fake can enforce a schema only in Node.js");
}

export { refuse as loadAjv, refuse as loadRegexpp };
