/** The largest requests of the REST API and of the client. */
import { send, type RequestCase } from "./case.js";

export const restCases: readonly RequestCase[] = [
  {
    title: "put: a long list",
    status: 204,
    prepare: async ({ url, name }, share) => {
      const body = `[${"1,".repeat(500_000 * share)}1]`;
      return () => send(`${url}/v1/kv/${name}/k`, { method: "PUT", body });
    },
  },
];
