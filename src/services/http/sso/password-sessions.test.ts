import { expect, test } from "bun:test";
import { PersistentMap } from "../../../../base/persistent-map.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { SESSIONS_ENDED_PREFIX } from "../../../broker/config/rows/own.ts";
import { configKey, emptyImage } from "../../../broker/metadata/image.ts";
import { PasswordSessions } from "./password-sessions.ts";

/** `key` is in the metadata log, and `secret` in the node's file. */
function node({ key = "key-1", secret = "s".repeat(32), clusterId = "cluster" } = {}) {
  const values = new Map([[`${SESSIONS_ENDED_PREFIX}key`, key]]);
  const image = {
    ...emptyImage(),
    configs: PersistentMap.of([[configKey(configResourceTypes.broker, ""), { values }]]),
  };
  const config = new Map(Object.entries({ "odradek.sso.session.ms": 60_000, "odradek.sso.session.secret": secret }));
  return new PasswordSessions({ clusterClock: new FakeClock(), image: () => image, config, clusterId }, true);
}

test.each([{ secret: null }, { secret: "t".repeat(32) }, { key: "key-2" }, { clusterId: "other" }])(
  "a cookie opens at another node of the cluster, but not with %j",
  async (difference) => {
    const [cookie] = (await node().begin("User:alice", "Basic abc", "https://localhost")).split(";");
    expect(await node().find(cookie)).toMatchObject({ principal: "User:alice", credentials: "Basic abc" });
    expect(await node(difference).find(cookie)).toBeNull();
  },
);
