// OpenTelemetry spans for sends and handlers, with the trace in the messages' headers. Import it once, after your SDK.
import { tracingChannel } from "node:diagnostics_channel";
import { context, propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";

const tracer = trace.getTracer("@odradek/client");

/** In a handler, the context of its span. Your own spans take that as their parent by themselves. */
export const currentContext = () => context.active();

const ending = {
  error: ({ span, error }) => span.setStatus({ code: SpanStatusCode.ERROR, message: String(error) }),
  asyncEnd: ({ span }) => span.end(),
};

tracingChannel("odradek.client.send").subscribe({
  start(call) {
    const parent = currentContext();
    const topics = call.topicMessages.map(({ topic }) => topic).join(",");
    call.span = tracer.startSpan(`send ${topics}`, { kind: SpanKind.PRODUCER }, parent);
    propagation.inject(trace.setSpan(parent, call.span), call.headers);
  },
  ...ending,
});

const headerGetter = { keys: Object.keys, get: (headers, name) => headers[name]?.toString() };
tracingChannel("odradek.client.process").subscribe({
  start(call) {
    // A batch continues the trace of its first message.
    const parent = propagation.extract(ROOT_CONTEXT, call.messages[0].headers, headerGetter);
    call.span = tracer.startSpan(`process ${call.topic}`, { kind: SpanKind.CONSUMER }, parent);
    call.wrap = (handle) => context.with(trace.setSpan(parent, call.span), handle);
  },
  ...ending,
});
