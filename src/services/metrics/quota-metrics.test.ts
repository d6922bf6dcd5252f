import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { ControllerMutations } from "../../broker/quota/controller-mutations.ts";
import { RequestUsage } from "../../broker/quota/request-usage.ts";
import { clientQuotasWith, quotasOf } from "../../broker/quota/testing/quotas.ts";
import { textOf } from "../../common/http/exposition.ts";
import { quotaMetrics } from "./quota-metrics.ts";

const windows = { count: 10, lengthMs: 1_000 };
const noMutations = new ControllerMutations(new FakeClock(), windows);

test("a mutation quota shows its tokens, its rate and the throttle time", () => {
  const mutations = new ControllerMutations(new FakeClock(), windows);
  const limits = quotasOf([{ user: "ann" }, { controller_mutation_rate: 2 }]);
  mutations.of(limits, { principal: "User:ann", clientId: "a" }, false).record(27);
  const lines = textOf(quotaMetrics(clientQuotasWith(limits), mutations)).split("\n");
  expect(lines.filter((line) => line.startsWith("kafka_server_quota_"))).toEqual([
    'kafka_server_quota_throttle_time{resource="ControllerMutation",user="ann"} 3500',
    'kafka_server_quota_mutation_rate{resource="ControllerMutation",user="ann"} 3',
    'kafka_server_quota_tokens{resource="ControllerMutation",user="ann"} -7',
  ]);
});

test("a request between nodes counts as exempt time, and against no quota", async () => {
  const clock = new FakeClock();
  const quotas = clientQuotasWith(quotasOf([{ user: null }, { request_percentage: 1 }]), clock);
  const usage = new RequestUsage(quotas, { principal: "User:node", clientId: "a" }, 0, clock.ticksMs(), true);
  await clock.run(500);
  expect(usage.complete(0)).toBe(0);
  const text = textOf(quotaMetrics(quotas, noMutations));
  expect(text).toContain("\nkafka_server_request_exempt_request_time 5\n");
  expect(text).not.toContain('user="node"');
});

test("clients with a quota are named by what they share it with, up to a thousand", () => {
  const quotas = clientQuotasWith(
    quotasOf(
      [{ user: "ann", "client-id": "a" }, { producer_byte_rate: 100 }],
      [{ user: "ben" }, { producer_byte_rate: 100, request_percentage: 5 }],
      [{ "client-id": null }, { producer_byte_rate: 100 }],
    ),
  );
  quotas.produced({ principal: "User:ann", clientId: "a" }, 1_000);
  quotas.produced({ principal: "User:ben", clientId: "a" }, 2_000);
  quotas.recordRequestTime({ principal: "User:ben", clientId: "a" }, 100);
  quotas.recordThrottleTime("Produce", { principal: "User:ben", clientId: "b" }, 500);
  for (let n = 0; n < 2_000; n++) quotas.produced({ principal: "User:eve", clientId: `id "${n}"` }, 10);
  const lines = textOf(quotaMetrics(quotas, noMutations)).split("\n");
  const shown = (name: string) => lines.filter((line) => line.startsWith(`kafka_server_quota_${name}{`));
  expect(shown("byte_rate").slice(0, 3)).toEqual([
    'kafka_server_quota_byte_rate{resource="Produce",user="ann",clientId="a"} 100',
    'kafka_server_quota_byte_rate{resource="Produce",user="ben"} 200',
    'kafka_server_quota_byte_rate{resource="Produce",clientId="id \\"0\\""} 1',
  ]);
  expect(shown("byte_rate")).toHaveLength(1_000);
  expect(shown("request_time")).toEqual(['kafka_server_quota_request_time{resource="Request",user="ben"} 1']);
  expect(shown("throttle_time")[1]).toBe('kafka_server_quota_throttle_time{resource="Produce",user="ben"} 500');
});

test("client ids that differ only after a NUL have different series", () => {
  const limits = quotasOf([{ "client-id": null }, { producer_byte_rate: 100, controller_mutation_rate: 2 }]);
  const [quotas, mutations] = [clientQuotasWith(limits), new ControllerMutations(new FakeClock(), windows)];
  const ids = ["a\0b", "a\0c"];
  for (const clientId of ids) {
    quotas.produced({ principal: "User:ann", clientId }, 1);
    mutations.of(limits, { principal: "User:ann", clientId }, false).record(1);
  }
  const { samples } = quotaMetrics(quotas, mutations).find(({ name }) => name.endsWith("throttle_time"));
  expect(samples.map(({ labels }) => labels.clientId)).toEqual([...ids, ...ids]);
});
