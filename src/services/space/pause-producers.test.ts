import { expect, test } from "bun:test";
import { LISTS_READERS } from "../../broker/metadata/candidates.ts";
import { pauseLeaders } from "./pause-producers.ts";

test("a follower requests a pause only from the leaders that serve PauseProducers", () => {
  const apache = { features: new Map() };
  const [rc1, current] = [1, 2].map((max) => ({ features: new Map([[LISTS_READERS, { min: 0, max }]]) }));
  const brokers = new Map([apache, rc1, current].entries());
  const full = [0, 1, 2].map((leader) => ({ isFollower: true, role: { leader, isr: [leader, 9] } }));
  const sentTo = [];
  const send = async (leader) => {
    sentTo.push(leader);
    return { errorCode: -1 };
  };
  pauseLeaders({ nodeId: 9, image: () => ({ brokers }) }, { send }, full);
  expect(sentTo).toEqual([2]);
});
