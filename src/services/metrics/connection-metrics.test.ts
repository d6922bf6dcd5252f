import { expect, test } from "bun:test";
import { atOnce } from "../../../base/slices.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { textOf } from "../../common/http/exposition.ts";
import { connectionMetrics } from "./connection-metrics.ts";

const idle = { listener: "L", software: null, throttledBy: null, queuedRequests: 0, queuedResponses: 0 };

function linesOf(connections) {
  const services = { clock: new FakeClock(), connections: connections.map((each) => ({ ...idle, ...each })) };
  return textOf(atOnce(connectionMetrics(services))).split("\n");
}

test("queues are summed over the connections", () => {
  const lines = linesOf([
    { throttledBy: "Fetch" },
    { throttledBy: "Fetch", queuedResponses: 3 },
    { throttledBy: "ControllerMutation", queuedRequests: 1 },
  ]);
  expect(lines.filter((line) => /^kafka_.*queue_?size/.test(line))).toEqual([
    "kafka_network_requestchannel_requestqueuesize 1",
    "kafka_network_requestchannel_responsequeuesize 3",
    "kafka_server_produce_queue_size 0",
    "kafka_server_fetch_queue_size 2",
    "kafka_server_request_queue_size 0",
    "kafka_server_controllermutation_queue_size 1",
  ]);
});

test("clients cannot make more than 200 series of software, and every connection is counted", () => {
  const connections = Array.from({ length: 1_000 }, (_, n) => ({ software: `"app" 1.${n % 500}` }));
  const series = linesOf(connections).filter((line) => line.startsWith("kafka_") && line.includes("Software"));
  const labels = (name, version) =>
    `{clientSoftwareName="${name}",clientSoftwareVersion="${version}",listener="L",networkProcessor="0"}`;
  expect(series).toHaveLength(201);
  expect(series[0]).toEndWith(`${labels('\\"app\\"', "1.0")} 2`);
  expect(series[200]).toEndWith(`${labels("unknown", "unknown")} 600`);
});
