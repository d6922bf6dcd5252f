/** Samples this node's traffic and the lag of the groups that it coordinates, and keeps an hour of both. */

import { eachStep, inSlices, mapSteps, type Steps } from "../../../../base/slices.ts";
import { stackOf } from "../../../../base/stack.ts";
import type { ClientConnection } from "../../../broker/apis/handler/client-connection.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { Peers } from "../../../broker/internode/peers.ts";
import { CONSUMER_OFFSETS } from "../../../broker/metadata/topic-names.ts";
import type { Traffic } from "../../../broker/partition/traffic.ts";
import { type LazyFamily, lazily, sample } from "../../../common/http/exposition.ts";
import type { GroupHistory, TrafficSample } from "../api-types.ts";
import type { PartitionLag, TimestampCache } from "../kafka/lag.ts";
import { RateMeter } from "./rates.ts";

export const INTERVAL_MS = 5_000;
/** Lag costs requests, so it is measured at every third sample. */
export const LAG_INTERVAL_MS = 3 * INTERVAL_MS;
const HISTORY_MS = 3_600_000;
/** Further groups have lag, but no history. */
const GROUPS_MAX = 1_000;

export interface LagHistory {
  /** Every topic that counted toward the samples. */
  readonly topics: readonly string[];
  readonly samples: GroupHistory["lag"];
}

type Counters = Pick<TrafficSample, "recordsIn" | "bytesIn" | "bytesOut" | "requests">;

export class Monitor {
  readonly timestamps: TimestampCache = new Map();
  traffic: readonly TrafficSample[] = [];
  lagHistories: ReadonlyMap<string, LagHistory> = new Map();
  /** Of every group that this node coordinates. Null before the first measurement, and while the coordinator loads. */
  lags: ReadonlyMap<string, readonly PartitionLag[]> | null = null;
  /** False before the first sample. */
  hasRates = false;
  readonly topicRates = new RateMeter<Traffic>((each) => [each.messagesIn, each.bytesIn, each.bytesOut]);
  readonly connectionRates = new RateMeter<ClientConnection>((each) => [
    each.requestCount,
    each.bytesIn,
    each.bytesOut,
  ]);
  #counters: Counters = { recordsIn: 0, bytesIn: 0, bytesOut: 0, requests: 0 };
  #produceRequests = 0;
  #node: { readonly services: Services; readonly peers: Peers } | null = null;

  /** Returns the function that stops it. */
  start(services: Services, peers: Peers): () => void {
    const { clock, logger } = services;
    this.#node = { services, peers };
    let lastMs = clock.ticksMs();
    let isMeasuring = false;
    // Samples fall on multiples of the interval, so that those of different brokers can be added.
    const schedule = () => clock.after(1.5 * INTERVAL_MS - ((clock.nowMs() + INTERVAL_MS / 2) % INTERVAL_MS), tick);
    const tick = (): void => {
      const timeMs = Math.round(clock.nowMs() / INTERVAL_MS) * INTERVAL_MS;
      this.#sampleTraffic(services, timeMs, (clock.ticksMs() - lastMs) / 1_000);
      void this.sampleRates(lastMs);
      lastMs = clock.ticksMs();
      cancel = schedule();
      if (isMeasuring || timeMs % LAG_INTERVAL_MS !== 0) return;
      isMeasuring = true;
      this.sampleLag(timeMs)
        .catch((bug) => logger.error(`Failed to measure consumer lag: ${stackOf(bug)}`))
        .finally(() => {
          isMeasuring = false;
        });
    };
    let cancel = schedule();
    return () => cancel();
  }

  /** `previousMs`: of the sampling before, by the monotonic clock. */
  async sampleRates(previousMs: number): Promise<void> {
    if (this.#node === null) return;
    const { clock, replicas, connections = [] } = this.#node.services;
    const { topicRates, connectionRates } = this;
    function* steps(): Steps {
      yield* eachStep(replicas.topicTraffic(), ([, each]) => topicRates.sample(each, clock.ticksMs(), previousMs));
      yield* eachStep(connections, (each) => connectionRates.sample(each, clock.ticksMs(), previousMs));
    }
    await inSlices(clock, "rate sampling", steps());
    this.hasRates = true;
  }

  async sampleLag(timeMs: number): Promise<void> {
    const node = this.#node;
    if (!node?.services.image().topicsByName.has(CONSUMER_OFFSETS)) return;
    const { measureOwnGroups } = await import("./own-groups.ts");
    const groups = await measureOwnGroups(node.services, node.peers, this.timestamps);
    this.lags = groups && new Map(groups.map(({ id, partitions }) => [id, partitions]));
    if (groups === null) return;
    const histories = mapSteps(groups.slice(0, GROUPS_MAX), ({ id, partitions, total }): [string, LagHistory] => {
      const before = this.lagHistories.get(id);
      const topics = [...new Set([...(before?.topics ?? []), ...partitions.map(({ topic }) => topic)])];
      return [id, { topics, samples: appended(before?.samples ?? [], { timeMs, ...total }) }];
    });
    this.lagHistories = new Map(await inSlices(node.services.clock, "lag history", histories));
  }

  /** As of the last measurement. */
  lagMetrics(): LazyFamily[] {
    return lagFamilies(this.lags ?? new Map());
  }

  #sampleTraffic({ replicas, requestMetrics }: Services, timeMs: number, seconds: number): void {
    const { messagesIn, bytesIn, bytesOut, produceRequests, fetchRequests } = replicas.traffic;
    const now = { recordsIn: messagesIn, bytesIn, bytesOut, requests: produceRequests + fetchRequests };
    const rate = (name: keyof Counters): number => Math.round(((now[name] - this.#counters[name]) / seconds) * 10) / 10;
    const latency = requestMetrics?.byName.get("Produce")?.totalMs;
    const hasProduced = latency !== undefined && latency.count > this.#produceRequests;
    const [produceP50Ms = null, produceP99Ms = null] = hasProduced ? latency.quantiles([0.5, 0.99]) : [];
    this.traffic = appended(this.traffic, {
      timeMs,
      produceP50Ms,
      produceP99Ms,
      recordsIn: rate("recordsIn"),
      bytesIn: rate("bytesIn"),
      bytesOut: rate("bytesOut"),
      requests: rate("requests"),
    });
    this.#counters = now;
    this.#produceRequests = latency?.count ?? 0;
  }
}

export function lagFamilies(byGroup: ReadonlyMap<string, readonly PartitionLag[]>): LazyFamily[] {
  const family = (unit: string, help: string, field: "lag" | "lagSeconds"): LazyFamily => ({
    name: `odradek_group_lag_${unit}`,
    type: "gauge",
    help,
    samples: lazily(function* () {
      for (const [group, lags] of byGroup) {
        for (const { topic, partition, [field]: value } of lags) {
          if (value !== null) yield sample(value, { group, topic, partition: String(partition) });
        }
      }
    }),
  });
  return [
    family("records", "Records that a group coordinated by this broker has not committed.", "lag"),
    family("seconds", "Age of the record at the group's offset; a minimum for a share group.", "lagSeconds"),
  ];
}

/** Also drops samples from the future, which a clock that was set back leaves. */
function appended<Sample extends { readonly timeMs: number }>(samples: readonly Sample[], next: Sample): Sample[] {
  return [...samples.filter(({ timeMs }) => timeMs > next.timeMs - HISTORY_MS && timeMs < next.timeMs), next];
}
