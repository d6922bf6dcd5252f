/** The requests of an auto-joining controller. */
import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import type { AddRaftVoterRequest } from "../../../../protocol/generated/add-raft-voter.ts";
import { type RequestOf, requestIn } from "../../../../protocol/message.ts";
import { restore } from "../core.ts";
import type { Voter } from "../state.ts";
import { controllerAt, silent } from "../testing/raft-fixture.ts";
import type { RaftClient } from "./client.ts";
import type { RaftHost } from "./host.ts";
import { Membership } from "./membership.ts";

const leader: Voter = {
  id: 1,
  directoryId: "AdirectoryOfThisNodeAA",
  endpoints: [controllerAt(9093)],
  kraftVersions: [0, 1],
};

/** The requests of node 2 at its first check. */
async function requestsWith(voters: Voter[], version = 1) {
  const clock = new FakeClock();
  const requests: object[] = [];
  const state = restore({
    self: { id: 2, directoryId: "BdirectoryOfThisNodeAA" },
    endpoints: [controllerAt(9094)],
    election: { epoch: 1, leaderId: 1, votedFor: null },
    log: { offset: 5, epoch: 1, durableOffset: 5 },
    voters: [{ offset: 1, value: voters }],
    kraftVersion: [{ offset: 1, value: 1 }],
  });
  const host = {
    state: { ...state, role: { name: "follower", leaderId: 1, hasFetched: true } },
    clock,
    logger: silent,
    clusterId: "cluster",
    canBecomeVoter: true,
    isClosed: false,
    settings: { autoJoin: true, fetchTimeoutMs: 2_000, requestTimeoutMs: 2_000 },
    network: {
      send: (_to: unknown, { name }: { name: string }, request: RequestOf<AddRaftVoterRequest>) => {
        requests.push({ name, ...requestIn(request, version) });
        return Promise.resolve({ throttleTimeMs: 0, errorCode: 0, errorMessage: null });
      },
    },
  };
  const membership = new Membership(host as unknown as RaftHost, {} as RaftClient, () => ({ host: "one", port: 9093 }));
  membership.start();
  await clock.run(2_000, 100);
  membership.close();
  return requests;
}

test.each([
  [0, true],
  [1, false],
])("AddRaftVoter v%i waits for the commit: %p", async (version, ackWhenCommitted) => {
  expect(await requestsWith([leader], version)).toMatchObject([{ name: "AddRaftVoter", voterId: 2, ackWhenCommitted }]);
});

test("a controller with a new disk first removes the voter with its old directory id", async () => {
  const former = { ...leader, id: 2, directoryId: "CdirectoryOfThisNodeAA" };
  expect(await requestsWith([leader, former])).toMatchObject([
    { name: "RemoveRaftVoter", voterId: 2, voterDirectoryId: former.directoryId },
  ]);
});
