/** The cases of `npm run bench -- requests`. */
import type { RequestCase } from "./case.js";
import { restCases } from "./rest.js";

export const requestCases: readonly RequestCase[] = [restCases].flat();
