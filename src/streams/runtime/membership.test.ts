import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { StreamsGroupDescribe } from "../../../protocol/generated/streams-group-describe.ts";
import { until } from "../../../tests/harness/wait.ts";
import { Client } from "../../client/client.ts";
import { ChannelError } from "../../client/network/channel-error.ts";
import { ClientProperties } from "../../client/properties.ts";
import { BunClock } from "../../common/runtime/bun-clock.ts";
import { settingsOf } from "../settings.ts";
import { Membership } from "./membership.ts";

function memberOn(transport) {
  const properties = new ClientProperties([["retry.backoff.ms", "1"]]);
  const client = new Client({ ports: { clock: new BunClock(), random: new Prng(1) }, properties }, () => transport);
  const settings = settingsOf({ "application.id": "app" });
  return new Membership({
    client,
    ports: client.ports,
    settings,
    plan: { subtopologies: [] },
    storedOffsets: () => [],
    progressOf: () => null,
    wake() {},
    warn() {},
  });
}

const sendToAny = async () => ({ coordinators: [{ errorCode: 0, nodeId: 1, host: "coordinator", port: 1 }] });

test("an assignment arrives although the one response that Apache's coordinator sends it in is lost", async () => {
  const assignment = { activeTasks: [{ subtopologyId: "0", partitions: [3] }] };
  const requests = [];
  const transport = {
    sendToAny,
    async send(_to, message, request) {
      if (message === StreamsGroupDescribe) {
        return { groups: [{ errorCode: 0, members: [{ memberId: requests[0].memberId, assignment }] }] };
      }
      const count = requests.push(request(0));
      if (count === 2) throw new ChannelError("timeout", true, "The response with the assignment is lost");
      return { errorCode: 0, memberEpoch: 1, heartbeatIntervalMs: 1, status: [], activeTasks: count === 1 ? [] : null };
    },
    explain: (failure) => failure,
  };
  const membership = memberOn(transport);
  const running = membership.run();
  await until(() => requests.length >= 5, 1);
  await Promise.all([membership.leave(), running]);
  expect(membership.target.active).toEqual(["0_3"]);
});

test("a task is reported from its assignment on, so that the coordinator waits for it while it is being opened", async () => {
  const activeTasks = [{ subtopologyId: "0", partitions: [3] }];
  const requests = [];
  const send = async (_to, _message, request) => {
    const count = requests.push(request(0));
    const assigned = [activeTasks, []][count - 1] ?? null;
    return { errorCode: 0, memberEpoch: 1, heartbeatIntervalMs: 1, status: [], activeTasks: assigned };
  };
  const membership = memberOn({ sendToAny, send, explain: (failure) => failure });
  const running = membership.run();
  await until(() => requests.length >= 3, 1);
  await Promise.all([membership.leave(), running]);
  // No session has taken up the task, so it is free as soon as it is revoked.
  expect(requests.slice(0, 3).map((each) => each.activeTasks)).toEqual([[], activeTasks, []]);
});
