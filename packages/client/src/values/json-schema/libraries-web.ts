/** Takes the place of libraries.ts in bundles for browsers. Ajv compiles code, which many pages and edge workers forbid. */
function refuse(): never {
  throw new Error("the fake can enforce a schema only in Node.js");
}

export { refuse as loadAjv, refuse as loadRegexpp };
