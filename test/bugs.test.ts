// tier: more
/** Tests the tests: each test that a patch in a folder `bugs/` names fails with that patch. The simulator's bugs.test.ts does the same for scenarios and seeds. */
import { replayBugs } from "../packages/simulator/test/replay-bugs.js";

replayBugs(({ kind }) => kind === "test");
