/**
 * Gives all property tests one seed, so that a commit passes or fails the same way in every run.
 * `npm run test:long` draws new seeds: its job is to find new cases.
 */
import * as fc from "fast-check";
import { isLong } from "../packages/core/test/counts.js";

if (!isLong) fc.configureGlobal({ seed: 1 });
