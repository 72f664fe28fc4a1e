/**
 * Loads the JSON Schema validator's libraries only when the first schema is used, so that nodes and commands that use
 * no schema start without loading them.
 */
import Module from "node:module";
import type * as Regexpp from "@eslint-community/regexpp";
import type * as Ajv from "ajv/dist/2020.js";

const load = (name: string): unknown => Module.createRequire(import.meta.url)(name);

export const loadAjv = (): typeof Ajv => load("ajv/dist/2020.js") as typeof Ajv;
export const loadRegexpp = (): typeof Regexpp => load("@eslint-community/regexpp") as typeof Regexpp;
