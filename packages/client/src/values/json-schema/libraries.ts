/** Loads the validator's libraries at the first schema, so that other nodes and commands start without them. */
import Module from "node:module";
import type * as Regexpp from "@eslint-community/regexpp";
import type * as Ajv from "ajv/dist/2020.js";

const load = (name: string): unknown => Module.createRequire(import.meta.url)(name);

export const loadAjv = (): typeof Ajv => load("ajv/dist/2020.js") as typeof Ajv;
export const loadRegexpp = (): typeof Regexpp => load("@eslint-community/regexpp") as typeof Regexpp;
