/**
 * OpenTelemetry: a span for each read or write of a single key that a node handles, with a child span for each replica
 * that it asked. Puts that the typed client sends as one batch get none.
 */
import { namesOf, type Primitives, type Request, type RequestObserver, type Trace } from "@kvorum/core";
import {
  context,
  isSpanContextValid,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  type Span,
  type Tracer,
} from "@opentelemetry/api";
import { version } from "../../base/version.js";

/**
 * Returns the observer that creates an OpenTelemetry span for each read or write of a key on the node named `self`.
 * Undefined if the process has registered no tracer provider, so that requests then pay nothing for tracing.
 */
export function spanObserver(self: string, primitives: Primitives): RequestObserver | undefined {
  const tracer = trace.getTracer("kvorum", version);
  // Only a registered tracer provider gives a span a valid context, so a test span shows whether there is one. That
  // span is never ended, so it is not exported.
  if (!isSpanContextValid(tracer.startSpan("probe", { root: true }).spanContext())) return undefined;
  return (request) => {
    const { operation, via, key, startedAtMs } = request;
    // Requests over the peer protocol carry no OpenTelemetry context, and neither do those that the node makes itself,
    // so they get root spans. The context that happens to be active at that moment may belong to another request.
    const hasParent = via === "http" || via === "dynamodb" || via === "embedded";
    const kind = hasParent ? SpanKind.INTERNAL : SpanKind.SERVER;
    const span = tracer.startSpan(
      `kvorum ${operation}`,
      { kind, startTime: startedAtMs },
      hasParent ? context.active() : ROOT_CONTEXT,
    );
    if (!span.isRecording()) return undefined;
    // The request's key is left out of the span, because it may be personal data.
    span.setAttributes({
      "db.system.name": "kvorum",
      "db.operation.name": operation,
      "db.collection.name": namesOf(primitives, key.id).bucket,
      "kvorum.node": self,
      "kvorum.door": via,
      "kvorum.partition": key.partition,
    });
    return (path) => endSpan(tracer, span, request, path);
  };
}

/**
 * Ends a request's span, after adding a child span for each replica that was asked. The request's times are those of
 * `performance.now()`, which OpenTelemetry accepts as they are.
 */
function endSpan(tracer: Tracer, span: Span, { startedAtMs, answeredAtMs, failure }: Request, path: Trace): void {
  const parent = trace.setSpan(ROOT_CONTEXT, span);
  for (const { node, role, asked, askedMs, answeredMs, gaveUpMs, answer, counted } of path.replicas) {
    const attributes = { "kvorum.node": node, "kvorum.role": role, "kvorum.answer": answer, "kvorum.counted": counted };
    const child = tracer.startSpan(`replica ${asked}`, { attributes, startTime: startedAtMs + askedMs }, parent);
    child.end(startedAtMs + (answeredMs ?? gaveUpMs ?? path.answeredMs));
  }
  if (failure !== undefined) span.setAttribute("error.type", failure).setStatus({ code: SpanStatusCode.ERROR });
  span.end(answeredAtMs);
}
