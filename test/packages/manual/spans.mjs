/** Loads the guide's recipe for OpenTelemetry, makes two requests, and prints their spans. Its arguments are the recipe's file and a seed. */
import { trace } from "@opentelemetry/api";
import { connect, text } from "kvorum";

const [, , recipe, seed] = process.argv;
await import(recipe);

// In place of the exporter that a program has.
const spanOf = (name, { attributes }) => ({
  setAttribute: (key, value) => (attributes[key] = value),
  setAttributes: (more) => Object.assign(attributes, more),
  recordException: (error) => (attributes.error = error.code),
  setStatus() {},
  end: () => console.log(name, attributes["db.collection.name"], attributes["kvorum.retries"], attributes.error),
});
trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan: spanOf }) });

const kv = await connect(seed);
const traced = kv.bucket("traced", { codec: text() });
await traced.put("k", "v");
await traced.put("k", "v", { ifAbsent: true }).catch(() => {});
await kv.close();
