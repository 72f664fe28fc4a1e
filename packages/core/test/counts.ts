/** How much of a test to run: the short form in `npm test`, the full counts in `npm run test:long`. */
export const isLong = Boolean(process.env["KVORUM_TEST_LONG"]);
export const count = (short: number, long: number): number => (isLong ? long : short);
