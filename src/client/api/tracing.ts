/** The `diagnostics_channel` tracing channels of the public client. They cost nothing without a subscriber. */
import { tracingChannel } from "node:diagnostics_channel";

export interface Tracer {
  readonly isOn: boolean;
  trace<Result>(context: object, work: () => Promise<Result>): Promise<Result>;
}

interface Wrapping {
  /** A subscriber may set it at `start`. OpenTelemetry has no store to bind: it activates a span only around a call. */
  readonly wrap?: <Result>(work: () => Result) => Result;
}

function tracer(name: string): Tracer {
  const channel = tracingChannel(name);
  return {
    get isOn() {
      const { start, end, asyncStart, asyncEnd, error } = channel;
      return (
        start.hasSubscribers ||
        end.hasSubscribers ||
        asyncStart.hasSubscribers ||
        asyncEnd.hasSubscribers ||
        error.hasSubscribers
      );
    },
    trace: (context, work) => {
      const wrapped = (): ReturnType<typeof work> => {
        const { wrap } = context as Wrapping;
        return wrap === undefined ? work() : wrap(work);
      };
      return channel.tracePromise(wrapped, context) as unknown as ReturnType<typeof work>;
    },
  };
}

/** Around a send. The context has `topicMessages`, and `headers`: what a subscriber puts there is added to each message. */
export const sendTracer: Tracer = tracer("odradek.client.send");
/** Around a handler. The context has `groupId`, `topic`, `partition` and `messages`. */
export const processTracer: Tracer = tracer("odradek.client.process");
