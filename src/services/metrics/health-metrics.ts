/** What a node knows of its own health: its disks, its clock, and its links to other brokers. */
import { DiskError } from "../../../base/ports.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

const states = ["slow", "stalled", "full", "recovering"] as const;
const quantiles = ["0.50", "0.99", "1"] as const;

/** A directory whose disk hangs or fails has no samples, because asking it could block the node. */
function spaceMetrics({ directories }: Services["health"]): Family[] {
  const measured = directories.flatMap(({ path: logDirectory, watch, logs, space }) => {
    try {
      return watch.isWaiting || logs?.offline ? [] : [{ labels: { logDirectory }, ...space() }];
    } catch (failure) {
      if (failure instanceof DiskError) return [];
      throw failure;
    }
  });
  return [
    {
      name: "odradek_log_directory_usable_bytes",
      type: "gauge",
      help: "Free space on the disk of a log directory, or of the metadata log.",
      samples: measured.map(({ usableBytes, labels }) => sample(usableBytes, labels)),
    },
    {
      name: "odradek_log_directory_total_bytes",
      type: "gauge",
      help: "The size of that disk.",
      samples: measured.map(({ totalBytes, labels }) => sample(totalBytes, labels)),
    },
  ];
}

function routingMetrics({ routing }: Services): Family[] {
  if (routing === undefined) return [];
  const { blocked, nameless } = routing.faults();
  return [
    {
      name: "odradek_sni_route_blocked",
      type: "gauge",
      help: "1 for each live broker to which this node cannot forward the connections of a listener.",
      samples: blocked.map(({ listener, target }) => sample(1, { listener, broker: String(target) })),
    },
    {
      name: "odradek_sni_clients_without_name",
      type: "gauge",
      help: "Clients that produced or consumed in the last 5 minutes without a TLS server name, up to 20.",
      samples: [sample(nameless.length, {})],
    },
  ];
}

export function healthMetrics(services: Services): Family[] {
  const { directories, unreachable, staleUser } = services.health;
  return [
    ...spaceMetrics(services.health),
    ...routingMetrics(services),
    {
      name: "odradek_clock_timestamp_seconds",
      type: "gauge",
      help: "The node's wall clock, to compare with the time of the scrape.",
      samples: [sample(services.clock.nowMs() / 1000, {})],
    },
    {
      name: "odradek_broker_login_stale",
      type: "gauge",
      help: "1 if the cluster does not accept the SCRAM password with which this node authenticates to others.",
      samples: [sample(Number(staleUser !== null), {})],
    },
    {
      name: "odradek_log_fsync_seconds",
      type: "gauge",
      help: "How long the directory's fsyncs took in the last 2.5 to 5 minutes. Quantile 1 is the maximum, up to 16 s.",
      samples: directories.flatMap(({ path: logDirectory, watch: { fsyncMicros } }) => {
        const micros = fsyncMicros.quantiles(quantiles.map(Number));
        return quantiles.map((quantile, index) => sample((micros[index] ?? 0) / 1e6, { logDirectory, quantile }));
      }),
    },
    {
      name: "odradek_log_oldest_write_seconds",
      type: "gauge",
      help: "How long the directory's oldest unfinished write or fsync has waited for the disk.",
      samples: directories.map(({ path, watch }) => sample(watch.oldestWriteMs / 1000, { logDirectory: path })),
    },
    {
      name: "odradek_log_directory_state",
      type: "gauge",
      help: "1 for the state that the directory is in: slow, stalled, full, or recovering from one. All are 0 if it is healthy.",
      samples: directories.flatMap(({ path: logDirectory, state: current }) =>
        states.map((state) => sample(state === current ? 1 : 0, { logDirectory, state })),
      ),
    },
    {
      name: "odradek_broker_unreachable",
      type: "gauge",
      help: "1 for each broker that leads partitions of this node, and that this node cannot reach.",
      samples: unreachable.map((id) => sample(1, { broker: String(id) })),
    },
  ];
}
