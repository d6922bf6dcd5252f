/** Runs the steps of searches at this node, for its own callers and for other brokers. */
import type { StartThread } from "../../../../base/ports.ts";
import { code } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import { expectedFailure, type TooManyRequests } from "../../../common/http/errors.ts";
import { SearchAborted } from "../../search/limits.ts";
import { Scanner } from "../../search/scanner.ts";
import { Pace } from "../../search/thread/pace.ts";
import { SearchThread } from "../../search/thread/search-thread.ts";
import type { ScanQuery } from "../../search/types.ts";
import { type Session, sessionsOf } from "../kafka/session.ts";
import { openSchemas, schemaDecodersOf } from "../records/decoders.ts";
import type { ScanRequest, ScanResponse } from "./leader-api.ts";

/** Without threads, a request of a Kafka client waits for a scan at most this long in each turn of the event loop. */
const SLICE_MS = 0.1;

/** Searches rest only where the thread takes at least half of the cores. */
const PACED_CORES_MAX = 2;

const threads = new WeakMap<StartThread, SearchThread>();

function paceOf({ clock, replicas }: Services): Pace {
  return new Pace(clock, () => replicas.traffic.produceRequests, navigator.hardwareConcurrency <= PACED_CORES_MAX);
}

/** On the search thread, if the node has threads. `signal` must abort in the end. @throws KafkaError */
export function scannerOf(
  session: Session,
  topic: string,
  query: ScanQuery,
  signal: AbortSignal,
): Promise<Pick<Scanner, "step">> {
  const { clock, logger, startThread } = session.services;
  if (startThread === undefined || session.isMasked) {
    return Scanner.create(topic, query, {
      clock,
      schemas: schemaDecodersOf(session, topic),
      sliceMs: SLICE_MS,
      signal,
    });
  }
  const thread =
    threads.get(startThread) ?? new SearchThread({ startThread, clock, logger, pace: paceOf(session.services) });
  threads.set(startThread, thread);
  return thread.open({ topic, query, openSchemas: () => openSchemas(session, topic), signal });
}

export function stepServer(services: Services, peers: Peers): (request: ScanRequest) => Promise<ScanResponse> {
  const openSession = sessionsOf(services, peers);
  return async ({ caller, topic, query, step }) => {
    const ended = new AbortController();
    try {
      const session = openSession(caller);
      const source = { client: session.client, leaderId: services.nodeId, topic, partition: step.partition };
      return { errorCode: 0, step: await (await scannerOf(session, topic, query, ended.signal)).step(source, step) };
    } catch (cause) {
      const failure = expectedFailure(cause);
      if (failure === null) throw cause;
      const isThrottled = failure.error === "THROTTLING_QUOTA_EXCEEDED";
      const wait = isThrottled && { waitMs: (failure as TooManyRequests).waitMs };
      const aborted = failure instanceof SearchAborted && { isAborted: true };
      return { errorCode: code(failure.error), errorMessage: failure.message, ...wait, ...aborted };
    } finally {
      ended.abort();
    }
  };
}
