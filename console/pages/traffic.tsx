/** The throughput and latency charts of the overview. */
import type { JSX } from "preact";
import type { Traffic, TrafficSample } from "../../src/services/http/api-types.ts";
import { bytes, compact, duration } from "../lib/format.ts";
import { useResource } from "../lib/resource.ts";
import { Chart } from "../ui/chart.tsx";
import { Loaded, MissingBrokers } from "../ui/failure.tsx";
import { overviewRequests } from "./overview-requests.ts";

export function TrafficCharts(): JSX.Element {
  const { path, pollMs } = overviewRequests.traffic;
  return <Loaded from={useResource<Traffic>(path, pollMs)}>{charts}</Loaded>;
}

function charts({ samples, missingBrokers }: Traffic): JSX.Element {
  const timesMs = samples.map(({ timeMs }) => timeMs);
  const series = (label: string, field: keyof TrafficSample) => ({ label, values: samples.map((each) => each[field]) });
  return (
    <>
      <MissingBrokers ids={missingBrokers} />
      <div class="grid">
        <Chart
          title="Records per second"
          timesMs={timesMs}
          format={compact}
          series={[series("In, with internal topics", "recordsIn")]}
        />
        <Chart
          title="Bytes per second"
          timesMs={timesMs}
          format={bytes}
          series={[series("In", "bytesIn"), series("Out", "bytesOut")]}
        />
        <Chart
          title="Produce latency, rolling percentiles"
          timesMs={timesMs}
          format={duration}
          series={[series("p99", "produceP99Ms"), series("p50", "produceP50Ms")]}
        />
      </div>
    </>
  );
}
